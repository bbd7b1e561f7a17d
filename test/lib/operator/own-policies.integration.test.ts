import { randomUUID } from 'node:crypto';
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DeleteObjectCommand, PutObjectCommand, type S3Client } from '@aws-sdk/client-s3';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { App } from 'aws-cdk-lib';
import { AccountRootPrincipal, Role } from 'aws-cdk-lib/aws-iam';
import { parse } from 'yaml';
import { createS3Client } from '#aws/s3/client.ts';
import { createS3Vault } from '#aws/s3/vault.ts';
import { startOAuthServer } from '#cli/demo/network/oauth-server.ts';
import { createDemoParticipant } from '#cli/demo/network/participant.ts';
import { startValidatorEndpoint } from '#cli/demo/network/validator-endpoint.ts';
import { getCaptureSources } from '#config/aws/capture-sources.ts';
import { parseConfigForCdkDeploy } from '#config/for-deployment.ts';
import type { Config } from '#config/schema.ts';
import { CaptureSource } from '#core/aws/capture-sources.ts';
import { DrillOrder } from '#core/drills/task.ts';
import type { WorkflowReport } from '#core/restore/workflow.ts';
import { HOLD_STATEMENTS_PREFIX } from '#core/sets/hold.ts';
import { toSlot } from '#core/time/schedule.ts';
import type { Vault } from '#core/vault.ts';
import { runDrillTask } from '#features/restore/drill/fargate-task.ts';
import { createAgeDecryption, generateAgeIdentity } from '#io/crypto/age.ts';
import { listStepNames } from '#lib/bundle-step.ts';
import { grantOperator } from '#lib/operator/grants.ts';
import { listGrantedDatabases } from '#lib/operator/restore-grants.ts';
import { createAllStacks } from '#lib/stacks/all-stacks.ts';
import { Storage } from '#lib/storage/storage.ts';
import { ledgers } from '#protocols/ledgers.ts';
import { shortenConstructPath } from '#scripts/role-permissions.ts';
import { readManifest } from '#vault/logs/manifests.ts';
import { createDecompressor } from '#vault/transfer/compression.ts';
import { startLedgerApi } from '../../fakes/canton/ledger-api.ts';
import { startFakeEthereumNode } from '../../fakes/chain/ethereum-node.ts';
import { startFakeEcs } from '../../fakes/ecs.ts';
import type { FakeRds } from '../../fakes/snapshots/rds.ts';
import { collect } from '../../support/bytes.ts';
import { createLoopbackCertificate } from '../../support/certificate.ts';
import { buildToyChain } from '../../support/chain/toy-chain.ts';
import { installToyClient } from '../../support/chain/toy-client.ts';
import { buildBranch } from '../../support/chain/toy-network.ts';
import { KEYS } from '../../support/chain/validators.ts';
import { runCli } from '../../support/cli/cli.ts';
import { useRealTime } from '../../support/clock.ts';
import { createTestContext } from '../../support/context.ts';
import { type Deployment, deploy } from '../../support/deployment/deployment.ts';
import type { KeyedNode } from '../../support/deployment/keyed-node.ts';
import { listDenials } from '../../support/deployment/policies.ts';
import { getRoleName } from '../../support/deployment/service-needs.ts';
import { skipPauses } from '../../support/deployment/skip-pauses.ts';
import { createInstantRds, leaveDumpResult } from '../../support/deployment/stand-ins.ts';
import { importFromLedgers } from '../../support/from-ledgers.ts';
import { serveTls } from '../../support/loopback.ts';
import { buildApiEvent } from '../../support/members/api-event.ts';
import { buildSvIdentities } from '../../support/sets/sv-identities.ts';

// The Lambda handlers read the system's clock.
useRealTime();

// Every Lambda of a deployment with all features runs with its own bundle, environment and role. IAM's rules then judge
// each request that it has made, and those of the tasks, the operators, and the services that use our roles.

