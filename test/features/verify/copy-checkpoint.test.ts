import { chmod, mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { RLP } from '@ethereumjs/rlp';
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { RECHECK_DAYS } from '#core/members/copy-checkpoint.ts';
import { DAY_MS } from '#core/time/day.ts';
import { toVerifyJson, VerifyJson } from '#features/verify/backups-json.ts';
import { type VerifyRequest, verifyBackups } from '#features/verify/verify-backups.ts';
import { toHex } from '#protocols/ethereum/blocks/keccak.ts';
import { buildSealedChain, createMembers, type SealedBlock } from '../../support/chain/sealed-chain.ts';
import { createHistoryFixture } from '../../support/chain/toy-history.ts';
import { buildBranch, extendChain } from '../../support/chain/toy-network.ts';
import { createTestVaultContext } from '../../support/context.ts';
import { assertMatchesSchema } from '../../support/json-result.ts';
import { generateKeys } from '../../support/sets/toy-sets.ts';

let cwd: string;
let checkpoint: string;
beforeEach(async () => {
  cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-checkpoint-'));
  checkpoint = join(cwd, 'checkpoint.json');
});
afterEach(() => rm(cwd, { recursive: true }));

const isChainFile = (key: string): boolean => key.endsWith('.rlp.zst');

/** A chain with a file of four blocks for each backup. */
async function createCopy(backups: number) {
  const { vault, node, keys, run } = await createHistoryFixture(0, { compression: 'zstd' });
  const read = jest.spyOn(vault, 'read');
  const member = { publicKey: keys.publicKey, now: Date.parse('2026-11-01T01:00:00Z') };
  let runs = 0;

  const backUp = () => run(`run-${String(++runs).padStart(2, '0')}`);
  const grow = async (keep = node.chain.blocks.length, count = 4) => {
    node.chain = await extendChain(node.chain, keep, buildBranch(count, runs + 1));
    await backUp();
  };
  for (let n = 0; n < backups; n += 1) await grow();

  const verify = async (request: Partial<VerifyRequest> = {}) => {
    const base = createTestVaultContext({ cwd }, { vault: 'copy', publicKey: [member.publicKey] });
    const ctx = { ...base, openVault: async () => vault, clock: { now: () => new Date(member.now) } };
    read.mockClear();
    const json = toVerifyJson(await verifyBackups(ctx, { sets: 'all', mode: 'bytes', checkpoint, ...request }));
    assertMatchesSchema(VerifyJson, json);

    const reads = read.mock.calls.map(([key]) => key).filter((key) => key.startsWith('chain/'));
    const codes = [json, ...json.chains].flatMap(({ findings }) => findings.map(({ code }) => code));
    return { ...json, codes, reads, filesRead: reads.filter(isChainFile).sort() };
  };
  const findKey = (pattern: RegExp): string => [...vault.objects.keys()].find((key) => pattern.test(key)) ?? '';
  const flipBit = (key: string) => {
    const bytes = vault.objects.get(key) ?? new Uint8Array();
    vault.objects.set(
      key,
      bytes.map((byte, at) => (at === 20 ? byte ^ 1 : byte)),
    );
  };
  const listFiles = (): string[] => [...vault.objects.keys()].filter(isChainFile).sort();

  return { vault, node, member, backUp, grow, verify, findKey, flipBit, listFiles };
}

test('the first check reads each file once, and later ones read what is new and a share of the old', async () => {
  const copy = await createCopy(12);
  const first = await copy.verify();
  expect(first).toMatchObject({ status: 'proven', checkpoint: null, filesRead: copy.listFiles() });

  for (const day of [0, 1, 2]) {
    await copy.grow();
    const daily = await copy.verify();

    expect(daily).toMatchObject({ status: 'proven', codes: [], chains: [{ files: 13 + day, filesSkipped: 11 + day }] });
    expect(daily.filesRead).toEqual([copy.listFiles()[day], copy.listFiles().at(-1)]);
    expect(daily.reads.length).toBeLessThanOrEqual(14);
  }

  expect((await copy.verify({ checkpoint: false })).filesRead).toEqual(copy.listFiles());
});

test.each([/run-02.*zst$/, /records\/run-02/, /00000002-.*sig$/])(
  'rot in %s is found within a month, and reported until it is repaired',
  async (pattern) => {
    const copy = await createCopy(3);
    let result = await copy.verify();
    copy.flipBit(copy.findKey(pattern));

    for (let day = 0; day < RECHECK_DAYS && result.status === 'proven'; day += 1) result = await copy.verify();
    expect(result).toMatchObject({ status: 'violated', checkpointFile: { written: false } });
    expect((await copy.verify()).status).toBe('violated');

    copy.flipBit(copy.findKey(pattern));
    expect(await copy.verify()).toMatchObject({ status: 'proven', checkpoint: expect.anything() });
  },
);

test('rot that was found out of turn is reported until it is repaired', async () => {
  const copy = await createCopy(3);
  await copy.verify();
  copy.flipBit(copy.findKey(/run-02.*zst$/));

  copy.member.now += RECHECK_DAYS * DAY_MS;
  expect((await copy.verify()).status).toBe('violated');
  copy.member.now -= RECHECK_DAYS * DAY_MS;
  expect(await copy.verify()).toMatchObject({ status: 'violated', checkpoint: expect.anything() });

  copy.flipBit(copy.findKey(/run-02.*zst$/));
  expect((await copy.verify()).status).toBe('proven');
});

test('every old file is read after a month without a check, or if it was written again', async () => {
  const copy = await createCopy(3);
  await copy.verify();

  copy.member.now += RECHECK_DAYS * DAY_MS;
  expect((await copy.verify()).filesRead).toEqual(copy.listFiles());
  copy.vault.modifiedAt.setTime(1000);
  expect((await copy.verify()).filesRead).toEqual(copy.listFiles());
  expect((await copy.verify()).filesRead).toHaveLength(1);
});

test('a lost old file and a damaged new one are reported at once, without a full check', async () => {
  const copy = await createCopy(3);
  await copy.verify();
  await copy.grow();
  copy.vault.objects.delete(copy.findKey(/run-02.*zst$/));
  copy.flipBit(copy.findKey(/run-04.*zst$/));

  const codes = expect.arrayContaining(['ARTIFACT_MISSING', 'BYTES_CHANGED']);
  expect(await copy.verify()).toMatchObject({ status: 'violated', codes, checkpoint: expect.anything() });
});

test('--remember detects a rollback, and refuses its own damaged file, also with a checkpoint', async () => {
  const copy = await createCopy(3);
  const request = { remember: 'seen.json' };
  await copy.verify(request);

  for (const key of copy.vault.objects.keys())
    if (/run-03|manifests\/00000003/.test(key)) copy.vault.objects.delete(key);
  expect(await copy.verify(request)).toMatchObject({
    codes: ['HISTORY_ROLLED_BACK'],
    checkpointFile: { written: false },
  });

  await writeFile(join(cwd, 'seen.json'), '{');
  await expect(copy.verify(request)).rejects.toMatchObject({ name: 'SeenUnreadable' });
});

const editCheckpoint = async (edit: (text: string) => string) =>
  writeFile(checkpoint, edit(await readFile(checkpoint, 'utf8')));

test.each<[string, (copy: Awaited<ReturnType<typeof createCopy>>) => Promise<unknown>]>([
  ['is truncated', () => editCheckpoint((text) => text.slice(0, 200))],
  ['has a changed digit', () => editCheckpoint((text) => text.replace('"files":2', '"files":3'))],
  ['anybody can write', () => chmod(checkpoint, 0o666)],
  ['belongs to another chain', async () => (await createCopy(3)).verify()],
  ['was made without chain files', (copy) => copy.verify({ mode: 'without-chain-files' })],
  ['ends on a replaced branch', (copy) => copy.grow(9, 7)],
])('a checkpoint that %s causes a full check, and is replaced', async (_, spoil) => {
  const copy = await createCopy(3);
  await copy.verify();
  await spoil(copy);

  const checkpointFile = { written: true, ignored: expect.any(String) };
  expect(await copy.verify()).toMatchObject({ status: 'proven', checkpointFile, filesRead: copy.listFiles() });
  expect((await copy.verify()).filesRead).toHaveLength(1);
});

test('a checkpoint does not vouch for a key that is not given', async () => {
  const copy = await createCopy(2);
  await copy.verify();
  copy.member.publicKey = generateKeys().publicKey;

  expect(await copy.verify()).toMatchObject({ status: 'violated', checkpoint: null });
});

test('the content of a file that was named by mistake is kept', async () => {
  await writeFile(checkpoint, 'my notes');
  await (await createCopy(1)).verify();

  const kept = (await readdir(cwd)).find((name) => name.endsWith('.old')) ?? '';
  expect(await readFile(join(cwd, kept), 'utf8')).toBe('my notes');
});

test.each([
  ['copy/checkpoint.json', 'inside the copy'],
  ['./seen.json', 'another option names'],
  ['missing/checkpoint.json', 'cannot be written'],
  ['copy', 'not a regular file'],
])('--checkpoint %s is refused before the check', async (name, reason) => {
  await mkdir(join(cwd, 'copy'));
  const ctx = createTestVaultContext({ cwd }, { vault: 'copy', publicKey: [generateKeys().publicKey] });

  await expect(
    verifyBackups(ctx, { sets: 'all', mode: 'bytes', remember: 'seen.json', checkpoint: name }),
  ).rejects.toThrow(reason);
});

/** Two of three validators vote for a fourth: one before the checkpoint, and the other, if at all, after it. */
async function createVotingCopy(hasMajority: boolean) {
  const all = await createMembers(4);
  const validators = all.slice(0, 3);
  const plain: SealedBlock = { protocol: 'qbft', validators };
  const votes = all.slice(3).map((on): SealedBlock => ({ ...plain, vote: { on, add: true } }));
  const enlarged = Array<SealedBlock>(5).fill({ ...plain, validators: all });
  const blocks = await buildSealedChain([plain, plain, ...votes, ...(hasMajority ? votes : [plain]), ...enlarged]);
  const hashes = blocks.slice(1).map((block) => toHex((RLP.decode(block) as [[Uint8Array]])[0][0]));

  const extraData = toHex(RLP.encode([new Uint8Array(32), validators.map(({ address }) => address), [], 0, []]));
  await writeFile(join(cwd, 'genesis.json'), JSON.stringify({ config: { qbft: {} }, extraData }));

  const copy = await createCopy(0);
  const verifyUpTo = async (count: number) => {
    copy.node.chain = { blocks: blocks.slice(0, count), hashes: hashes.slice(0, count) };
    await copy.backUp();
    return copy.verify({ genesis: ['genesis.json'] });
  };
  return { ...copy, verifyUpTo };
}

test('the check of seals resumes with the pending votes, and reports what a full check does', async () => {
  const copy = await createVotingCopy(true);
  expect((await copy.verifyUpTo(3)).filesRead).toEqual(copy.listFiles());

  const daily = await copy.verifyUpTo(8);
  const idle = await copy.verifyUpTo(8);
  const full = await copy.verify({ genesis: ['genesis.json'], checkpoint: false });

  expect(full.codes).toContain('BLOCKS_COMMITTED');
  const expected = {
    status: 'proven',
    checkpoint: expect.anything(),
    chains: [{ findings: full.chains[0]?.findings }],
  };
  expect([daily, idle]).toMatchObject([expected, expected]);
});

test('a validator that appears right after the checkpoint, without a majority, is found', async () => {
  const copy = await createVotingCopy(false);
  expect((await copy.verifyUpTo(4)).status).toBe('proven');

  expect((await copy.verifyUpTo(8)).codes).toContain('BLOCKS_WRONG');
});

test('a checkpoint that was made without the genesis does not vouch for seals', async () => {
  const copy = await createVotingCopy(false);
  await copy.verifyUpTo(8);
  expect((await copy.verify()).checkpointFile?.written).toBe(true);

  expect(await copy.verify({ genesis: ['genesis.json'] })).toMatchObject({ status: 'violated', checkpoint: null });
});
