import { copyFile, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from '@jest/globals';
import { type DeployedNetwork, deployToFakeRds } from '#test/support/restore/deployed-rds.ts';

const BANK = '  - { name: bank, protocol: canton, components: { participant: { rds: ledger } } }\n';
const SYNC = '  - { name: sync, protocol: canton, components: { sequencer: { rds: events } } }\n';

const refusal = (name: string, text = '') => ({ name, message: expect.stringContaining(text) });

async function restore(network: DeployedNetwork, file: string, ...choice: readonly string[]) {
  const route = choice.length === 0 ? ['--set', 'latest'] : choice;
  expect(await network.cli('restore', 'plan', '--out', file, ...route)).toMatchObject({ exit: 0 });
  const applied = await network.cli('restore', 'apply', file, '--fenced');
  // The config has no `positions`.
  expect(applied).toMatchObject({ exit: 3 });
  return applied;
}

async function startBank(fields = {}): Promise<DeployedNetwork> {
  const network = await deployToFakeRds(BANK);
  network.shiftClock(-3_600_000);
  network.rds.addInstance('ledger', fields);
  await network.backUp('bank');
  network.shiftClock(3_600_000);
  return network;
}

const listSnapshotSources = (network: DeployedNetwork) =>
  network.listCalls('CreateDBSnapshot').map((params) => params['DBInstanceIdentifier']);

describe('after a restore in RDS', () => {
  test.each([
    ['from a backup', []],
    ['to a point in time', ['--at', 'latest']],
  ])('after a restore %s, backing up the old RDS instance is refused', async (_, choice) => {
    await using network = await startBank();
    const { stdout } = await restore(network, 'plan.json', ...choice);
    expect(stdout).toMatch(/npx cdk deploy --all[^]*enable the schedule again/);
    const [, restored = ''] = /\((\S+), in place of ledger\)/.exec(stdout) ?? [];
    const refused = refusal('SourceReplaced', 'rds:instance:ledger, which is replaced');
    await expect(network.backUp('bank')).rejects.toMatchObject(refused);
    expect((await network.cli('status')).stdout).toContain('which is replaced');

    await network.editConfig('rds: ledger', `rds: ${restored}`);
    await expect(network.backUp('bank')).rejects.toMatchObject(refused);
    expect((await network.cli('status')).stdout).toContain('npx cdk deploy --all');
    network.deploy();
    await network.backUp('bank');
    expect(listSnapshotSources(network)).toEqual(['ledger', restored]);
    expect((await network.cli('status', '--json')).json()['warnings']).toEqual([]);
  });

  test('after a restore, doctor reports a config that still names the old RDS instance', async () => {
    await using network = await startBank();
    await restore(network, 'plan.json');
    expect((await network.cli('doctor', '--json')).stdout).toContain('SourceReplaced');
    await network.editConfig('rds: ledger', 'rds: ledger-bank-1');
    const { stdout } = await network.cli('doctor', '--json');
    expect(stdout).not.toContain('SourceReplaced');
    expect(stdout).toContain('bank/1 was not taken from the sources in the config');
  });

  test('after restore --undo, backups use the old RDS instance again, and refuse the restored one', async () => {
    await using network = await startBank();
    await restore(network, 'plan.json');
    await network.editConfig('rds: ledger', 'rds: ledger-bank-1');
    network.deploy();
    const undo = (...more: readonly string[]) => network.cli('restore', 'apply', 'plan.json', '--undo', ...more);
    expect(await undo()).toMatchObject({ exit: 5 });
    const back = { exit: 0, stdout: expect.stringMatching(/ledger, in place of ledger-bank-1[^]*cdk deploy/) };
    expect(await undo('--fenced')).toMatchObject(back);
    expect(await undo('--fenced')).toMatchObject(back);
    await expect(network.backUp('bank')).rejects.toMatchObject(refusal('SourceReplaced', 'ledger-bank-1, which'));
    // The same plan can be applied and undone again.
    await network.cli('restore', 'apply', 'plan.json', '--fenced');
    await network.editConfig('rds: ledger-bank-1', 'rds: ledger');
    network.deploy();
    await expect(network.backUp('bank')).rejects.toMatchObject(refusal('SourceReplaced', 'ledger, which'));
    expect(await undo('--fenced')).toMatchObject(back);
    await network.backUp('bank');
    expect(listSnapshotSources(network)).toEqual(['ledger', 'ledger']);
    expect(await network.cli('verify', '--all')).toMatchObject({ exit: 0 });
  });

  test('after a second RDS restore, a backup of the instance that the first restore created is refused', async () => {
    await using network = await startBank();
    await network.backUp('bank');
    await restore(network, 'first.json');
    await network.editConfig('rds: ledger', 'rds: ledger-bank-2');
    network.deploy();
    await restore(network, 'second.json', '--set', '1');
    await expect(network.backUp('bank')).rejects.toMatchObject(refusal('SourceReplaced', 'ledger-bank-2, which'));
    const undo = (file: string) => network.cli('restore', 'apply', file, '--undo', '--fenced');
    expect(await undo('first.json')).toMatchObject({ stderr: expect.stringContaining('Undo that plan first') });
    expect(await undo('second.json')).toMatchObject({ stdout: expect.stringContaining('ledger-bank-2, in place of') });
    await network.backUp('bank');
    network.rds.state.instances.delete('ledger');
    expect(await undo('first.json')).toMatchObject({ stderr: expect.stringContaining('RDS has no ledger to go back') });
  });

  test('a backup of an RDS instance that a later restore replaced is refused, even if its plan is applied again', async () => {
    await using network = await startBank();
    await network.backUp('bank');
    await restore(network, 'first.json');
    await restore(network, 'second.json', '--set', '1');
    await network.cli('restore', 'apply', 'first.json', '--fenced');
    await network.editConfig('rds: ledger', 'rds: ledger-bank-1');
    network.deploy();
    await expect(network.backUp('bank')).rejects.toMatchObject(refusal('SourceReplaced', 'ledger-bank-1, which'));
    await network.editConfig('ledger-bank-1', 'ledger-bank-2');
    network.deploy();
    expect(await network.backUp('bank')).toMatchObject({ set: 'bank/3' });
  });

  test('backups of a restored RDS instance with the old one’s name are refused until `--reuse-address` is given', async () => {
    await using network = await startBank();
    expect((await restore(network, 'plan.json')).stderr).toContain('restore resume --node bank --reuse-address');
    expect(await network.cli('restore', 'resume')).toMatchObject({ exit: 5 });
    await expect(network.backUp('bank')).rejects.toMatchObject(refusal('SourceReplaced'));
    expect(await network.cli('restore', 'resume', '--reuse-address')).toMatchObject({ exit: 0 });
    expect(await network.backUp('bank')).toMatchObject({ set: 'bank/2' });
  });

  test('a backup refuses an RDS instance replaced by a restore, even if the restore log lacks an entry', async () => {
    await using network = await startBank();
    await restore(network, 'plan.json');
    const log = join(network.folder, 'vault/restores/bank');
    for (const name of await readdir(log)) if (name.startsWith('00000002')) await rm(join(log, name));
    await expect(network.backUp('bank')).rejects.toMatchObject(refusal('SourceReplaced', 'instance:ledger-bank-1'));

    await network.editConfig('rds: ledger', 'rds: ledger-bank-1');
    network.deploy();
    await network.backUp('bank');
    await network.editConfig('rds: ledger-bank-1', 'rds: ledger');
    network.deploy();
    await network.backUp('bank');
    const readWarnings = async () => (await network.cli('status', '--json')).json()['warnings'];
    expect(await readWarnings()).toEqual([expect.stringContaining('ledger, which is replaced')]);
    expect(await network.cli('restore', 'resume', '--reuse-address')).toMatchObject({ exit: 0 });
    expect(await readWarnings()).toEqual([]);
  });

  test('`restore apply` skips and reports a storage setting that RDS rejects', async () => {
    await using network = await startBank({ StorageType: 'io2', Iops: 9000 });
    network.rds.onCall(({ params }) => ('Iops' in params ? { code: 'StorageTypeNotSupported' } : undefined));
    const named = /StorageTypeNotSupported.*by hand: storage type io2; 9000 IOPS/;
    expect((await restore(network, 'plan.json')).stdout).toMatch(named);
    expect((await network.cli('restore', 'apply', 'plan.json', '--fenced')).stdout).toMatch(named);
    const requests = network.listCalls('RestoreDBInstanceFromDBSnapshot');
    expect(requests.map((params) => params['StorageType'])).toEqual(['io2', undefined]);
  });

  test.each([
    [4000, 4000, []],
    [105, undefined, [expect.stringContaining('ledger-bank-1 --max-allocated-storage 110')]],
  ])('an RDS restore keeps a storage autoscaling limit of %i GiB if it is valid', async (limit, set, dropped) => {
    await using network = await startBank({ MaxAllocatedStorage: limit });
    await network.cli('restore', 'plan', '--set', 'latest', '--out', 'plan.json');
    const { json } = await network.cli('restore', 'apply', 'plan.json', '--fenced', '--json');
    expect(json()['dropped']).toEqual(dropped);
    expect(network.rds.state.instances.get('ledger-bank-1')?.shape.MaxAllocatedStorage).toBe(set);
  });
});

describe('during a restore of several nodes', () => {
  const OTHER = '  - { name: other, protocol: canton, components: { cantonbft: { rds: reports } } }\n';
  const unfinished = refusal('RestoreUnfinished');

  /** The participant's set is older than the sequencer's, which is lost. */
  async function planLoss(): Promise<DeployedNetwork> {
    const network = await deployToFakeRds(BANK + SYNC + OTHER);
    for (const id of ['ledger', 'events', 'reports']) network.rds.addInstance(id);
    await network.backUp('bank');
    await network.backUp('sync');
    const planned = await network.cli('restore', 'plan', '--lost', 'sync', '--to', '2100-01-01', '--out', 'lost');
    expect(planned).toMatchObject({ exit: 0 });
    return network;
  }
  const apply = (network: DeployedNetwork, node: string, ...more: readonly string[]) =>
    network.cli('restore', 'apply', `lost/${node}-1.json`, ...more);
  const check = (network: DeployedNetwork) => network.cli('restore', 'check', 'lost');

  test('nodes that are being restored are not backed up until `restore check` has passed', async () => {
    await using network = await planLoss();
    await apply(network, 'sync', '--fenced');
    await expect(network.backUp('bank')).rejects.toMatchObject({
      ...unfinished,
      remedy: expect.stringMatching(/restore check.*restore resume --node bank/),
    });
    expect(await network.backUp('other')).toMatchObject({ set: 'other/1' });
    const lines = (await network.cli('status')).stdout.split('\n');
    const paused = lines.filter((line) => line.includes('; backups are paused'));
    expect(paused.map((line) => line.split(' ')[0])).toEqual(['bank', 'sync']);
    expect((await network.cli('status', '--verbose')).stdout.match(/next run +backups are paused/g)).toHaveLength(2);
    await check(network);
    await expect(network.backUp('bank')).rejects.toMatchObject(unfinished);

    await apply(network, 'bank', '--fenced');
    await network.editConfig('rds: ledger', 'rds: ledger-bank-1');
    network.deploy();
    await expect(network.backUp('bank')).rejects.toMatchObject(unfinished);
    await check(network);
    // Applying it again only looks at what is in place.
    await apply(network, 'bank', '--fenced');
    expect(await network.backUp('bank')).toMatchObject({ set: 'bank/2' });
    await expect(network.backUp('sync')).rejects.toMatchObject(refusal('SourceReplaced'));
    expect(await network.cli('verify', '--all')).toMatchObject({ exit: 0 });
  });

  test('neither a dry run nor a refused restore blocks backups', async () => {
    await using network = await planLoss();
    await apply(network, 'sync', '--dry-run', '--fenced');
    expect(await apply(network, 'sync')).toMatchObject({ exit: 5 });
    expect(await network.backUp('bank')).toMatchObject({ set: 'bank/2' });
  });

  test('backups resume once every applied restore plan is undone', async () => {
    await using network = await planLoss();
    for (const node of ['sync', 'bank']) await apply(network, node, '--fenced');
    await apply(network, 'bank', '--fenced', '--undo');
    await expect(network.backUp('bank')).rejects.toMatchObject(unfinished);
    await apply(network, 'sync', '--fenced', '--undo');
    for (const node of ['bank', 'sync']) expect(await network.backUp(node)).toMatchObject({ set: `${node}/2` });
  });

  test('after an unfinished restore, `restore resume --node` allows backups again for that node only', async () => {
    await using network = await planLoss();
    await apply(network, 'sync', '--fenced');
    expect(await network.cli('restore', 'resume', '--node', 'bank')).toMatchObject({ exit: 0 });
    expect(await network.backUp('bank')).toMatchObject({ set: 'bank/2' });
    await expect(network.backUp('sync')).rejects.toMatchObject(unfinished);
  });

  test('restoring one node from a copy of its plan file warns that only its own backups will be refused', async () => {
    await using network = await planLoss();
    await copyFile(join(network.folder, 'lost/sync-1.json'), join(network.folder, 'alone.json'));
    const { stderr } = await network.cli('restore', 'apply', 'alone.json', '--fenced');
    expect(stderr).toContain('only the backups of sync are refused');
    await expect(network.backUp('sync')).rejects.toMatchObject(unfinished);
  });
});
