import { existsSync, globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeEach, expect, test } from '@jest/globals';
import type { ChainRestorePlan } from '#core/restore/chain-plan.ts';
import type { ChainRequest } from '#features/restore/contracts/target.ts';
import type { BlockImport } from '#ledgers/ethereum/restore/client.ts';
import { ClientFailed } from '#ledgers/ethereum/restore/errors.ts';
import { createLastBlockTracker } from '#protocols/ethereum/blocks/last-block.ts';
import { replaceExports } from '#test/support/restore/replace-exports.ts';
import { getChainFileKey } from '#vault/layout/layout.ts';

// The import, its data directory and the backup are real. The client and the other nodes answer from `seen`.
const WELL = {
  /** What the client says of its head, in place of the truth. */
  head: {},
  hasState: true,
  isLocked: false,
  hasPayloads: true,
  lackOfRoom: undefined as string | undefined,
  survivors: [] as object[],
  conflicts: [] as object[],
};
let seen = WELL;

const cwd = mkdtempSync(join(tmpdir(), 'ledgerhold-chain-apply-'));
const datadir = join(cwd, 'data');
const database = join(datadir, 'geth/chaindata/head');
afterAll(() => rmSync(cwd, { recursive: true }));

function writeDatabase(head: object = {}): void {
  mkdirSync(dirname(database), { recursive: true });
  writeFileSync(database, JSON.stringify(head));
}
const readDatabase = () => (existsSync(database) ? JSON.parse(readFileSync(database, 'utf8')) : undefined);

async function callClient(method: string): Promise<object> {
  if (seen.isLocked) throw new ClientFailed('the client has ended', 'datadir already used by another process');
  if (method === 'eth_getBalance' && !seen.hasState) return { error: { message: 'missing trie node' } };
  return { result: method === 'eth_getBlockByNumber' ? { ...readDatabase(), ...seen.head } : 'toy' };
}

const replace = (file: string, fakes: object) => replaceExports(`ledgers/ethereum/restore/${file}`, fakes);
await replaceExports('features/shared/vaults', { openPlanVault: async () => vault });
await replace('client', {
  initChain: async () => writeDatabase({ number: 0 }),
  importFile: async (_chain: unknown, { file }: BlockImport) => {
    const last = createLastBlockTracker();
    last.push(readFileSync(file));
    writeDatabase({ ...plan.head, stateRoot: last.getStateRoot() });
  },
});
await replace('compatible-client', { requireCompatibleClientBinary: async () => ({ binary: 'geth' }) });
await replace('running-client', {
  withRunningClient: (_chain: unknown, _mode: unknown, use: (call: unknown) => unknown) => use(callClient),
});
await replace('check-payloads', { isTesseraMissingAllPayloads: async () => !seen.hasPayloads });
await replace('room', { explainLackOfRoom: async () => seen.lackOfRoom });
await replace('survey', { compareLiveNodesWithBackup: async () => seen });
const { chainTarget } = await import('#ledgers/ethereum/restore/target.ts');
const { updateMark, WORK_FOLDER } = await import('#ledgers/ethereum/restore/datadir.ts');
const { withDatadirLock } = await import('#ledgers/ethereum/restore/datadir-lock.ts');
const { openBlockFile } = await import('#ledgers/ethereum/restore/block-file.ts');
const { notePrivateTransactions } = await import('#ledgers/ethereum/restore/private-state.ts');
const { readValidHistory } = await import('#ledgers/ethereum/restore/valid-history.ts');
const { CHAIN_NODE, createHistoryFixture } = await import('#test/support/chain/toy-history.ts');
const { createTestVaultContext } = await import('#test/support/context.ts');
const { generateKeys } = await import('#test/support/sets/toy-sets.ts');

const backup = await createHistoryFixture(4, { blocksPerFile: 2, compression: 'gzip' });
await backup.run('first');
const { vault } = backup;
const objects = new Map(vault.objects);
const { head, records } = await readValidHistory(CHAIN_NODE, { vault, publicKeys: [backup.keys.publicKey] });
const files = records.map(({ file }) => ({ key: getChainFileKey(CHAIN_NODE, file.name), file }));
const FIRST_FILE = files[0]?.key ?? '';
const genesis = join(cwd, 'genesis.json');
writeFileSync(genesis, '{"config":{}}');

