import { existsSync } from 'node:fs';
import { readFile, rm, writeFile } from 'node:fs/promises';
import { describe, expect, test } from '@jest/globals';
import { createAdviceRenderer } from '#cli/render/advice.ts';
import { formatPruneResult } from '#cli/render/sets/prune.ts';
import { getReadAt } from '#core/evidence/queries.ts';
import { holdBackup } from '#features/prune/hold.ts';
import { PruneJson, pruneBackups, toPruneJson } from '#features/prune/prune.ts';
import { expireBackupsInSecondVault } from '#features/prune/retention.ts';
import { serveOnce } from '#features/serve/serve.ts';
import { chooseStoredConfig, findVault } from '#features/setup/recover-config.ts';
import { createVaultContext } from '#features/shared/context.ts';
import { tryRecordResults } from '#features/shared/evidence/evidence.ts';
import { toSetListJson } from '#features/status/sets/json.ts';
import { listVaultSets } from '#features/status/sets/list.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { forwardVault } from '#vault/access/forward.ts';
import { copyMissingVaultObjects } from '#vault/copies/copy-vault.ts';
import { acceptGap } from '#vault/logs/gaps.ts';
import { readEvidenceWithKeys } from '#vault/records/evidence.ts';
import { placeRetentionHold } from '#vault/sets/holds.ts';
import { verifyVault } from '#vault/verify/verify.ts';
import { assertMatchesSchema } from '../../support/json-result.ts';
import { generateKeys, toyProtocol } from '../../support/sets/toy-sets.ts';
import { CHAIN_NODE_CONFIG, SET_NODE, useStatusFolder } from '../../support/status-folder.ts';

const folder = useStatusFolder();
const listKeys = (prefix = '') => Array.fromAsync(folder.openVault().list(prefix), ({ key }) => key);

const SECOND_VAULT = 'secondVault: { folder: ./second }';
const getDump = (slot: string, vault = 'vault') => folder.resolve(`${vault}/sets/toy-1/runs/${slot}/1/app.bin`);
const flipBytes = async (file: string) => writeFile(file, (await readFile(file)).reverse());

async function loadWithThreeBackups(nodes = [SET_NODE], more = 'retention: { keepLast: 1 }') {
  for (const slot of ['first', 'second', '2026-11-01T00:00:00Z']) await folder.sealSet(slot);
  return folder.load(nodes, { more });
}

test('a dry run of prune changes nothing, and lists what the real run then removes', async () => {
  const ctx = await loadWithThreeBackups([SET_NODE, CHAIN_NODE_CONFIG]);
  const before = await listKeys();
  const dry = await pruneBackups(ctx, { dryRun: true });
  expect(await listKeys()).toEqual(before);
  expect(formatPruneResult(dry, false, createAdviceRenderer()).join('\n')).toMatch(
    /would remove 2 backups[^]*toy-1\/3 +kept: one of the last 1/,
  );
  const real = await pruneBackups(ctx, {});
  expect(real.nodes).toMatchObject([{ expired: ['toy-1/1', 'toy-1/2'] }, { node: 'consortium', skipped: 'chain' }]);
  expect(real.nodes).toMatchObject([...dry.nodes]);
  expect(formatPruneResult(real, false, createAdviceRenderer())).toEqual([
    expect.stringMatching(/^Removed 2 backups \(.*\), and kept 1\.$/),
    'consortium: kept in full: a restore needs every block',
  ]);
  assertMatchesSchema(PruneJson, toPruneJson(real));
  expect(formatPruneResult(await pruneBackups(ctx, { node: 'consortium' }), false, createAdviceRenderer())[0]).toBe(
    'Removed no backup.',
  );
  expect((await pruneBackups(ctx, { node: 'toy-1' })).nodes).toMatchObject([
    { expired: [], kept: [{ id: 'toy-1/3' }] },
  ]);
});

