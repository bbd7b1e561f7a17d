import { appendFile, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, jest, test } from '@jest/globals';
import { parse } from 'yaml';
import { openS3Vault } from '#aws/open.ts';
import { DrillOrder } from '#core/drills/task.ts';
import { toInstant } from '#core/names.ts';
import { runDrillTask } from '#features/restore/drill/fargate-task.ts';
import { loadConfig, openSigner } from '#features/shared/config.ts';
import { startThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { copyMissingVaultObjects } from '#vault/copies/copy-vault.ts';
import { storeConfig } from '#vault/records/configs.ts';
import { startFaultyS3 } from '../../fakes/aws/faulty-s3.ts';
import { createFakeRds, type FakeRds } from '../../fakes/snapshots/rds.ts';
import { serveAwsJson } from '../../support/aws-json.ts';
import { createTestContext } from '../../support/context.ts';
import { createDeletionHandlers } from '../../support/drills/deletions.ts';
import { serve } from '../../support/loopback.ts';
import { describeWithPostgres } from '../../support/postgres.ts';
import { copySnapshotsBetweenFakes, SECOND_LOCATION } from '../../support/restore/lost-region.ts';
import { type RdsNetwork, startRdsNetwork } from '../../support/restore/rds-network.ts';
import { SCHEMA } from '../../support/restore/toy-synchronizer.ts';
import { connectPostgres } from '../../support/sets/demo-network.ts';

const HOUR = 3_600_000;
const SECOND = ['--vault', 's3://acme-second/acme?region=eu-west-1', '--public-key', 'public-key.pem'];
const RESOURCES: Record<string, string> = {
  'subnet group': 'DBSubnetGroup',
  'parameter group': 'DBParameterGroup',
  copy: 'DBSnapshot',
};
const NAMES = `restore:
  otherRegion:
    subnetGroups: { private: private-west }
    securityGroups: { sg-1: sg-west }
    parameterGroups: { pg15-tuned: tuned-west }
    optionGroups: { none: none-west }
`;

const ORDER = DrillOrder.parse({
  network: 'acme',
  node: 'bank',
  isChain: false,
  everyDays: 1,
  vault: { bucket: 'acme-second', prefix: 'acme/', ...SECOND_LOCATION },
  account: {
    copiesOf: { account: '111111111111', region: 'eu-central-1' },
    drillNetwork: { subnetGroup: 'of-tests', securityGroup: 'sg-tests' },
  },
});

/** One PostgreSQL server stands for every database that the fake RDS restores. */
describeWithPostgres('the second account tests its copies of RDS snapshots', () => {
  const resources = new AsyncDisposableStack();
  let network: RdsNetwork;
  let there: FakeRds;
  let caller = SECOND_LOCATION.account;
  let mayDelete = true;
  let missing = '';
  let runSql: (database: string, sql: string) => Promise<void>;

  beforeAll(async () => {
    const postgres = resources.adopt(await startThrowawayPostgres(), (each) => each.stop());
    runSql = async (database, sql) => {
      const client = await connectPostgres(postgres.url(database));
      try {
        await client.query(sql);
      } finally {
        await client.end();
      }
    };
    await runSql('postgres', 'CREATE ROLE master LOGIN SUPERUSER');
    for (const role of ['app', 'participant'] as const) {
      await runSql('postgres', `CREATE DATABASE ${role}`);
      await runSql(role, SCHEMA[role]);
    }
    network = resources.use(await startRdsNetwork());
    there = createFakeRds({
      now: () => new Date(network.clock.now),
      ...SECOND_LOCATION,
      calls: createDeletionHandlers(new Map()),
    });
    there.state.elsewhere.push(network.rds.state);
    there.state.subnetGroups.add('private-west');
    there.onCall(({ action, params }) => {
      const resource = RESOURCES[missing];
      if (action === `Describe${resource}s`) return { code: `${resource}NotFound`, status: 404 };
      if (action === 'DeleteDBInstance' && !mayDelete) return { code: 'AccessDenied', status: 403 };
      if (action === 'ModifyDBInstance')
        void runSql('postgres', `ALTER ROLE master PASSWORD '${params['MasterUserPassword'] as string}'`);
      // An hour passes for each database with every call.
      for (const each of there.state.instances.values()) {
        Object.assign(each, { madeAt: each.madeAt - HOUR });
        Object.assign(each.shape, {
          MasterUsername: 'master',
          Endpoint: { Address: '127.0.0.1', Port: postgres.port },
        });
      }
      return undefined;
    });
    const s3 = resources.adopt(await startFaultyS3(), (each) => each.stop());
    s3.memory.owners.set('acme-second', SECOND_LOCATION.account);
    const sts = await serve((_, response) => {
      const result = `<GetCallerIdentityResult><Account>${caller}</Account></GetCallerIdentityResult>`;
      response.end(`<GetCallerIdentityResponse>${result}</GetCallerIdentityResponse>`);
    });
    const kms = await serveAwsJson({
      DescribeKey: () => ({ KeyMetadata: { KeyState: missing === 'key' ? 'Disabled' : 'Enabled' } }),
    });
    Object.assign(process.env, {
      AWS_ENDPOINT_URL_KMS: resources.use(kms).origin,
      AWS_ENDPOINT_URL: resources.use(sts).origin,
      AWS_ENDPOINT_URL_S3: s3.endpoint,
      AWS_ENDPOINT_URL_RDS: resources.use(await there.serve()).origin,
    });
    const vault = createFolderVault(join(network.folder, 'vault'));
    const bucket = { bucket: 'acme-second', prefix: 'acme', ...SECOND_LOCATION };
    const second = openS3Vault(bucket);
    await network.backup('bank', network.clock.now - 5 * HOUR);
    await copyMissingVaultObjects(vault, second);
    await copySnapshotsBetweenFakes({ here: network.rds, there, vault, second });
    // Its files are copied, but not its snapshots.
    await network.backup('bank', network.clock.now - HOUR);
    await copyMissingVaultObjects(vault, second);
    await addToConfig(`aws: { account: '111111111111', region: eu-central-1 }\n`);
    await addToConfig(`secondVault: ${JSON.stringify({ s3: bucket })}\n`);
    const realTimeout = setTimeout;
    // The database driver has a timeout of the same length.
    const isPoll = (ms: number) =>
      [4000, 10_000, 15_000].includes(ms) && !new Error('caller').stack?.includes('node_modules/pg/');
    const shortenPolls = (work: () => void, ms = 0) => realTimeout(work, isPoll(ms) ? ms / 50 : ms);
    jest.spyOn(globalThis, 'setTimeout').mockImplementation(shortenPolls as typeof setTimeout);
  });
  afterAll(() => resources.disposeAsync());
  afterEach(() => void (missing = ''));

  const now = () => new Date(network.clock.now);
  const runTask = (isAsked: boolean) =>
    runDrillTask(createTestContext({ cwd: network.folder, clock: { now } }), ORDER, isAsked);
  const readConfig = () => readFile(join(network.folder, 'ledgerhold.yaml'), 'utf8');
  const storeInSecondVault = async (text: string) => {
    const signer = await openSigner(await loadConfig('ledgerhold.yaml', { cwd: network.folder, env: {} }));
    const about = { network: ORDER.network, nodes: [ORDER.node], storedAt: toInstant(now()) };
    await storeConfig(openS3Vault(ORDER.vault), signer, { ...about, text, omitted: [] });
  };
  const addToConfig = (text: string) => appendFile(join(network.folder, 'ledgerhold.yaml'), text);
  const drill = (...more: string[]) => network.cli(['restore', 'test', '--node', 'bank', ...SECOND, ...more]);
  const listRestores = () => there.log.filter(({ action }) => action.startsWith('Restore')).map(({ params }) => params);

  test('an off-site restore test refuses a wrong account, missing subnet groups or uncopied snapshots', async () => {
    expect(await drill()).toMatchObject({
      exit: 2,
      stderr: expect.stringContaining('subnetGroups: { private: NAME }'),
    });
    await addToConfig(NAMES);
    const uncopied = expect.stringContaining('bank/2 has no snapshot copy');
    expect(await drill('--set', '2')).toMatchObject({ exit: 2, stderr: uncopied });
    caller = '111111111111';
    expect(await drill()).toMatchObject({ exit: 2, stderr: expect.stringContaining('use its account') });
    caller = SECOND_LOCATION.account;
    expect(listRestores()).toEqual([]);
  });

  test('an off-site restore test checks the newest copied backup, cleans up, and records the result', async () => {
    const { exit, stdout, stderr } = await drill('--verbose');
    expect(stdout + stderr).toContain('bank/1 passed its restore test');
    expect(exit).toBe(0);
    expect(stderr).toContain('so an earlier backup is tested');
    expect(stdout).toContain('saved in the vault: copy-drills/bank/00000001.json');
    const restore = {
      DBSnapshotIdentifier: expect.stringContaining('second-acme-'),
      DBSubnetGroupName: 'private-west',
      DeletionProtection: 'false',
    };
    expect(listRestores()).toMatchObject([restore, restore]);
    expect(there.state.instances.size).toBe(0);
    expect((await network.cli(['status', ...SECOND])).stdout).toMatch(/restore tested .* ago \(bank\/1\)/);
    expect((await network.cli(['verify', '--all', '--verbose', ...SECOND])).stdout).not.toContain('copy-drills');
  });

  test('the scheduled task waits until a test is due, restores into its own network, and fails if it cannot clean up', async () => {
    expect(await runTask(false)).toEqual({ ok: true, outcome: 'not due' });
    network.clock.now += 24 * HOUR;
    expect(await runTask(false)).toMatchObject({ ok: true, outcome: 'passed' });
    expect(listRestores().at(-1)).toMatchObject({ DBSubnetGroupName: 'of-tests', PubliclyAccessible: 'false' });
    expect(there.state.instances.size).toBe(0);

    // Nobody would read a warning about the databases that are left. The next test deletes them.
    mayDelete = false;
    await expect(runTask(true)).rejects.toThrow(/AccessDenied|DeleteDBInstance/);
    expect(there.state.instances.size).toBe(2);
    mayDelete = true;
  });

  test('the scheduled task needs no groups for databases that the app would create', async () => {
    await storeInSecondVault(
      (await readConfig()).replace(NAMES, '').replaceAll(/\b(rds(Cluster)?:)/g, 'inApp: true, $1'),
    );
    expect(await runTask(true)).toMatchObject({ ok: true, outcome: 'passed' });
    expect(there.state.instances.size).toBe(0);
  });

  /** Resolves to the result of the plan if that is refused, and else of the checks of `restore apply`. */
  async function tryRecovery(text: string) {
    const config = parse(text);
    const moved = { ...config, aws: SECOND_LOCATION, vault: config.secondVault, secondVault: undefined };
    await writeFile(join(network.folder, 'lost.yaml'), JSON.stringify(moved));
    await rm(join(network.folder, 'plan.json'), { force: true });
    const cli = (...args: string[]) => network.cli(['restore', ...args, '--config', 'lost.yaml', '--json']);
    const planned = await cli('plan', '--node', 'bank', '--out', 'plan.json');
    return planned.exit === 0 ? cli('apply', 'plan.json', '--dry-run') : planned;
  }

  test.each([
    ['name of a group', 'NamesMissing'],
    ['subnet group', 'GroupsGone'],
    ['parameter group', 'GroupsGone'],
    ['key', 'NeedUnusable'],
    ['copy', 'SnapshotGone'],
  ])('a missing %s fails the scheduled test as it fails the recovery', async (need, name) => {
    const text = (await readConfig()).replace(NAMES, need === 'name of a group' ? '' : NAMES);
    await storeInSecondVault(text);
    const before = listRestores().length;
    missing = need;
    const { error } = (await tryRecovery(text)).json() as { error: Error };
    expect(error).toMatchObject({ name });
    const step = expect.objectContaining({ outcome: 'failed', text: expect.stringContaining(error.message) });
    expect(await runTask(true)).toMatchObject({
      ok: false,
      outcome: 'failed',
      record: expect.stringContaining('copy-drills/'),
      steps: expect.arrayContaining([step]),
    });
    expect(listRestores()).toHaveLength(before);
  });

  test('with all their needs, the scheduled test and the recovery both pass', async () => {
    await storeInSecondVault(await readConfig());
    expect(await runTask(true)).toMatchObject({
      ok: true,
      outcome: 'passed',
      gaps: [{ text: expect.stringContaining('the master password of app, participant') }],
    });
    expect(there.state.instances.size).toBe(0);
    expect(await tryRecovery(await readConfig())).toMatchObject({ exit: 0 });
  });

  test('a config that has made the second vault its only one counts the second account’s test', async () => {
    const config = parse(await readConfig());
    const retained = { bucket: 'acme-second', keys: { vault: 'arn:aws:kms:eu-west-1:222222222222:key/a' } };
    const moved = {
      ...config,
      aws: { ...SECOND_LOCATION, retained },
      vault: config.secondVault,
      secondVault: undefined,
    };
    await writeFile(join(network.folder, 'there.yaml'), JSON.stringify(moved));
    const { stdout } = await network.cli(['status', '--config', 'there.yaml']);
    expect(stdout).toMatch(/restore tested .*\(bank\/1\)/);
  });

  test('a restore test fails if an off-site snapshot lacks its data, and status says so', async () => {
    await runSql('participant', 'DROP SCHEMA public CASCADE');
    expect(await drill()).toMatchObject({ exit: 1, stdout: expect.stringContaining('FAILED') });
    expect(there.state.instances.size).toBe(0);
    const { stdout } = await network.cli(['status', ...SECOND]);
    expect(stdout).toMatch(/the restore test of bank\/1 did not pass[^]*restore test failed/);
  });
});
