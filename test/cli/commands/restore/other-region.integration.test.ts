import { randomUUID } from 'node:crypto';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { parse } from 'yaml';
import { createSnapshotRestorer } from '#aws/snapshots/restores.ts';
import { NodeName } from '#core/names.ts';
import { RestorePlan } from '#core/restore/plan.ts';
import { listRdsTargets } from '#core/restore/rds.ts';
import { checkSecondAccount } from '#features/checks/aws/second-account.ts';
import type { CheckContext } from '#features/checks/check.ts';
import { restoreSnapshots } from '#features/restore/kinds/rds/snapshots.ts';
import { markRestored, markUndone } from '#features/restore/records/adoption.ts';
import { pauseBackups } from '#features/setup/take-over.ts';
import { loadConfig } from '#features/shared/config.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { getProtocol } from '#protocols/registry.ts';
import { serveAwsJson } from '#test/support/aws-json.ts';
import { serve } from '#test/support/loopback.ts';
import { SECOND_LOCATION, startNetworkWithSecondVault } from '#test/support/restore/lost-region.ts';
import { createCachedRetainedSetsReader } from '#vault/rotation/retained-sets.ts';
import { findAdoptionPause } from '#vault/sets/adoptions.ts';

const HOUR = 3_600_000;
const NAMES = `restore:
  otherRegion:
    subnetGroups: { private: private-west }
    securityGroups: { sg-1: sg-west }
    parameterGroups: { pg15-tuned: tuned-west }
    optionGroups: { none: none-west }
`;