test('prune and serve --once report an error if a backup is missing a file', async () => {
  const ctx = await loadWithThreeBackups();
  const artifact = (await listKeys('sets/toy-1/runs/2026')).find((key) => !key.includes('/receipts/'));
  await rm(folder.resolve(`vault/${artifact}`));
  const error = { name: 'BackupDamaged', kind: 'violation' };
  expect((await pruneBackups(ctx, {})).nodes).toMatchObject([{ expired: ['toy-1/1'], error }]);
  expect((await serveOnce(ctx)).failures).toContainEqual({
    step: 'retention',
    subject: 'toy-1',
    error: expect.objectContaining(error),
  });
});

describe('a gap in the manifests', () => {
  const removeKeys = async (pattern: RegExp) => {
    for (const key of await listKeys()) if (pattern.test(key)) await rm(folder.resolve(`vault/${key}`));
  };
  const verify = (publicKeys: readonly string[], vault = folder.openVault()) =>
    verifyVault({ vault, publicKeys, lookupProtocol: () => toyProtocol, depth: 'bytes', alwaysProved: 1 });

  test('stops retention until it is accepted by name, and then stays visible, also in a second vault', async () => {
    const ctx = await loadWithThreeBackups();
    const publicKeys = [folder.keys.publicKey];
    await removeKeys(/manifests\/00000001|^format|^keys/);
    const [refused] = (await pruneBackups(ctx, { damaged: true })).nodes;
    expect(refused?.error?.remedy).toContain('`ledgerhold prune --accept-gap toy-1/1`');
    await expect(pruneBackups(ctx, { acceptGap: ['toy-1/1-2'] })).rejects.toThrow('no gap toy-1/1-2');
    await expect(pruneBackups(ctx, { acceptGap: ['toy-1/1'], dryRun: true })).rejects.toThrow('--dry-run');
    expect((await pruneBackups(ctx, { acceptGap: ['toy-1/1'] })).nodes).toMatchObject([{ expired: ['toy-1/2'] }]);
    const second = createFolderVault(folder.resolve('second'));
    await copyMissingVaultObjects(folder.openVault(), second);
    for (const report of [await verify(publicKeys), await verify(publicKeys, second)]) {
      expect(report).toMatchObject({ status: 'proven', findings: [{ code: 'GAP_ACCEPTED' }], reached: { logs: [] } });
      expect(report.sets.map(({ set }) => set)).toEqual(['toy-1/2', 'toy-1/3']);
    }
  });

  test('is not accepted once it has grown, or without a trusted signature', async () => {
    const ctx = await loadWithThreeBackups([SET_NODE], '');
    await removeKeys(/manifests\/00000001/);
    await pruneBackups(ctx, { acceptGap: ['toy-1/1'] });
    await removeKeys(/manifests\/00000002/);
    const gap = { node: 'toy-1', from: 1, to: 2 };
    await acceptGap({ ...ctx, vault: folder.openVault(), signer: generateKeys().signer }, gap, ctx.config.network, 'x');
    expect((await verify([folder.keys.publicKey])).status).toBe('violated');
    expect((await pruneBackups(ctx, {})).nodes[0]?.error?.remedy).toContain('--accept-gap toy-1/1-2`');
  });

  test('does not hide the vault from `init --vault` if its oldest files are gone too', async () => {
    const ctx = await loadWithThreeBackups();
    await removeKeys(/manifests\/00000001|^format|^keys/);
    const { vault, network } = await findVault({ folder: folder.resolve('vault') });
    expect(network).toBe(ctx.config.network);
    expect(await chooseStoredConfig(ctx, vault, [folder.keys.publicKey], undefined)).toBeUndefined();
  });
});

test('prune deletes a damaged backup only on request, and only if a newer one is intact', async () => {
  const ctx = await loadWithThreeBackups();
  for (const key of await listKeys('sets/toy-1/runs/'))
    if (/(first|2026.*)\/1\/app\.bin$/.test(key)) await rm(folder.resolve(`vault/${key}`));
  expect((await pruneBackups(ctx, {})).nodes).toMatchObject([{ expired: [] }]);
  const [pruned] = (await pruneBackups(ctx, { damaged: true })).nodes;
  expect(pruned?.expired).toEqual(['toy-1/1']);
  expect(pruned?.error?.message).toMatch(/^toy-1\/3: [^;]*$/);
});