let plan: ChainRestorePlan;
let publicKeys: string[];
let childEnv: NodeJS.ProcessEnv;
beforeEach(() => {
  [seen, publicKeys, childEnv] = [WELL, [backup.keys.publicKey], {}];
  const empty = { accepted: [], args: [], hazards: [] };
  plan = {
    ...head.value,
    ...empty,
    client: 'geth',
    manifest: head.sha256,
    head: records.at(-1)?.end,
    files,
    genesis,
  } as never;
  vault.objects.clear();
  for (const [key, bytes] of objects) vault.objects.set(key, bytes);
  rmSync(datadir, { recursive: true, force: true });
});

/** Resolves to the status, or to the error's name and message. */
function apply(chain: ChainRequest = {}): Promise<string> {
  const base = createTestVaultContext({ cwd, env: {}, clock: backup.ports.clock }, { vault: 'vault' });
  const ctx = { ...base, childEnv, readTrustedKeys: async () => publicKeys };
  const request = { plan, planFile: 'plan.json', chain: { datadir, ...chain } };
  return chainTarget.apply({ ctx, plan, request }).then(({ status }) => status, String);
}

type Case = [event: string, error: string, happen: () => unknown];
const see = (change: Partial<typeof WELL>) => () => (seen = { ...WELL, ...change });
const editPlan = (change: object) => () => Object.assign(plan, change);
const toNode = (state: string) => [{ name: 'bank-a', kind: 'node', state, head: 99, text: 'bank-a' }];
const flipByte = (at: number) => () =>
  vault.objects.set(
    FIRST_FILE,
    Uint8Array.from(objects.get(FIRST_FILE) ?? [], (byte, index) => (index === at ? byte ^ 1 : byte)),
  );

test.each<Case>([
  ['the directory has somebody’s database', 'DatadirNotEmpty', () => writeDatabase()],
  ['the directory is a file', 'DatadirNotEmpty', () => writeFileSync(datadir, '')],
  ['the disk is too small', 'NoRoomForChain', see({ lackOfRoom: 'it is full' })],
  ['the plan names another manifest', 'PlanOutdated', editPlan({ manifest: '0' })],
  ['a file of blocks is gone', 'HistoryDamaged', () => vault.objects.delete(FIRST_FILE)],
  ['the backup is gone', 'NoSuchSet', editPlan({ node: 'other' })],
  ['an unknown key has signed the backup', 'SignerUnknown', () => (publicKeys = [generateKeys().publicKey])],
  ['no key can verify the backup', 'SetNotProven', () => (publicKeys = [])],
  [
    'a node is on another branch',
    'RestoreConflict',
    see({ conflicts: [{ hazard: 'other-branch', why: '', remedy: '' }] }),
  ],
  [
    'a node that was on another branch is silent now',
    'RestoreConflict',
    editPlan({ survivors: toNode('other-branch') }),
  ],
  [
    'the plan has found other rules',
    'RestoreConflict',
    editPlan({ conflicts: [{ hazard: 'other-rules', why: '', remedy: '' }] }),
  ],
  ['a survivor’s blocks could not be saved', 'are not at hand', see({ survivors: toNode('ahead') })],
  [
    'only the vault has newer blocks than the plan',
    'no node that answers has these blocks',
    () => [editPlan({ files: files.slice(0, 1), head: records[0]?.end })(), see({ survivors: toNode('same') })()],
  ],
  [
    'the chain has a Tessera, and the client none',
    'PrivateStateMissing',
    () => vault.putOnce(`sets/${CHAIN_NODE}-tessera/file`, new Uint8Array(1)).then(editPlan({ client: 'quorum' })),
  ],
])('no database is made if %s', async (_, error, happen) => {
  await happen();
  expect(await apply({ takesSurvivors: true })).toContain(error);
  expect(readDatabase()?.number).toBeUndefined();
});

test('the checks refuse a directory whose parent is missing, before any node is stopped', async () => {
  expect(await apply({ datadir: join(cwd, 'unmounted/data'), checksOnly: true })).toContain('DatadirUnusable');
});