const FIRST = '111111111111';
const SECOND = '222222222222';
const MEMBER = '333333333333';
const SECRET = `arn:aws:secretsmanager:eu-central-1:${FIRST}:secret:password-AbCdEf`;
const KEY_SECRET = `arn:aws:secretsmanager:eu-central-1:${FIRST}:secret:validator-AbCdEf`;
const IDENTITY_SECRET = `arn:aws:secretsmanager:eu-west-1:${SECOND}:secret:identity-AbCdEf`;
const VPC = '{ id: vpc-0a1b2c3d, subnets: [subnet-0a1b2c3d], securityGroups: [sg-0a1b2c3d] }';
/** Each is also the name of a role that has this grant of the construct. */
const GRANTS = ['read', 'backup', 'maintenance', 'hold', 'restore'] as const;
const HOUR_MS = 3_600_000;
const ROUND_MS = 6 * HOUR_MS;
/** Copies in the second account seem this old, because its retention spares young ones. */
const COPY_AGE_MS = 2.1 * HOUR_MS;
/** The schedules that need no history. */
const ONLY_IN_LAST_ROUND = /Drills|Reports|StartMissing|RenewLocks|WatchCopies|probed|recovered/;

const KEYED_NODES = await importFromLedgers<KeyedNode>('node-on-aws.ts');
const KEYED = KEYED_NODES.map(({ name }) => name);
/** A backup that `playLosses` leaves alone. */
const HELD = `${KEYED[0] ?? 'sv'}/2`;

const password = randomUUID();
const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-policies-'));
const stops: (() => unknown)[] = [() => rmSync(folder, { recursive: true })];
let deployment: Deployment;
let config: Config;
let identity: string;
let vault: Vault;
let second: Vault;
/** The Lambdas' log while nothing was wrong. */
let healthyLog: string;
let recovery: WorkflowReport[];
let recoveryDenials: string[];
let taskOutcomes: Record<string, string>;
let preparations: object[];

/** Resolves to its entry in the config. */
async function startKeyedNode({ name, start }: KeyedNode): Promise<string> {
  const { fake, settings } = await start({ vpc: VPC, password, secret: SECRET });
  stops.push(() => fake[Symbol.asyncDispose]());
  return `  - { name: ${name}, ${settings} }`;
}

async function startNodes() {
  const tls = await createLoopbackCertificate();
  const oauth = await startOAuthServer({
    clientId: 'backup',
    clientSecret: password,
    audience: 'validator',
    tls,
    now: () => new Date(),
  });
  const participant = createDemoParticipant('validator');
  const validator = await startValidatorEndpoint({ participant, tls, accepts: oauth.accepts });
  const { blocks, hashes } = await buildToyChain(buildBranch(40, 1));
  const chain = await startFakeEthereumNode({ blocks, head: 5, nodeId: KEYS.own.id });
  const head = { number: '0x27', hash: hashes[39], stateRoot: `0x${'00'.repeat(32)}` };
  const genesis = join(folder, 'genesis.json');
  writeFileSync(genesis, '{ "config": {} }');
  const ecs = await startFakeEcs({ services: { participant: { desired: 1, suspended: {} } } });
  const svIdentities = JSON.stringify(buildSvIdentities());
  const sv = await serveTls(tls, (_, response) => void response.end(svIdentities));
  const ledgerApi = await startLedgerApi();
  stops.push(
    () => sv[Symbol.asyncDispose](),
    () => ledgerApi[Symbol.asyncDispose](),
    () => ecs[Symbol.asyncDispose](),
    oauth.stop,
    validator.stop,
    () => chain[Symbol.asyncDispose](),
  );
  const keyed = await Promise.all(KEYED_NODES.map(startKeyedNode));
  const yaml = `
  - name: validator
    protocol: splice
    vpc: ${VPC}
    identities:
      url: ${validator.url}
      auth: &login { tokenUrl: '${oauth.tokenUrl}', clientId: backup, clientSecret: { secretsManager: '${SECRET}' }, audience: validator }
    components: { validator-app: { rds: app }, participant: { rdsCluster: participant } }
  - name: dumped
    protocol: canton
    vpc: ${VPC}
    fargate: { cpu: 1024, memory: 2048 }
    components: { participant: { postgres: { url: 'postgres://node@127.0.0.1:9/participant' } } }
${keyed.join('\n')}
  - name: sv
    protocol: splice-sv
    vpc: ${VPC}
    identities: { url: '${sv.origin}/api/sv', auth: *login }
    components:
      { apps: { role: app, rds: sv }, participant: { rds: sv }, mediator: { rds: sv }, sequencer: { rds: sv } }
  - { name: users, protocol: canton-users, vpc: ${VPC}, ledgerApi: '${ledgerApi.origin}', auth: *login }
  - name: probed
    protocol: canton
    vpc: ${VPC}
    probe: { subnets: [subnet-0a1b2c3d], securityGroups: [sg-0a1b2c3d] }
    deployment: { eks: { cluster: ledger, namespace: validator, deployments: [participant] } }
    components:
      participant:
        rds: probed
        positions: { url: 'postgres://reader@127.0.0.1:9/participant', password: { secretsManager: '${SECRET}' } }
  - name: recovered
    protocol: canton
    vpc: ${VPC}
    deployment: { ecs: { region: us-east-1, cluster: ledger, services: [participant] } }
    components: { participant: { rds: recovered } }
  - name: consortium
    protocol: ethereum
    client: geth
    enabled: true
    timesADay: 4
    confirmations: 0
    restore: { genesis: '${genesis}', image: 'ethereum/client-go:v1.13.15', storeState: true, keySecrets: ['${KEY_SECRET}'] }
    monitor: { rpc: '${chain.url}' }
    validators: [{ name: bank-a, rpc: '${chain.url}' }]`;
  return { yaml, chain, head, ecs, certificate: tls.cert.toString() };
}