test('prune refuses a vault that does not exist', async () => {
  await expect(pruneBackups(await folder.load([SET_NODE]), {})).rejects.toThrow('has no backups');
});

test('prune leaves another network’s vault alone', async () => {
  const ctx = await loadWithThreeBackups();
  const before = await listKeys();
  const foreign = { ...ctx, config: { ...ctx.config, network: 'other' as typeof ctx.config.network } };
  await expect(pruneBackups(foreign, {})).rejects.toThrow('belongs to network toy-net');
  expect((await serveOnce(foreign)).errors).toContainEqual(expect.objectContaining({ name: 'ForeignVault' }));
  expect(await listKeys()).toEqual(before);
});

test('prune keeps the newest verified backup even if it is past retention', async () => {
  const ctx = await loadWithThreeBackups();
  const results = [
    { kind: 'read', seq: 1, files: [] },
    { kind: 'damaged', seq: 3, file: 'app.bin', text: 'changed' },
  ] as const;
  await tryRecordResults(ctx, 'verify', new Map([['toy-1', results]]));
  const [pruned] = (await pruneBackups(ctx, {})).nodes;
  expect(pruned?.kept.map(({ reasons }) => reasons[0])).toEqual([
    'the newest backup that was read',
    'one of the last 1',
    expect.stringMatching(/^damaged: app.bin/),
  ]);
});

test('prune deletes a damaged backup on request, but keeps one that has no intact newer backup', async () => {
  const ctx = await loadWithThreeBackups([SET_NODE], '');
  for (const slot of ['first', '2026-11-01T00:00:00Z']) await flipBytes(getDump(slot));
  const [pruned] = (await pruneBackups(ctx, { damaged: true })).nodes;
  expect(pruned).toMatchObject({ expired: ['toy-1/1'], kept: [{}, { reasons: ['no newer backup is whole'] }] });
});

test('prune repairs a damaged backup from the off-site vault, or deletes it if both copies are damaged', async () => {
  const ctx = await loadWithThreeBackups([SET_NODE], SECOND_VAULT);
  await serveOnce(ctx);
  for (const file of [getDump('first'), getDump('second'), getDump('second', 'second')]) await flipBytes(file);
  const [planned] = (await pruneBackups(ctx, { damaged: true, dryRun: true })).nodes;
  expect(planned?.kept[0]).toEqual({ id: 'toy-1/1', reasons: ['the other vault has the damaged files whole'] });
  const [pruned] = (await pruneBackups(ctx, { damaged: true })).nodes;
  expect([pruned?.expired, pruned?.error]).toEqual([['toy-1/2'], undefined]);
  expect(await readFile(getDump('first'))).toEqual(await readFile(getDump('first', 'second')));
});

test('giving up a held backup that both vaults have lost ends every alarm and failure of serve', async () => {
  const ctx = await loadWithThreeBackups([SET_NODE], SECOND_VAULT);

  const listProblems = async () => {
    const { errors, assessment } = await serveOnce(ctx);
    return [
      ...errors.map((error) => (error as Error).name),
      ...assessment.findings.flatMap(({ alarm }) => alarm ?? []),
    ];
  };
  await serveOnce(ctx);
  await holdBackup(ctx, { backup: 'toy-1/1', reason: 'audit' });
  for (const vault of ['vault', 'second']) await rm(getDump('first', vault));
  expect(await listProblems()).toEqual(expect.arrayContaining(['CopyRefused', 'BackupDamaged', 'SET_DAMAGED']));
  expect((await pruneBackups(ctx, { damaged: true })).nodes).toMatchObject([{ expired: [] }]);
  // These come from the toy protocol, which `serve` does not know.
  expect(await listProblems()).toEqual(['RPO_EXCEEDED', 'SET_UNPROVEN']);
});