describe('restore plan after the loss of a Region', () => {
  let fixture: Awaited<ReturnType<typeof startNetworkWithSecondVault>>;

  beforeAll(async () => {
    fixture = await startNetworkWithSecondVault();
    const { network, copyFiles, copySnapshots } = fixture;
    await network.backup('bank', network.clock.now - 5 * HOUR);
    await network.backup('sync', network.clock.now - 4 * HOUR);
    await copyFiles();
    await copySnapshots();
    // Its files were copied, but not its snapshots.
    await network.backup('bank', network.clock.now - HOUR);
    await copyFiles();
  });
  afterAll(() => fixture[Symbol.asyncDispose]());

  const cli = (...args: readonly string[]) =>
    fixture.network.cli(['restore', ...args, '--config', 'there.yaml', '--public-key', 'public-key.pem']);

  test('restore planning after a Region’s loss lists all missing settings at once, and writes nothing', async () => {
    await fixture.lose();
    const refused = await cli('plan', '--node', 'bank', '--out', 'refused.json', '--json');
    expect(refused).toMatchObject({ exit: 2 });
    const remedy =
      'restore: { otherRegion: { subnetGroups: { private: NAME }, parameterGroups: { pg15-tuned: NAME }, ' +
      'optionGroups: { none: NAME }, securityGroups: { sg-1: NAME } } }';
    expect(refused.json()).toMatchObject({ error: { name: 'NamesMissing', remedy: expect.stringContaining(remedy) } });
    await expect(readFile(join(fixture.network.folder, 'refused.json'))).rejects.toMatchObject({ code: 'ENOENT' });
  });

  test('a copied backup needs the key of its copies', async () => {
    const second = createFolderVault(join(fixture.network.folder, 'second'));
    const { byKey } = await createCachedRetainedSetsReader(second, { now: () => new Date(0) })();
    const keys = [...byKey].flatMap(([key, sets]) => (sets.includes('bank/1') ? key : []));
    expect(keys).toEqual([expect.stringContaining('eu-west-1:222222222222')]);
  });

  test('a backup whose snapshots were not copied needs no key, and `status` takes the one before', async () => {
    const second = createFolderVault(join(fixture.network.folder, 'second'));
    const { byKey } = await createCachedRetainedSetsReader(second, { now: () => new Date(0) }, SECOND_LOCATION)();
    const keys = [...byKey.keys()];
    expect(keys).toEqual([expect.stringContaining('eu-west-1:222222222222')]);
    await fixture.lose(NAMES);
    const file = join(fixture.network.folder, 'there.yaml');
    const retained = `retained: { bucket: second, keys: { vault: 'arn:aws:kms:eu-west-1:222222222222:key/a' } },`;
    await writeFile(file, (await readFile(file, 'utf8')).replace('aws: {', `$& ${retained}`));
    await using kms = await serveAwsJson({ DescribeKey: () => ({ KeyMetadata: { KeyState: 'Enabled' } }) });
    process.env['AWS_ENDPOINT_URL'] = kms.origin;
    const status = await fixture.network.cli(['status', '--config', 'there.yaml', '--json']);
    delete process.env['AWS_ENDPOINT_URL'];
    expect(status.json()).toMatchObject({
      assessment: { recovery: expect.arrayContaining([expect.objectContaining({ backup: 'bank/1' })]) },
    });
  });

  const checkReadiness = async (changes: object, vault: string) => {
    const { folder } = fixture.network;
    const { config } = await loadConfig('there.yaml', { cwd: folder, env: {} });
    const ctx = {
      config: { ...config, ...changes },
      vault: createFolderVault(join(folder, vault)),
      setNodes: [{ name: 'bank' }],
      chains: [],
    };
    return checkSecondAccount(ctx as unknown as CheckContext);
  };

  test('doctor names the groups that a recovery would lack, from either account', async () => {
    await fixture.lose();
    const secondVault = { s3: { bucket: 'second', prefix: 'acme', ...SECOND_LOCATION } };
    const first = { aws: { account: '111111111111', region: 'eu-central-1' }, secondVault };
    const lack = { remedy: expect.stringContaining('subnetGroups: { private: NAME }') };
    const password = { text: expect.stringContaining('master password') };
    expect(await checkReadiness(first, 'vault')).toMatchObject([lack, password]);
    const second = { aws: { ...SECOND_LOCATION, retained: { bucket: 'second', keys: {} } } };
    expect(await checkReadiness(second, 'second')).toMatchObject([{ ...lack, level: 'fail' }]);
    await fixture.lose(NAMES);
    expect(await checkReadiness(first, 'vault')).toMatchObject([password]);
  });

  test('after losing a Region, the newest completely copied backup is restored in the other Region', async () => {
    await fixture.lose(NAMES);
    const planned = await cli('plan', '--node', 'bank');
    expect(planned).toMatchObject({ exit: 0 });
    expect(planned.stdout).toContain('bank/2: its snapshots of app, participant were not copied');
    expect(planned.stdout).toMatch(/snapshot second-acme-\w{14}/);
    const preview = await cli('apply', 'restore-bank-1.json', '--dry-run');
    expect(preview).toMatchObject({ exit: 0, stdout: expect.stringContaining('will be created') });

    const { folder, clock } = fixture.network;
    const plan = RestorePlan.parse(JSON.parse(await readFile(join(folder, 'restore-bank-1.json'), 'utf8')));
    const { copies } = await restoreSnapshots(plan, {
      vault: createFolderVault(join(folder, 'second')),
      lookupProtocol: getProtocol,
      fencedBy: 'a test',
      publicKeys: [await readFile(join(folder, 'public-key.pem'), 'utf8')],
      copies: createSnapshotRestorer(fixture.there.client()),
      readLogWindow: async () => undefined,
      queryPositions: async () => undefined,
      clock: { now: () => new Date(clock.now) },
      pause: async (seconds) => void (clock.now += seconds * 1000),
    });
    expect(copies.map(({ identifier }) => identifier)).toEqual(['db-app-bank-1', 'db-participant-bank-1']);
    const { stdout } = await cli('apply', 'restore-bank-1.json', '--fenced');
    expect(stdout).toContain(
      'Backups of the old ones are refused.\nDeploy the changed config. If this Region has no stack',
    );
    expect(fixture.there.state.instances.get('db-app-bank-1')?.shape).toMatchObject({
      DBSubnetGroup: { DBSubnetGroupName: 'private-west' },
      DBParameterGroups: [{ DBParameterGroupName: 'tuned-west' }],
      VpcSecurityGroups: [{ VpcSecurityGroupId: 'sg-west' }],
      KmsKeyId: expect.stringContaining('eu-west-1:222222222222'),
    });
  });

  test('after losing a Region, every node’s restore plan uses the backups copied to the other Region', async () => {
    await fixture.lose(NAMES);
    const { exit, json } = await cli('plan', '--lost', 'sync', 'bank', '--out', 'lost', '--json');
    expect({ exit, json: json() }).toMatchObject({
      exit: 0,
      json: { plan: { restores: [{ set: 'sync/1' }, { set: 'bank/1' }] } },
    });
    const { components } = JSON.parse(await readFile(join(fixture.network.folder, 'lost/sync-1.json'), 'utf8'));
    const ids = components.map((each: RestorePlan['components'][number]) => each.target).map(idOf);
    expect(ids).toEqual([expect.stringMatching(/^second-acme-/), expect.stringMatching(/^second-acme-/)]);
  });
});