const callApi = (account: string, method: string, path: string, body?: object) =>
  deployment.invoke('member-api', buildApiEvent({ account }, method, path, body));

/** Gives this process the credentials of a role, until the result is disposed of. */
function assumeRole(role: string, region = 'eu-central-1'): Disposable {
  const before = { ...process.env };
  Object.assign(process.env, {
    AWS_ENDPOINT_URL: deployment.aws.origin,
    AWS_REGION: region,
    AWS_ACCESS_KEY_ID: role,
    AWS_SECRET_ACCESS_KEY: 'dummy',
    AWS_EC2_METADATA_DISABLED: 'true',
    XDG_STATE_HOME: folder,
  });
  return {
    [Symbol.dispose]() {
      for (const name of Object.keys(process.env)) if (!(name in before)) Reflect.deleteProperty(process.env, name);
      Object.assign(process.env, before);
    },
  };
}

const isOfSecondAccount = (denial: string): boolean => denial.includes(':::second') || denial.includes(SECOND);

async function runAs(role: string, command: string) {
  using _role = assumeRole(role);
  const { aws, resources } = deployment;
  const earlierNeeds = aws.needs.length;
  const { exit, stderr } = await runCli(['--stack', 'Ledgerhold-acme', ...command.split(' ')], { cwd: folder });

  // The fakes refuse some requests at once, and only record the others.
  const denied = new Set([...aws.denials.splice(0), ...(await listDenials(resources, aws.needs.slice(earlierNeeds)))]);
  // No grant reaches the second vault or the nodes' secrets. The commands do without.
  const denials = [...denied].filter((each) => !isOfSecondAccount(each) && !each.includes('GetSecretValue'));
  return { exit, denials, ...([2, 4].includes(exit) && { stderr }) };
}

/** Runs the code of the tasks that test restores, each with its role. Resolves to their outcomes. */
async function runRestoreTestTasks(chainHead: object): Promise<Record<string, string>> {
  symlinkSync((await installToyClient(folder)).binary, join(folder, 'geth'));
  const env = { PATH: `${folder}:${process.env['PATH']}`, TOY_HEAD: JSON.stringify(chainHead) };
  const outcomes: Record<string, string> = {};

  for (const { type, path, region, properties } of deployment.resources) {
    if (type !== 'AWS::ECS::TaskDefinition' || path.includes('/dumped/')) continue;
    using _role = assumeRole(getRoleName(properties['TaskRoleArn']), region);
    const order = DrillOrder.parse(JSON.parse(properties['ContainerDefinitions'][0].Environment[0].Value));
    using _pauses = order.isChain ? undefined : skipPauses();
    const result = await runDrillTask(createTestContext({ cwd: folder, env }), order, true);
    outcomes[`${order.node} in ${region}`] = result.outcome;
  }
  return outcomes;
}

/** Starts the recovery workflow with a dry run, and then with each input that it suggests. */
async function recoverByWorkflow(input: object): Promise<WorkflowReport> {
  let report = await deployment.recover(input);
  while (report.status === 'CHECKED' || report.next?.done !== undefined) {
    report = await deployment.recover(report.next);
  }
  return report;
}