test('a list of the second vault shows the damage that was found there, and not that of the first', async () => {
  await serveOnce(await loadWithThreeBackups([SET_NODE], SECOND_VAULT));
  const more = 'secondVault: { folder: ./second, retention: { keepLast: 3 } }\nretention: { keepLast: 2 }';
  const ctx = await folder.load([SET_NODE], { more });
  await serveOnce(ctx);
  const toDamage = (vault: 'first' | 'second', seq: number, slot: string) =>
    ({ kind: 'damaged', vault, seq, file: `sets/toy-1/runs/${slot}/1/app.bin`, text: 'changed' }) as const;
  const results = [
    toDamage('second', 1, 'first'),
    toDamage('second', 2, 'second'),
    toDamage('first', 3, '2026-11-01T00:00:00Z'),
  ];
  await tryRecordResults(ctx, 'verify', new Map([['toy-1', results]]));
  const named = createVaultContext(ctx, { vault: folder.resolve('second') }, ctx.findConfig);
  const { sets } = toSetListJson(await listVaultSets(named));
  expect(sets.map((set) => 'isDamaged' in set)).toEqual([true, true, false]);
});

test('the off-site vault has its own retention, and the backups that it keeps can be restored', async () => {
  await serveOnce(await loadWithThreeBackups([SET_NODE], `${SECOND_VAULT}\nretention: { keepLast: 3 }`));
  const more = 'secondVault: { folder: ./second, retention: { keepLast: 2 } }\nretention: { keepLast: 1 }';
  const ctx = await folder.load([SET_NODE], { more });
  await serveOnce(ctx);
  const { sets } = await listVaultSets({ ...ctx, openVault: async () => createFolderVault(folder.resolve('second')) });
  expect(sets.map((set) => 'isStillStored' in set)).toEqual([false, true, false]);
  const listExpired = async (name: string) => {
    const vault = createFolderVault(folder.resolve(name));
    const options = { vault, publicKeys: [folder.keys.publicKey], lookupProtocol: () => toyProtocol };
    const { sets: verified } = await verifyVault({ ...options, depth: 'bytes', revivesExpired: true });
    return verified.map(({ expired }) => expired);
  };
  expect(await listExpired('vault')).toEqual([true, true, false]);
  expect(await listExpired('second')).toEqual([true, false, false]);
});

test('a backup that gets a hold while the off-site vault is pruned is neither deleted nor recorded as deleted', async () => {
  await serveOnce(await loadWithThreeBackups([SET_NODE], `${SECOND_VAULT}\nretention: { keepLast: 3 }`));
  await pruneBackups(await folder.load([SET_NODE], { more: 'retention: { keepLast: 1 }' }), {});
  const ctx = await folder.load([SET_NODE], { more: `${SECOND_VAULT}\nretention: { keepLast: 1 }` });
  const vault = folder.openVault();
  const second = createFolderVault(folder.resolve('second'));
  const { clock, signal } = ctx;
  const reads = [1, 2, 3].map((seq) => ({ kind: 'read', vault: 'second', seq, files: [] }) as const);
  await tryRecordResults(ctx, 'serve', new Map([['toy-1', reads]]));
  await copyMissingVaultObjects(vault, second);
  const hold = { node: 'toy-1', seq: 2, by: 'a restore', until: new Date(clock.now().getTime() + 3_600_000) };
  const list: typeof second.list = async function* (...args) {
    if (!existsSync(getDump('first', 'second'))) await placeRetentionHold(hold, { vault: second, clock });
    yield* second.list(...args);
  };
  await expireBackupsInSecondVault(
    { ...ctx, vault },
    { ...forwardVault(second), list },
    { folder: './second' },
    signal,
    {},
  );
  const evidence = await readEvidenceWithKeys(vault, [folder.keys.publicKey], 'toy-1', clock.now());
  expect(['first', 'second'].map((slot) => existsSync(getDump(slot, 'second')))).toEqual([false, true]);
  expect([1, 2].map((seq) => getReadAt(evidence, { seq }, 'second') !== undefined)).toEqual([false, true]);
});

test('`prune --node` on a node that was removed from the config keeps only its newest backup', async () => {
  const ctx = await loadWithThreeBackups([SET_NODE.replace('toy-1', 'renamed')]);
  expect((await pruneBackups(ctx, { node: 'toy-1' })).nodes).toMatchObject([{ expired: ['toy-1/1', 'toy-1/2'] }]);
  await expect(pruneBackups(ctx, { node: 'typo' })).rejects.toThrow('the config has no node typo');
});