test('a take-over spares the databases that were restored first, unless that was undone or a rehearsal', async () => {
  await using fixture = await startNetworkWithSecondVault();
  const { network } = fixture;
  const vault = createFolderVault(join(network.folder, 'second'));
  const backUp = (hoursAgo: number) =>
    network.backup('bank', network.clock.now - hoursAgo * HOUR).then(fixture.copyFiles);
  const signing = { kms: ':alias/ledgerhold-acme_Signing', earlier: [] };
  const config = { network: 'acme', aws: SECOND_LOCATION, vault: { s3: SECOND_LOCATION }, signing };
  const guard = { ctx: { actor: 'tester', config } as never, vault };
  const both = [{ component: 'app' }, { component: 'participant' }];
  const takeOver = async (sparesRestored = true) => {
    await pauseBackups(guard.ctx, vault, [{ name: NodeName.parse('bank') }], { sparesRestored });
    return (await findAdoptionPause(vault, 'bank', []))?.lost?.toSorted();
  };
  await backUp(2);
  await markRestored(guard, 'bank', both);
  expect(await takeOver()).toBeUndefined();
  await markUndone(guard, 'bank', both.slice(1));
  expect(await takeOver()).toEqual(['participant']);
  await backUp(1);
  expect(await takeOver()).toEqual(['app', 'participant']);
  await markRestored(guard, 'bank', both);
  // An app creates new databases in any case.
  expect(await takeOver(false)).toEqual(['app', 'participant']);
});

test('without --stack, a copy gets the password of the new account’s `masterSecret`, and not of the lost one’s', async () => {
  await using fixture = await startNetworkWithSecondVault();
  const { network } = fixture;
  await network.backup('bank', network.clock.now - HOUR);
  await fixture.copyFiles();
  await fixture.copySnapshots();
  await fixture.lose(NAMES);
  await using services = await serveAwsJson({
    DescribeKey: () => ({ KeyMetadata: { KeyState: 'Enabled' } }),
    DescribeSecret: () => ({ VersionIdsToStages: { one: ['AWSCURRENT'] } }),
    GetSecretValue: () => ({ SecretString: JSON.stringify({ username: 'postgres', password: randomUUID() }) }),
  });
  await using ec2 = await serve((_, response) => void response.writeHead(403).end());
  const secret = 'arn:aws:secretsmanager:eu-west-1:222222222222:secret:db-AbCdEf';
  const file = join(network.folder, 'there.yaml');
  const config = parse(await readFile(file, 'utf8'));
  const { app, participant } = config.nodes.find(({ name }: { name: string }) => name === 'bank').components;
  app.masterSecret = secret.replaceAll('2', '1');
  participant.masterSecret = secret;
  await writeFile(file, JSON.stringify(config));
  Object.assign(process.env, { AWS_ENDPOINT_URL: services.origin, AWS_ENDPOINT_URL_EC2: ec2.origin });
  const planned = await network.cli(['restore', 'plan', '--node', 'bank', '--config', file, '--out', 'plan.json']);
  delete process.env['AWS_ENDPOINT_URL'];
  delete process.env['AWS_ENDPOINT_URL_EC2'];
  expect(planned).toMatchObject({ exit: 0 });
  expect(JSON.parse(await readFile(join(network.folder, 'plan.json'), 'utf8')).components).toMatchObject([
    { notes: expect.arrayContaining([expect.stringContaining('password is that of the lost database')]) },
    { target: { secret } },
  ]);
});

test('a copy from before a major upgrade gets the subnets of the new account’s database, but not its parameters', async () => {
  await using fixture = await startNetworkWithSecondVault();
  const { network, there } = fixture;
  await network.backup('bank', network.clock.now - HOUR);
  await fixture.copyFiles();
  await fixture.copySnapshots();
  await fixture.lose();
  there.state.groups = new Map([['tuned-west', 'postgres15']]);
  for (const id of ['db-app', 'db-participant'])
    there.addInstance(id, { EngineVersion: '17.4', DBSubnetGroup: { DBSubnetGroupName: 'west' } });

  const choices = ['--node', 'bank', '--use', 'participant:parameter-group=tuned-west'];
  const { stderr, stdout } = await network.cli([
    'restore',
    'plan',
    ...choices,
    '--config',
    'there.yaml',
    '--out',
    'plan.json',
  ]);
  expect(stderr + stdout).toContain('bank/app gets RDS’s default parameter group');

  const plan = RestorePlan.parse(JSON.parse(await readFile(join(network.folder, 'plan.json'), 'utf8')));
  const settings = listRdsTargets(plan).map(([, { snapshot }]) => snapshot.settings);
  expect(settings.map((each) => [each.subnetGroup, each.parameterGroup, each.optionGroup])).toEqual([
    ['west', undefined, undefined],
    ['west', 'tuned-west', undefined],
  ]);
});

const idOf = (target: RestorePlan['components'][number]['target']): string =>
  target.kind === 'rds' ? target.snapshot.id : target.kind;