test('no database is made without a folder, by the checks alone, or beside another restore', async () => {
  expect(await apply({ datadir: undefined })).toContain('needs a folder');
  expect(await apply({ checksOnly: true })).toBe('previewed');
  expect(await withDatadirLock(join(datadir, WORK_FOLDER), apply)).toContain('DatadirBusy');
  expect(readDatabase()).toBeUndefined();
});

test.each<Case>([
  ['a file’s header has changed', 'its SHA-256 is different', flipByte(4)],
  ['a file’s blocks have changed', 'is damaged', flipByte(60)],
  ['the client has another block', 'the hash of its head', see({ head: { hash: '0x0' } })],
  ['the client has another state', 'the state root of its head', see({ head: { stateRoot: '0x0' } })],
  ['the client has no state', 'but not its state', see({ hasState: false })],
])('the chain does not count as restored if %s', async (_, error, happen) => {
  happen();
  expect(await apply()).toContain(error);
});

const PRIVATE = { privateTransactions: { firstBlock: 1, hashes: ['0x1'] } };
const withTessera = (mark: object) => () => {
  childEnv = { PRIVATE_CONFIG: 'tm.ipc' };
  seen = { ...WELL, hasPayloads: false };
  return updateMark(datadir, mark);
};

test.each<Case>([
  ['has later blocks', 'after block', see({ head: { number: 99 } })],
  ['is on another branch', 'is on another branch', see({ head: { hash: '0x0' } })],
  ['has another format', 'has a database of', () => updateMark(datadir, { database: 'besu' })],
  [
    'was used by a node since an earlier restore',
    'was used by a node',
    () => updateMark(datadir, { plan: 'earlier' }).then(() => utimesSync(database, 0, Date.now() / 1000 + 60)),
  ],
  [
    'is open in a node, before any block was confirmed',
    'already used',
    () => updateMark(datadir, { plan: undefined, reached: undefined }).then(see({ isLocked: true })),
  ],
  ['needs a Tessera', 'block 1 has a private transaction', () => updateMark(datadir, PRIVATE)],
  ['was made without its Tessera', 'without their private state', withTessera({ lacksPrivateState: true })],
  ['has only payloads that its Tessera lacks', 'has the payload of none', withTessera(PRIVATE)],
])('a second restore refuses, and keeps a database that %s', async (_, error, happen) => {
  plan.client = 'quorum';
  expect(await apply()).toBe('restored');
  await happen();
  expect(await apply()).toContain(error);
  expect(readDatabase()).toMatchObject({ hash: plan.head.hash });
  expect(globSync('replaced-*', { cwd: datadir })).toEqual([]);
});

test.each([false, true])(
  'a database and a key that appear in an unfinished restore are kept (marked: %s)',
  async (isMarked) => {
    mkdirSync(join(datadir, WORK_FOLDER), { recursive: true });
    if (isMarked) await updateMark(datadir, { database: 'geth' });
    writeDatabase({ number: 99 });
    writeFileSync(join(datadir, 'geth/nodekey'), 'own');
    expect(await apply()).toBe('restored');
    expect(globSync('replaced-*/geth/chaindata/head', { cwd: datadir })).toHaveLength(1);
    expect(readFileSync(join(datadir, 'geth/nodekey'), 'utf8')).toBe('own');
  },
);

test('a private transaction is not imported without a Tessera', async () => {
  const job = { client: 'quorum', places: { datadir, args: [] }, environment: {} };
  await expect(notePrivateTransactions(job as never, { getFirstBlock: () => 3 } as never)).rejects.toThrow(
    'block 3 has a private',
  );
});

test.each([
  ['leaves a gap after the backup', [3], 'but the backup ends at 1'],
  ['lacks a block', [1, 3], 'block'],
])('a survivor’s file that %s is refused', async (_, numbers, text) => {
  const file = join(cwd, 'survivor.rlp');
  writeFileSync(file, Buffer.concat(backup.node.chain.blocks.filter((_block, number) => numbers.includes(number))));
  await expect(openBlockFile(file, { readHead: async () => 1, readHash: async () => undefined })).rejects.toThrow(text);
});