/** Some calls are made only after a loss. Damages both vaults, runs what looks for that, and undoes it all. */
async function playLosses(client: S3Client, bucket: string, { state }: FakeRds): Promise<void> {
  using _first = deployment.aws.buckets.save(bucket);
  using _second = deployment.aws.buckets.save('second');
  const snapshots = new Map(state.snapshots);

  const lost = new RegExp(`^acme/(sets/users/|chain/.*\\.rlp|holds/|${HOLD_STATEMENTS_PREFIX})`);
  for (const Bucket of [bucket, 'second']) {
    const objects = [...deployment.aws.buckets.getStore(Bucket).objects];
    for (const [Key, { body }] of objects) {
      if (lost.test(Key)) await client.send(new DeleteObjectCommand({ Bucket, Key }));
      // With the same size, only the earlier version shows that an object has changed.
      if (Key.includes('/sv/')) await client.send(new PutObjectCommand({ Bucket, Key, Body: 'x'.repeat(body.length) }));
    }
  }

  await deployment.fireSchedules(toSlot(new Date()), (path) => /ReadBack|Watch|Retention|Reports/.test(path));

  // Retention has deleted a snapshot meanwhile, and the vault is about to forget that.
  for (const [id, snapshot] of snapshots) state.snapshots.set(id, snapshot);
}

beforeAll(async () => {
  const nodes = await startNodes();
  const keys = await generateAgeIdentity();
  identity = keys.identity;
  const yaml = `
network: acme
aws:
  account: '${FIRST}'
  region: eu-central-1
  drills: { every: 1 day, open: true, fargate: {} }
  reports: { every: day }
  objectLock: { renew: true }
  recoveryWorkflow: true
encryption: { recipients: [${keys.recipient}] }
retention: { keepLast: 1 }
secondVault:
  s3: { bucket: second, prefix: acme, region: eu-west-1, account: '${SECOND}' }
  retention: { keepLast: 1 }
  intermediateCopies: true
  drills: { every: 1 day, identitySecret: '${IDENTITY_SECRET}' }
members: [{ id: bank-a, account: '${MEMBER}' }]
nodes: ${nodes.yaml}`;
  const app = new App({ outdir: join(folder, 'out') });
  config = parseConfigForCdkDeploy('ledgerhold.yaml', yaml);
  createAllStacks(app, config, parse(yaml));
  const storage = app.node.findAll().find((each) => each instanceof Storage) as Storage;
  const context = { logins: new Set<never>(), used: [], databases: listGrantedDatabases(getCaptureSources(config)) };
  for (const level of GRANTS)
    grantOperator(
      new Role(storage, level, { assumedBy: new AccountRootPrincipal(), roleName: level }),
      storage,
      level,
      context,
    );
  const here = createInstantRds(FIRST, 'eu-central-1');
  const there = createInstantRds(SECOND, 'eu-west-1', COPY_AGE_MS);
  there.state.elsewhere.push(here.state);
  // A restore test in the second account takes its settings from the databases of the same names there.
  for (const rds of [here, there]) {
    for (const id of ['app', 'sv', 'probed', 'recovered']) rds.addInstance(id, { DbiResourceId: `db-${id}` });
    rds.addCluster('participant');
  }
  const KmsKeyId = `arn:aws:kms:eu-central-1:${FIRST}:key/default-of-rds`;
  here.state.defaultKeys.add(KmsKeyId);
  here.addInstance('app', { DbiResourceId: 'db-app', KmsKeyId });
  here.addCluster('participant', { KmsKeyId });
  deployment = await deploy(app, {
    rds: [here, there],
    secrets: { [SECRET]: password, [IDENTITY_SECRET]: identity, [KEY_SECRET]: KEYS.own.text },
    ecsServices: nodes.ecs.env['AWS_ENDPOINT_URL_ECS'],
    members: { 'bank-a-files': MEMBER },
    enforced: [...GRANTS, 'Recovery/Loop/Role'],
    deployedAt: new Date(0),
    certificate: nodes.certificate,
    runTask: (environment) => leaveDumpResult(vault, environment),
  });
  stops.push(() => deployment[Symbol.asyncDispose]());
  const credentials = { accessKeyId: 'test', secretAccessKey: 'dummy' };
  const client = createS3Client({ endpoint: deployment.aws.origin, region: 'eu-central-1', credentials });
  const bucket = deployment.resources.find(({ path }) => path.endsWith('Storage/Vault/Resource'))?.name ?? '';
  vault = createS3Vault({ client, bucket, prefix: 'acme' });
  second = createS3Vault({ client, bucket: 'second', prefix: 'acme' });

  await callApi(MEMBER, 'PUT', '/members/bank-a/destination', { bucket: 'bank-a-files', region: 'eu-central-1' });
  await callApi(MEMBER, 'PATCH', '/members/bank-a', { environmentBackupTarget: true });
  // A history of three rounds. In the first, every run fails. Restore tests would hold the backups that are to expire.
  const lastRound = Math.floor(Date.now() / ROUND_MS);
  for (const roundsAgo of [2, 1, 0]) {
    deployment.state.fails = (step) => roundsAgo === 2 && ['preflight', 'agree-end'].includes(step);
    nodes.chain.setHead(39 - 10 * roundsAgo);
    const due = new Date((lastRound - roundsAgo) * ROUND_MS);
    // The local runtime starts no tasks: `runRestoreTestTasks` runs them.
    const skipped = roundsAgo === 0 ? /DrillTasks|CopyDrills|Drills.*(probed|recovered)/ : ONLY_IN_LAST_ROUND;
    await deployment.fireSchedules(toSlot(due), (path) => !skipped.test(path));
  }
  // The first backup expires once the second has been read back.
  await deployment.fireSchedules(toSlot(new Date()), (path) => /LedgerBackup\/(Retention|SecondVault)/.test(path));
  for (const { modified } of deployment.aws.buckets.getStore('second').objects.values())
    modified.setTime(modified.getTime() - COPY_AGE_MS);
  for (const { shape } of [...there.state.snapshots.values(), ...there.state.clusterSnapshots.values()]) {
    const arrival = shape.TagList?.find(({ Key }) => Key === 'ledgerhold:copied-at');
    if (arrival?.Value === undefined) continue;

    shape.SnapshotCreateTime = new Date(Date.parse(arrival.Value) - COPY_AGE_MS);
    arrival.Value = shape.SnapshotCreateTime.toISOString();
  }
  await deployment.invoke('prune-copies', {});
  for (const path of ['', '/receipts', '/proofs']) await callApi(MEMBER, 'GET', `/members/bank-a${path}`);
  await callApi(FIRST, 'PATCH', '/nodes/consortium/backup', { timesADay: 2 });
  await callApi(FIRST, 'GET', '/nodes/consortium/history');
  await deployment.raiseAlarms();
  healthyLog = deployment.state.log;

  taskOutcomes = await runRestoreTestTasks(nodes.head);
  recovery = [
    await deployment.recover({ node: 'probed', set: 'latest' }),
    await recoverByWorkflow({ node: 'recovered', set: 'latest', use: ['name=old'] }),
    await recoverByWorkflow({ node: 'recovered', undo: true }),
  ];
  recoveryDenials = deployment.aws.denials.splice(0);
  preparations = [
    await runAs('hold', `hold ${HELD} --reason audit`),
    await runAs('maintenance', 'nodes maintenance sv --reason upgrade --for 1h'),
    await runAs('maintenance', 'nodes end-maintenance sv'),
  ];
  await playLosses(client, bucket, here);
}, 1_800_000);

