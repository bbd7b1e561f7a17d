import { readdir, rename, writeFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { join, relative } from 'node:path';
import { describe, expect, test } from '@jest/globals';
import { applyRestore, readPlanToApply } from '#features/restore/apply/apply.ts';
import { ApplyJson, toApplyJson } from '#features/restore/apply/json.ts';
import type { ApplyRequest } from '#features/restore/contracts/target.ts';
import { pickAccessBeyondPlan } from '#features/restore/shared/commands.ts';
import type { ProgressEvent, VaultContext } from '#features/shared/context.ts';
import { readRestoreLog } from '#vault/sets/backup-guard.ts';
import { openNetworkCli } from '../../support/chain/network-cli.ts';
import { buildToyChain } from '../../support/chain/toy-chain.ts';
import { installToyClient } from '../../support/chain/toy-client.ts';
import { buildBranch } from '../../support/chain/toy-network.ts';
import { createTestVaultContext, loadTestContext } from '../../support/context.ts';
import { assertMatchesSchema } from '../../support/json-result.ts';
import { deployToFakeRds } from '../../support/restore/deployed-rds.ts';

const planFile = 'plan.json';

async function apply(ctx: VaultContext, request: Omit<ApplyRequest, 'plan' | 'planFile'>) {
  const plan = await readPlanToApply(ctx, { ...request, planFile });
  const result = await applyRestore(ctx, { ...request, planFile, plan });
  assertMatchesSchema(ApplyJson, toApplyJson(result));
  return result;
}

describe('a plan for RDS', () => {
  async function planBank() {
    const network = await deployToFakeRds(
      '  - { name: bank, protocol: canton, components: { participant: { rds: ledger } } }\n',
    );
    network.rds.addInstance('ledger', {});
    await network.backUp('bank');
    expect(await network.cli('restore', 'plan', '--set', 'latest', '--out', planFile)).toMatchObject({ exit: 0 });
    return network;
  }

  test('an RDS restore plan is previewed, applied and undone, and recorded with who did it', async () => {
    await using network = await planBank();
    const events: ProgressEvent[] = [];
    const ctx = await loadTestContext({ cwd: network.folder, events });
    expect(await apply(ctx, { dryRun: true })).toMatchObject({
      kind: 'rds-previewed',
      status: 'previewed',
      copies: [{ identifier: 'ledger-bank-1', step: { next: 'restore' } }],
    });
    await expect(apply(ctx, {})).rejects.toMatchObject({ name: 'FenceMissing' });
    await expect(apply(ctx, { undo: true, dryRun: true })).rejects.toThrow('nothing to undo');
    expect([...network.rds.state.instances.keys()]).toEqual(['ledger']);

    const fenced = { by: 'on-call', because: 'the host is gone' };
    expect(await apply(ctx, { fenced })).toMatchObject({
      kind: 'rds-restored',
      // The config has no `positions`.
      status: 'unchecked',
      copies: [{ identifier: 'ledger-bank-1', old: 'ledger' }],
      deploy: 'same-region',
      isRecorded: true,
      undoCommand: 'ledgerhold restore apply plan.json --fenced --undo',
    });
    expect(events).toContainEqual({ type: 'progress', message: 'participant: ledger-bank-1 is available' });
    const preview = await network.cli('restore', 'apply', planFile, '--undo', '--dry-run');
    expect(preview).toMatchObject({
      exit: 0,
      stdout: expect.stringContaining('back to ledger, in place of ledger-bank-1'),
    });
    expect(await apply(ctx, { fenced, undo: true, dryRun: true })).toMatchObject({ kind: 'undo-previewed' });
    expect((await readRestoreLog(network.vault, 'bank')).map(({ act }) => act)).not.toContain('undone');
    expect(await apply(ctx, { fenced, undo: true })).toMatchObject({ kind: 'rds-undone', copies: [{ old: 'ledger' }] });

    const by = expect.stringMatching(/^on-call, as tester on .+: the host is gone$/);
    const log = await readRestoreLog(network.vault, 'bank');
    expect(log.filter(({ act }) => act !== 'moved')).toMatchObject([
      { act: 'restored', user: 'tester', by },
      { act: 'undone', user: 'tester', by },
    ]);
  });

  test('an RDS restore plan is applied from the vault that the user names, and recorded there', async () => {
    await using network = await planBank();
    const cwd = network.folder;
    await rename(join(cwd, 'vault'), join(cwd, 'moved'));
    const ctx = await loadTestContext({ cwd }, { vault: 'moved' });
    expect(await apply(ctx, { fenced: {} })).toMatchObject({ kind: 'rds-restored' });
    expect((await readRestoreLog(await ctx.openVault(), 'bank')).map(({ act }) => act)).toContain('restored');
  });

  test('`restore apply` refuses options such as --node or --to if they contradict the RDS restore plan', async () => {
    await using network = await planBank();
    const command = ['restore', 'apply', planFile, '--fenced'];
    for (const option of ['--only', '--set', '--node', '--to']) {
      const refused = { exit: 2, stderr: expect.stringContaining(`${option} `) };
      expect(await network.cli(...command, option, '7')).toMatchObject(refused);
    }
    expect([...network.rds.state.instances.keys()]).toEqual(['ledger']);
    const harmless = ['--node', 'bank', '--set', '1', '--binary', 'geth', '--dry-run'];
    const warned = { exit: 0, stderr: expect.stringContaining('--binary has no effect') };
    expect(await network.cli(...command, ...harmless)).toMatchObject(warned);
    for (const other of [['resume'], ['remove', 'old']])
      expect((await network.cli('restore', ...other, '--vault', 'copy')).stderr).toContain('--vault has no effect');
  });

  test('an RDS restore is refused without the config or the required approvals', async () => {
    await using network = await planBank();
    const cwd = network.folder;
    await expect(apply(createTestVaultContext({ cwd }, { vault: 'vault' }), { fenced: {} })).rejects.toMatchObject({
      name: 'ConfigMissing',
    });
    await network.editConfig('nodes:', 'restore: { people: 2 }\nnodes:');
    const events: ProgressEvent[] = [];
    const ctx = await loadTestContext({ cwd, events });
    await expect(apply(ctx, { fenced: {} })).rejects.toMatchObject({ name: 'ApprovalMissing' });
    expect(await apply(ctx, { dryRun: true })).toMatchObject({ status: 'previewed' });
    expect(events).toEqual([{ type: 'warning', message: expect.stringContaining('needs 2 people') }]);
    expect([...network.rds.state.instances.keys()]).toEqual(['ledger']);
  });
});

test('a dry run of a chain restore does not create the data directory', async () => {
  await using network = await openNetworkCli();
  const { cwd } = network;
  const blocks = await buildToyChain([{}, ...buildBranch(5, 1)]);
  await network.start([blocks, blocks]);
  await network.run(1, 'backup');
  await network.run(2, 'restore', 'plan', '--out', planFile);
  await writeFile(join(cwd, 'genesis.json'), '{"config":{}}');
  const chain = { datadir: 'node', genesis: 'genesis.json', binary: (await installToyClient(cwd)).binary };
  const ctx = await loadTestContext({ cwd });
  await expect(apply(ctx, {})).rejects.toThrow('needs a folder');
  await expect(apply(ctx, { chain, undo: true, dryRun: true })).rejects.toThrow('nothing to undo');
  expect(await apply(ctx, { chain, dryRun: true })).toMatchObject({
    kind: 'chain-previewed',
    datadir: join(cwd, 'node'),
    survivors: [{ state: 'same' }, { state: 'same' }],
  });
  expect(await readdir(cwd)).not.toContain('node');
  const binary = `~/${relative(homedir(), chain.binary)}`;
  const options = ['--to', 'node', '--genesis', 'genesis.json', `--binary=${binary}`, '--dry-run'];
  expect(await network.run(2, 'restore', 'apply', planFile, ...options)).toMatchObject({ exit: 0 });

  await rename(join(cwd, 'vault'), join(cwd, 'moved'));
  const moved = await loadTestContext({ cwd }, { vault: 'moved' });
  expect(await apply(moved, { chain, dryRun: true })).toMatchObject({ kind: 'chain-previewed' });
});

test('suggested restore commands include --vault only if the plan file does not say how to reach the vault', () => {
  const vault = 's3://backups/acme?endpoint=http://127.0.0.1:7070';
  expect(pickAccessBeyondPlan({ vault })).toEqual({ vault });
  expect(pickAccessBeyondPlan({ vault: 's3://backups/acme', publicKey: ['key.pem'] })).toEqual({
    publicKey: ['key.pem'],
  });
});
