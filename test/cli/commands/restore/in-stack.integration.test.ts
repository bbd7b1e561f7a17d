import { readdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from '@jest/globals';
import { generateIdentity, identityToRecipient } from 'age-encryption';
import type { RestorePlan } from '#core/restore/plan.ts';
import { requireLastRun } from '#features/restore/run/choose-plan.ts';
import { loadPlan } from '#features/restore/run/plans.ts';
import { explainNoUndo } from '#features/restore/run/undo.ts';
import { holdStatus } from '#test/fakes/snapshots/state.ts';
import { ServiceFault, serveAwsJson } from '#test/support/aws-json.ts';
import { loadTestContext } from '#test/support/context.ts';
import { readRequestBody, serve } from '#test/support/loopback.ts';
import { describeWithPostgres } from '#test/support/postgres.ts';
import { IN_STACK, OTHER_KEY, OWN_KEY, SECRET, startStack, type TestStack } from '#test/support/restore/rds-stack.ts';
import { startPostgresDemoNetwork } from '#test/support/sets/demo-network.ts';

const refusal = (name: string, text = '') => ({ error: { name, message: expect.stringContaining(text) } });
/** With the digest of `acme`, on which deployed grants depend. */
const BESIDE = 'ledger-bank-1-822b33ad-new restored';
const RECOVERED = { code: 'RECOVERED' };

/** The names in RDS, without the part that each plan chooses anew, and whether a restore made the database. */
const listDatabases = ({ rds: { state } }: TestStack): string[] =>
  [...state.instances, ...state.clusters]
    .map(([id, { shape }]) => {
      const isRestored = shape.TagList?.some(({ Key }) => Key === 'ledgerhold:restored-from') === true;
      return `${id.replaceAll(/(old|new)-[0-9a-f]{6}/g, '$1')}${isRestored ? ' restored' : ''}`;
    })
    .toSorted();

const listPasswords = (stack: TestStack) => stack.rds.log.flatMap(({ params }) => params['MasterUserPassword'] ?? []);

/** A validator whose addresses are never called, because its secret cannot be read. */
const VALIDATOR = `  - name: validator
    protocol: splice
    components: { participant: { rds: validator }, validator-app: { rds: validator } }
    identities:
      url: https://127.0.0.1:9
      auth: { tokenUrl: 'https://127.0.0.1:9/token', clientId: backup, clientSecret: { secretsManager: '${SECRET}' } }
`;

const VPC =
  '{ id: vpc-0123456789abcdef0, subnets: [subnet-0123456789abcdef0], securityGroups: [sg-0123456789abcdef0] }';
const DUMPED_IN_FARGATE = `  - name: shop
    protocol: canton
    fargate: {}
    vpc: ${VPC}
    components: { participant: { postgres: { url: 'postgres://shop@127.0.0.1:9/participant' } } }
`;

/** STS and IAM for one user. `denied`: each an action and the name of its resource. */
async function serveSimulator(denied: ReadonlySet<string>) {
  const server = await serve(async (request, response) => {
    const params = new URLSearchParams(await readRequestBody(request));
    const action = params.get('Action');
    const call = `${params.get('ActionNames.member.1')} ${params.get('ResourceArns.member.1')?.split(':').at(-1)}`;
    const decision = `<EvalDecision>${denied.has(call) ? 'implicitDeny' : 'allowed'}</EvalDecision>`;
    const result =
      action === 'GetCallerIdentity'
        ? '<Arn>arn:aws:iam::111111111111:user/on-call</Arn>'
        : `<EvaluationResults><member>${decision}</member></EvaluationResults>`;
    response.end(`<${action}Response><${action}Result>${result}</${action}Result></${action}Response>`);
  });
  Object.assign(process.env, { AWS_ENDPOINT_URL_STS: server.origin, AWS_ENDPOINT_URL_IAM: server.origin });
  return server;
}

describe('`restore run --stack` with databases in RDS', () => {
  test('a rebuilt database is restored from its backup, with the stack’s name, groups, size, key and password', async () => {
    await using stack = await startStack();
    const now = { KmsKeyId: OTHER_KEY, DBSubnetGroup: { DBSubnetGroupName: 'rebuilt' } };
    stack.rds.addInstance('ledger', { ...IN_STACK, ...now, DbiResourceId: 'db-EMPTY', AllocatedStorage: 900 });
    // The empty database has a log by now, and no backup has seen it.
    stack.shiftClock(3_600_000);
    expect(await stack.json('restore', 'run', '--fenced')).toMatchObject({
      step: { id: 'stop-bank', state: 'unknown' },
    });
    const result = await stack.run();
    expect(result).toMatchObject(RECOVERED);
    expect(stack.listCalls('RestoreDBInstanceToPointInTime')).toEqual([]);
    expect(listDatabases(stack)).toEqual(['ledger restored', 'ledger-old']);
    expect(stack.rds.state.instances.get('ledger')?.shape).toMatchObject(now);
    expect(stack.listCalls('RestoreDBInstanceFromDBSnapshot')).toMatchObject([{ AllocatedStorage: '900' }]);
    expect(listPasswords(stack)).toEqual([stack.password]);
    expect(JSON.stringify(result)).not.toContain(stack.password);
    expect(await stack.json('status')).toMatchObject({ assessment: { recovery: [{ backup: 'bank/2' }] } });

    expect(await stack.run('--set', '1')).toMatchObject(RECOVERED);
    expect(listDatabases(stack)).toEqual(['ledger restored', 'ledger-old', 'ledger-old restored']);
  });

  test('a database that keeps its new name gets the present size too', async () => {
    await using stack = await startStack();
    stack.rds.addInstance('ledger', { ...IN_STACK, DbiResourceId: 'db-FIRST', AllocatedStorage: 900 });

    await stack.run('--set', '1', '--new-names');

    expect(stack.listCalls('RestoreDBInstanceFromDBSnapshot')).toMatchObject([{ AllocatedStorage: '900' }]);
  });

  test('a master secret that the caller may not read is refused before the first change', async () => {
    await using stack = await startStack();
    await using secrets = await serveAwsJson({
      DescribeSecret: () => ({ VersionIdsToStages: { one: ['AWSCURRENT'] } }),
      GetSecretValue: () => Promise.reject(new ServiceFault('AccessDeniedException')),
    });
    process.env['AWS_ENDPOINT_URL_SECRETS_MANAGER'] = secrets.origin;

    expect(await stack.run('--dry-run')).toMatchObject(refusal('SecretUnavailable', SECRET));
    expect(await stack.run()).toMatchObject(refusal('SecretUnavailable', SECRET));
    expect(listDatabases(stack)).toEqual(['ledger']);

    expect(await stack.run('--done', 'permissions')).toMatchObject(RECOVERED);
  });

  test('the point is fixed after the stop, and a second try reads the log of the database that was replaced', async () => {
    await using stack = await startStack();
    expect(await stack.json('restore', 'run', '--fenced')).toMatchObject({ step: { id: 'stop-bank' } });
    // The log is five minutes behind.
    const begun = stack.now().getTime() - 300_000;
    stack.shiftClock(2000);
    expect(await stack.run()).toMatchObject(RECOVERED);
    expect(await stack.run('--at', new Date(begun).toISOString().replace(/\.\d+/, ''))).toMatchObject(RECOVERED);
    const [first, second] = stack.listCalls('RestoreDBInstanceToPointInTime');
    expect(Date.parse(first?.['RestoreTime'] as string)).toBeGreaterThan(begun);
    expect(Date.parse(second?.['RestoreTime'] as string)).toBe(begun - (begun % 1000));
    expect(second?.['SourceDBInstanceIdentifier']).toMatch(/^ledger-old/);
  });

  test('a machine that cannot read the database waits until the log has passed the node’s stop', async () => {
    await using stack = await startStack();
    expect(await stack.json('restore', 'run', '--fenced', '--timeout', '1s', '--done', 'stop-bank')).toMatchObject({
      step: { id: 'last-commits', state: 'not-done', detail: expect.stringContaining('may have commits until') },
    });
    expect(stack.listCalls('RestoreDBInstanceToPointInTime')).toEqual([]);
  });

  test('a cluster that fails over is not taken for a lost one, so the recovery waits for its log', async () => {
    await using stack = await startStack({ isCluster: true });
    const run = (...done: string[]) => stack.json('restore', 'run', '--fenced', '--timeout', '1s', ...done);
    expect(await run()).toMatchObject({ step: { id: 'stop-bank' } });
    const course = holdStatus('failing-over');
    // The fake would make the cluster available at each call.
    Object.defineProperty(stack.rds.state.clusters.get('ledger'), 'course', {
      get: () => course,
      set() {},
    });
    expect(await run('--done', 'stop-bank')).toMatchObject({ step: { id: 'last-commits', state: 'not-done' } });
  });

  test('a role that may not create a cluster’s reader is refused before the stop', async () => {
    await using stack = await startStack({ isCluster: true });
    const denied = new Set(['rds:CreateDBInstance reader']);
    await using _ = await serveSimulator(denied);
    expect(await stack.run()).toMatchObject(refusal('ConditionFailed', 'IAM denies rds:CreateDBInstance on'));
    expect(listDatabases(stack)).toEqual(['ledger', 'reader', 'writer']);
    denied.clear();
    expect(await stack.json('restore', 'run', '--dry-run')).toMatchObject({
      checks: expect.arrayContaining([expect.objectContaining({ id: 'permissions', state: 'done' })]),
    });
  });

  test('the dry run for a deleted database says that access was not checked, and what follows from that', async () => {
    await using stack = await startStack();
    const positions = `positions: { url: { secretsManager: '${SECRET}' }, databaseName: participant }`;
    await stack.editConfig('rds: ledger,', `rds: ledger, ${positions},`);
    stack.rds.state.instances.delete('ledger');
    stack.rds.addInstance('other');
    const { summary, checks } = await stack.json('restore', 'run', '--dry-run');
    expect(summary).toContainEqual(expect.stringMatching(/^Access: not checked.*you will have to confirm/));
    expect(summary).toContainEqual(expect.stringMatching(/^Permissions: not checked/));
    expect(JSON.stringify(checks)).not.toMatch(/access-|permissions/);
  });

  test('a plan warns of a backup that the probe did not check', async () => {
    await using stack = await startStack();
    await stack.backUp('bank', { notes: { 'probe.failure': 'it is down' } });
    const plan = async (set: string) => (await stack.cli('restore', 'run', '--dry-run', '--set', set)).stderr;
    expect(await plan('2')).toMatch(/bank\/2: the probe did not check participant[^]*it\s+is\s+down/);
    expect(await plan('1')).not.toContain('the probe did not check');
  });

  test('`doctor` skips the check that needs a validator’s OAuth secret, if the role may not read it', async () => {
    await using stack = await startStack({ more: VALIDATOR });
    stack.rds.addInstance('validator');
    const runCheck = async (fault: string) => {
      await using secrets = await serveAwsJson({ GetSecretValue: () => Promise.reject(new ServiceFault(fault)) });
      process.env['AWS_ENDPOINT_URL_SECRETS_MANAGER'] = secrets.origin;
      const { findings } = await stack.json('doctor');
      return (findings as { check: string }[]).filter(({ check }) => check === 'identities');
    };
    expect(await runCheck('AccessDeniedException')).toMatchObject([
      { level: 'warn', text: expect.stringContaining('not checked with these credentials') },
    ]);
    expect(await runCheck('ResourceNotFoundException')).toMatchObject([{ level: 'fail' }]);
  });

  test('a node that Fargate dumps is backed up by the stack, and `doctor` does not expect `serve`', async () => {
    await using stack = await startStack({ more: DUMPED_IN_FARGATE });
    await stack.editConfig('name: bank,', `name: bank, vpc: ${VPC},`);
    stack.sfn.onStart = ({ fail }) => fail('DumpTaskStopped', 'the task has ended');

    expect(await stack.json('backup', '--node', 'shop')).toMatchObject(refusal('DumpTaskStopped'));
    expect(JSON.stringify(await stack.json('doctor'))).not.toContain('dead man’s switch');
  });

  test('a validator’s identities, which are not in RDS, do not prevent an undo', async () => {
    await using stack = await startStack();
    expect(await stack.run('--node', 'bank')).toMatchObject(RECOVERED);
    const ctx = await loadTestContext({ cwd: stack.folder });
    const last = await requireLastRun(ctx, { node: 'bank' });
    const loaded = await loadPlan(ctx, last.run.file);

    const explainWith = (role: string) => {
      const [plan] = loaded.nodePlans as [RestorePlan];
      const file = { ...plan.components[0], component: role, role, target: { kind: 'file', how: 'by hand' } };
      const extended = { ...plan, components: [...plan.components, file] } as RestorePlan;
      return explainNoUndo(ctx, { ...loaded, plan: extended, nodePlans: [extended] }, last);
    };
    expect(explainWith('identities')).toBeUndefined();
    expect(explainWith('app')).toContain('not all of its databases are in RDS');
  });

  test('the scripts of a stack’s deployment are found in the working folder', async () => {
    await using stack = await startStack();
    await writeFile(join(stack.folder, 'node.sh'), 'touch "$1"');
    const commands = "deployment: { commands: { stop: 'sh node.sh stopped', start: 'sh node.sh started' } }";
    await stack.editConfig('protocol: canton,', `protocol: canton, ${commands},`);
    const result = await stack.json('restore', 'run', '--fenced', '--set', 'latest');
    expect(result).toMatchObject({ step: { id: 'restore-bank-1' } });
    expect(await readdir(stack.folder)).toContain('stopped');
  });

  test('a second machine continues without the offline key of `recipients`', async () => {
    await using stack = await startStack();
    await stack.editConfig(
      'encryption: none',
      `encryption: { recipients: [${await identityToRecipient(await generateIdentity())}] }`,
    );
    const { plan } = await stack.json('restore', 'run', '--fenced', '--set', 'latest');
    await rm(String(plan));
    expect(await stack.json('restore', 'run', '--fenced', '--done', 'stop-bank')).toMatchObject({
      step: { id: 'restore-bank-1' },
    });
  });

  test('a run that is interrupted at each change in RDS ends with every instance of a cluster, and can be undone', async () => {
    await using stack = await startStack({ isCluster: true });
    const seen = new Set<string>();
    stack.rds.onCall(({ action, params }) => {
      const call = JSON.stringify(params);
      if (!/^(Modify|Restore|CreateDBInstance)/.test(action) || seen.has(call)) return undefined;
      seen.add(call);
      stack.interrupt();
      return 'answer lost';
    });
    let result = await stack.run('--out', 'plan.json');
    let runs = 1;
    for (; result['ok'] !== true && runs < 20; runs += 1) {
      expect(result).toMatchObject(refusal('Interrupted'));
      await expect(stack.backUp('bank')).rejects.toMatchObject({ name: 'RestoreUnfinished' });
      result = await stack.run();
    }
    expect([runs, result['code']]).toEqual([10, 'RECOVERED']);
    expect(listDatabases(stack)).toEqual(
      ['ledger', 'reader', 'writer'].flatMap((id) => [`${id} restored`, `${id}-old`]),
    );
    expect(stack.rds.state.instances.get('reader')?.shape).toMatchObject({
      DBClusterIdentifier: 'ledger',
      DBInstanceClass: 'db.t4g.medium',
    });

    stack.rds.onCall(() => undefined);
    expect(await stack.json('restore', 'apply', 'plan.json', '--fenced', '--undo')).toMatchObject({ ok: true });
    expect(listDatabases(stack).filter((id) => !id.endsWith('restored'))).toEqual(['ledger', 'reader', 'writer']);
    expect(await stack.backUp('bank')).toMatchObject({ set: 'bank/3' });
  });

  test('a rename that RDS puts off is asked for again, and what stays with the old database is a step', async () => {
    await using stack = await startStack();
    stack.rds.addInstance('ledger', {
      ...IN_STACK,
      DbiResourceId: 'db-FIRST',
      ReadReplicaDBInstanceIdentifiers: ['reports'],
    });
    const faults = [{ code: 'InvalidDBInstanceState' }, undefined, { code: 'DBInstanceAlreadyExists' }];
    stack.rds.onCall(({ params }) => ('NewDBInstanceIdentifier' in params ? faults.shift() : undefined));
    expect(await stack.run('--set', '1', '--out', 'plan.json')).toMatchObject({ step: { id: 'attach-bank' } });
    // Out of order: it finds the database under its new name.
    expect(await stack.json('restore', 'apply', 'plan.json', '--fenced')).toMatchObject({ code: 'RESTORED_UNCHECKED' });
    expect(await stack.run('--done', 'attach-bank')).toMatchObject(RECOVERED);
    expect(listDatabases(stack)).toEqual(['ledger restored', 'ledger-old']);
  });

  test('nothing is renamed during a deployment, or after one that has replaced the database again', async () => {
    await using stack = await startStack();
    stack.deployed.status = 'UPDATE_IN_PROGRESS';
    expect(await stack.run('--set', '1', '--timeout', '1s', '--done', 'stack-bank')).toMatchObject({
      step: { id: 'stack-bank' },
    });
    expect(await stack.run('--use', 'secret=none')).toMatchObject(refusal('RecoveryConflict', 'other options'));
    stack.deployed.status = 'UPDATE_COMPLETE';
    await stack.editConfig('rds: ledger', 'rds: another');
    expect(await stack.run()).toMatchObject(refusal('RecoveryConflict', 'names another'));
    await stack.editConfig('rds: another', 'rds: ledger');
    stack.rds.addInstance('ledger', { ...IN_STACK, DbiResourceId: 'db-THIRD' });
    expect(await stack.run()).toMatchObject(refusal('RenameBlocked', 'another database has the name'));
    expect(listDatabases(stack)).toEqual(['ledger', BESIDE]);
  });

  test('a deleted database needs groups to be chosen, and `status` says so first', async () => {
    await using stack = await startStack();
    stack.rds.state.instances.delete('ledger');
    stack.rds.addInstance('other', { DBSubnetGroup: { DBSubnetGroupName: 'mine' } });
    expect(await stack.json('status')).toMatchObject({
      assessment: {
        findings: expect.arrayContaining([expect.objectContaining({ code: 'GroupsGone', alarm: 'CHECK_FAILED' })]),
      },
    });
    expect(await stack.run()).toMatchObject(refusal('GroupsGone', 'private'));
    expect(
      await stack.run('--use', 'participant:subnet-group=mine', 'subnet-group=no', 'security-groups=sg-2,sg-3'),
    ).toMatchObject(RECOVERED);
    expect(stack.listCalls('RestoreDBInstanceFromDBSnapshot')).toMatchObject([
      { DBSubnetGroupName: 'mine', VpcSecurityGroupIds: ['sg-2', 'sg-3'] },
    ]);
    expect(listDatabases(stack)).toEqual(['ledger restored', 'other']);
  });

  test('planning refuses a wrong choice, a disabled key and a deleted secret, before any change', async () => {
    await using stack = await startStack();
    const calls = stack.rds.log.length;
    for (const [choice, name] of Object.entries({
      'subnet=mine': 'UsageError',
      'mediator:key=x': 'UsageError',
      'subnet-group=typo': 'GroupsGone',
      'key=alias/mine': 'NeedUnusable',
      [`key=${OTHER_KEY}`]: 'NeedUnusable',
      'secret=typo': 'NeedUnusable',
    }))
      expect(await stack.run('--use', choice)).toMatchObject(refusal(name));
    stack.rds.state.disabledKeys.add(OWN_KEY);
    expect(await stack.run()).toMatchObject(refusal('NeedUnusable', 'Disabled'));
    stack.rds.state.disabledKeys.clear();
    stack.secrets.delete(SECRET);
    expect(await stack.run()).toMatchObject(refusal('NeedUnusable', 'does not exist'));
    expect(JSON.stringify(await stack.json('status'))).toContain(`${SECRET}: it does not exist`);
    expect(stack.rds.log.slice(calls).filter(({ action }) => !action.startsWith('Describe'))).toEqual([]);

    stack.secrets.set('mine', { username: 'postgres', password: `${stack.password}-2` });
    expect(await stack.run('--use', 'secret=mine')).toMatchObject(RECOVERED);
    expect(listPasswords(stack)).toEqual([`${stack.password}-2`]);
  });

  test('with --new-names, the app is not to be edited until its deployed template retains databases and secrets', async () => {
    await using stack = await startStack();
    stack.rds.addInstance('ledger', { DbiResourceId: 'db-FIRST' });
    const early = ['--done', 'retain-bank', 'endpoints-bank', 'sources-bank'];
    expect(await stack.run('--new-names', ...early)).toMatchObject({
      step: { id: 'retain-bank', detail: 'a deployment could delete Database of Ledger, Secret of Ledger' },
    });
    expect(await stack.run('--skip', 'retain-bank')).toMatchObject(refusal('UsageError'));
    stack.deployed.policy = 'Retain';
    // Without its tag, the database may be in a stack that was not read.
    expect(await stack.run()).toMatchObject({ step: { id: 'retain-bank', state: 'unknown' } });
    expect(await stack.run(...early)).toMatchObject({ step: { id: 'sources-bank', state: 'not-done' } });
    await stack.editConfig('rds: ledger', `rds: ${[...stack.rds.state.instances.keys()].at(-1)}`);
    stack.deploy();
    expect(await stack.run()).toMatchObject(RECOVERED);
  });

  test('a database that no stack owns is renamed only by choice', async () => {
    await using stack = await startStack();
    stack.rds.addInstance('ledger', { DbiResourceId: 'db-FIRST', TagList: [{ Key: 'ManagedBy', Value: 'terraform' }] });
    expect(await stack.run('--use', 'name=other')).toMatchObject(refusal('UsageError'));
    expect(await stack.run('--set', '1')).toMatchObject({ step: { id: 'retain-bank' } });
    expect(listDatabases(stack)).toEqual(['ledger', BESIDE]);
    await stack.json('restore', 'run', '--abandon');
    expect(await stack.run('--set', '1', '--use', 'name=old')).toMatchObject(RECOVERED);
    expect(listDatabases(stack)).toContain('ledger restored');
  });

  test('without a login, the node starts only when a person has seen its database answer under the final name', async () => {
    await using stack = await startStack();
    const others = ['stop-bank', 'restore-bank-1', 'compare', 'other-databases', 'additions-bank', 'moving-bank'];
    const argv = ['restore', 'run', '--fenced', '--set', '1', '--done', ...others];
    expect(await stack.json(...argv)).toMatchObject({
      step: { id: 'answers-bank', state: 'unknown', detail: expect.stringContaining('try ledger.') },
    });
    // Scripts for 0.3.0 do not know that step.
    expect(await stack.json(...argv, 'start-bank')).toMatchObject(RECOVERED);
  });

  test('an instance that another node uses too keeps its name', async () => {
    await using stack = await startStack({
      more: '  - { name: other, protocol: canton, components: { cantonbft: { rds: ledger } } }\n',
    });
    expect(await stack.run('--set', 'bank/1')).toMatchObject({ step: { id: 'retain-bank' } });
    expect(listDatabases(stack)).toEqual(['ledger', BESIDE]);
  });
});

describeWithPostgres('`restore run --stack` with a login to the database', () => {
  test('the node is not started until the database answers under its final name', async () => {
    const demo = await startPostgresDemoNetwork();
    await using _ = { [Symbol.asyncDispose]: () => demo.stop() };
    await using stack = await startStack();
    await using mute = await serve((_request, response) => response.end());
    const mutePort = Number(new URL(mute.origin).port);
    // The old database is lost, so the login's own address does not answer either.
    const login = Object.assign(new URL(demo.participantUrl), { port: mutePort });
    await writeFile(join(stack.folder, 'login'), login.href, { mode: 0o600 });
    await stack.editConfig('rds: ledger,', 'rds: ledger, positions: { url: { file: ./login } },');
    let finalPort = mutePort;
    stack.rds.onCall(() => {
      for (const [id, { shape }] of stack.rds.state.instances)
        shape.Endpoint = { Address: '127.0.0.1', Port: id === 'ledger' ? finalPort : demo.server.port };
      return undefined;
    });
    const run = () =>
      stack.json(
        'restore',
        'run',
        '--fenced',
        '--set',
        '1',
        '--timeout',
        '1s',
        '--done',
        'stop-bank',
        'compare',
        'additions-bank',
      );
    expect(await run()).toMatchObject({
      step: { id: 'answers-bank', detail: expect.stringContaining(`does not answer at 127.0.0.1:${mutePort}`) },
    });
    expect(listDatabases(stack)).toEqual(['ledger restored', 'ledger-old']);
    finalPort = demo.server.port;
    // The demo's traffic stands for the started node.
    expect(await run()).toMatchObject(RECOVERED);

    // No Lambda answers for this probe, and the database is in reach.
    const probe = 'probe: { subnets: [subnet-0a1b2c3d], securityGroups: [sg-0a1b2c3d] }';
    await stack.editConfig('protocol: canton,', `protocol: canton, ${probe},`);
    stack.secrets.set(SECRET, { username: login.username, password: decodeURIComponent(login.password) });
    const fromSecret = `{ secretsManager: '${SECRET}' }, databaseName: ${login.pathname.slice(1)}`;
    await stack.editConfig('{ file: ./login }', fromSecret);
    expect((await stack.json('doctor'))['findings']).toContainEqual(
      expect.objectContaining({ level: 'warn', text: expect.stringContaining('because its probe failed') }),
    );
  });
});