afterAll(async () => {
  for (const stop of stops.toReversed()) await stop();
});

test('every deployed Lambda runs to completion under its own IAM policy', () => {
  const { functions, outcomes, aws } = deployment;
  expect(aws.faults).toEqual([]);
  const failed = functions.filter(({ path }) => outcomes.get(path) !== 'ok');
  // The reader of restored databases has no permissions, and finds no database here.
  expect(failed.map(({ step, path }) => `${step.name} ${outcomes.get(path)}`)).toEqual([
    expect.stringMatching(/^drill-read DatabaseUnavailable/),
  ]);
});

test('the IAM policy tests cover every step and every role', () => {
  const deployed = deployment.functions.map(({ step }) => step.name);
  expect(listStepNames().filter((name) => !deployed.includes(name))).toEqual([]);

  const isGrant = (path: string) => GRANTS.some((level) => path.endsWith(`/${level}/Resource`));
  const untested = deployment.listUntestedRoles().filter((path) => !isGrant(path));
  expect(untested.map(shortenConstructPath).sort()).toEqual([
    // These need PostgreSQL. drill-task.long.test.ts judges their programs in the same way.
    'CopyDrills/dumped/TaskRole',
    'DrillTasks/dumped/TaskRole',
    'Dumps/dumped/TaskRole',
    // Nothing in the app uses it. It is kept for accounts that have it as API Gateway's logging role.
    'MemberApi/LogsRole',
  ]);
});

test('the recovery workflow recovers a node in ECS, and undoes that', () => {
  expect(recovery).toMatchObject([{ status: 'CHECKED' }, { status: 'RECOVERED' }, { status: 'UNDONE' }]);
  // It looks for a newer backup in the second vault, and does without if that account refuses.
  expect(recoveryDenials.filter((each) => !isOfSecondAccount(each))).toEqual([]);
});

test('the tasks of both accounts test the restores that need no database', () => {
  for (const node of ['consortium', 'users', ...KEYED])
    expect(taskOutcomes).toMatchObject({ [`${node} in eu-central-1`]: 'passed', [`${node} in eu-west-1`]: 'passed' });
});

test('the IAM policy tests cover every ledger type and data source supported on AWS', () => {
  const protocols = config.nodes.map(({ protocol }): string => protocol);
  // config-keys.long.test.ts shows that these two are refused on AWS.
  expect(ledgers.map(({ name }) => name).filter((name) => !protocols.includes(name))).toEqual(['tessera', 'lightning']);
  const used = Object.values(getCaptureSources(config)).flatMap(Object.values).flatMap(Object.keys);
  const kinds = CaptureSource.options.flatMap(({ shape }) => Object.keys(shape));
  // Nothing is captured from these two.
  expect(kinds.filter((kind) => !used.includes(kind))).toEqual(['keptIdentities', 'elsewhere']);
});

test('the simulated AWS run that tests IAM policies includes uploads, restores, copies and deletions', () => {
  const { resources, aws } = deployment;
  const getRole = (name: string) =>
    resources
      .find((each) => each.name === name)
      ?.path.replace(/\/(Role\/)?Resource$/, '')
      .split('/')
      .at(-1);
  const made = new Set(aws.needs.map(({ role, action }) => `${getRole(role)} ${action}`));
  const expected = [
    'DrillRestore rds:RestoreDBClusterFromSnapshot',
    'DrillClean rds:DeleteDBCluster',
    'SnapshotKeeper rds:CopyDBClusterSnapshot',
    'CopySnapshots rds:DeleteDBSnapshot',
    'CopySnapshots rds:DeleteDBClusterSnapshot',
    'RetainNode rds:DeleteDBSnapshot',
    'RetainNode s3:DeleteObject',
    'Retention rds:DeleteDBSnapshot',
    'Retention s3:DeleteObject',
    'Renew s3:PutObjectRetention',
    'Probe-probed secretsmanager:GetSecretValue',
    'Loop lambda:InvokeFunction',
    'Loop ecs:UpdateService',
    'Loop rds:ModifyDBInstance',
    'TaskRole rds:RestoreDBClusterFromSnapshot',
    'TaskRole rds:DeleteDBInstance',
    'Watchdog s3:GetObjectVersion',
    'WatchCopies s3:GetObjectVersion',
    'RetainNode s3:GetObjectVersion',
    'Watchdog s3:GetLifecycleConfiguration',
    'WatchCopies s3:GetLifecycleConfiguration',
  ];
  expect(expected.filter((call) => !made.has(call))).toEqual([]);
  expect([...aws.buckets.getStore('bank-a-files').objects.keys()]).toContainEqual(
    expect.stringContaining('-block-0-29'),
  );
});

test('no AWS request of the deployed app is denied by its own policies', async () => {
  expect(await deployment.listDenials()).toEqual([]);
});

test('the deployed monitoring Lambda measures every node, and the age of each verified backup', () => {
  const listMeasuredNodes = (gauge: string) => {
    const lines = healthyLog.split('\n').filter((line) => line.includes(`"${gauge}":`));
    return [...new Set(lines.map((line): string => JSON.parse(line).node))].sort();
  };
  const proven = ['consortium', 'probed', 'recovered', 'sv', 'users', 'validator', ...KEYED].sort();
  expect(listMeasuredNodes('RunningFor')).toEqual([...proven, 'dumped'].sort());
  // The backups of "dumped" are unproven, and it was added within its loss limit, so its alarm keeps its state.
  expect(listMeasuredNodes('RpoAge')).toEqual(proven);
  expect(healthyLog).not.toMatch(/"NodesUnreadable":[1-9]/);
});

test('the off-site copies of node keys can be decrypted with the age private key, without KMS', async () => {
  const sealed = (await Array.fromAsync(second.list('sets/'))).filter(({ key }) => key.endsWith('.gz.sealed'));
  expect([...new Set(sealed.map(({ key }) => key.split('/')[1]))]).toEqual(
    ['sv', 'users', 'validator', ...KEYED].sort(),
  );
  const gunzip = createDecompressor('gzip', (cause) => new Error('not gzip', { cause }));
  for (const { key } of sealed)
    expect(String(await collect(gunzip(createAgeDecryption(identity)(second.read(key)))))).toMatch(/^\{/);
  for (const node of KEYED)
    expect((await readManifest(second, node, 2))?.value.facts['keys.recipients']).toMatch(/^age1/);
});

test('removing a permission from the template makes the IAM simulation deny the request', async () => {
  const { resources, aws } = deployment;
  const role = resources.find(({ path }) => path.endsWith('Watchdog/Role/Resource'))?.name;
  const narrowed = JSON.parse(JSON.stringify(resources).replaceAll('/acme/*.json', '/acme/sets/*.json'));
  const needs = aws.needs.filter((each) => each.role === role && each.resource.endsWith('/agreement.json'));
  expect(await listDenials(narrowed, needs)).toContainEqual(expect.stringMatching(/Watchdog.*agreement\.json$/));
});

test('a read by version is denied to a role that has only s3:GetObject', async () => {
  const { resources, aws } = deployment;
  const narrowed = JSON.parse(JSON.stringify(resources).replaceAll('s3:GetObjectVersion', 's3:GetObject'));
  const needs = aws.needs.filter(({ action }) => action === 's3:GetObjectVersion').slice(0, 1);
  expect(await listDenials(narrowed, needs)).toEqual([expect.stringContaining('s3:GetObjectVersion')]);
});

describe('with the construct’s grants and the stack’s name', () => {
  const extract = 'restore --node validator --only identities --to identities.json --identity kms';

  // 3: the fake's databases have no positions to compare.
  test.each([
    ['read', 'list', 0],
    ['read', `verify ${HELD} --no-record`, 0],
    ['backup', 'backup --node validator', 0],
    ['backup', 'backup --node consortium', 0],
    ['backup', 'restore test --node validator', 3],
    ['restore', extract, 0],
  ])('the CDK construct’s `%s` grant allows the command `%s`', async (role, command, exit) => {
    expect(await runAs(role, command)).toEqual({ exit, denials: [] });
  });

  test('with the `read` grant, `status` succeeds and asks the probe, but not the function that stops a node', async () => {
    const { exit, denials } = await runAs('read', 'status');

    expect([exit, ...denials.toSorted()]).toEqual([0, expect.stringMatching(/lambda:InvokeFunction .*_Eks_probed$/)]);
  });

  test('the CDK construct’s `hold` and `maintenance` grants allow their commands', () => {
    for (const result of preparations) expect(result).toEqual({ exit: 0, denials: [] });
  });

  test('with the `read` grant, `report` names the missing permission, and its advice works', async () => {
    expect(await runAs('read', 'report')).toEqual({
      exit: 2,
      denials: [expect.stringContaining('kms:Sign')],
      stderr: expect.stringMatching(/may not sign.*--no-sign/s),
    });
    // 1: the first round of backups has failed.
    expect(await runAs('read', 'report --no-sign')).toEqual({ exit: 1, denials: [] });
  });

  test('the CDK construct’s `restore` grant allows to plan, apply and undo a restore', async () => {
    for (const [command, exit] of [
      ['restore plan --node validator --set latest --identity kms --out plan.json', 0],
      ['restore apply plan.json --fenced --identity kms', 3],
      ['restore apply plan.json --undo --fenced', 0],
    ] as const)
      expect({ command, ...(await runAs('restore', command)) }).toEqual({ command, exit, denials: [] });
  });

  test.each([
    ['backup', extract.replace('identities.json', 'refused.json'), 'kms:Decrypt'],
    ['read', 'backup --node consortium', 'states:StartExecution'],
  ])('the CDK construct’s `%s` grant does not allow the command `%s`', async (role, command, action) => {
    const executions = deployment.countExecutions();
    const { exit, denials } = await runAs(role, command);
    expect(deployment.countExecutions()).toBe(executions);
    expect(denials).toContainEqual(expect.stringContaining(action));
    expect(exit).not.toBe(0);
  });
});
