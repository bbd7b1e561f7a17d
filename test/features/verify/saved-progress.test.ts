import { chmod, glob, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { RLP } from '@ethereumjs/rlp';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { generateIdentity } from 'age-encryption';
import { NetworkName } from '#core/names.ts';
import { DAY_MS } from '#core/time/day.ts';
import type { Vault } from '#core/vault.ts';
import type { ProgressEvent } from '#features/shared/context.ts';
import { toVerifyJson, VerifyJson } from '#features/verify/backups-json.ts';
import { type VerifyRequest, verifyBackups } from '#features/verify/verify-backups.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { toHex } from '#protocols/ethereum/blocks/keccak.ts';
import { forwardVault } from '#vault/access/forward.ts';
import { readVaultFormat } from '#vault/logs/format.ts';
import { recordResults } from '#vault/records/evidence.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { buildSealedChain, createMembers, type SealedBlock } from '../../support/chain/sealed-chain.ts';
import { createHistoryFixture } from '../../support/chain/toy-history.ts';
import { createTestVaultContext } from '../../support/context.ts';
import { listTimesUpTo, writeToyBackups } from '../../support/growth/long-histories.ts';
import { assertMatchesSchema } from '../../support/json-result.ts';
import { generateKeys } from '../../support/sets/toy-sets.ts';

let cwd: string;
beforeEach(async () => {
  cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-progress-'));
});
afterEach(() => rm(cwd, { recursive: true }));

const listProgressFiles = async (): Promise<string[]> =>
  (await Array.fromAsync(glob('**/*.progress', { cwd }))).map((name) => join(cwd, name));

/** Verifies with a state folder in `cwd`. `interruptAt`: the number of the file or the check of blocks that brings the signal. */
function createVerifier(stored: Vault, publicKey: string, isFile: (key: string) => boolean) {
  const time = { now: Date.parse('2026-12-30T12:00:00Z') };

  const verify = async (request: Partial<VerifyRequest> = {}, interruptAt = Infinity) => {
    const stop = new AbortController();
    const reads: string[] = [];
    let blockChecks = 0;
    const read: Vault['read'] = (key, ...rest) => {
      if (isFile(key) && reads.push(key) === interruptAt) stop.abort(new Error('interrupted'));
      return stored.read(key, ...rest);
    };
    const vault: Vault = { ...forwardVault(stored), read };
    const options = {
      cwd,
      env: { XDG_STATE_HOME: cwd },
      signal: stop.signal,
      clock: { now: () => new Date(time.now) },
    };
    const base = createTestVaultContext(options, { vault: 'copy', publicKey: [publicKey] });
    const report = (event: ProgressEvent): void => {
      if (event.type === 'detail' && ++blockChecks === interruptAt) stop.abort(new Error('interrupted'));
    };

    const ctx = { ...base, report, openVault: async () => vault };
    const json = toVerifyJson(await verifyBackups(ctx, { sets: 'all', mode: 'bytes', ...request }));
    assertMatchesSchema(VerifyJson, json);
    const codes = [json, ...json.sets, ...json.chains].flatMap(({ findings }) => findings.map(({ code }) => code));
    return { ...json, codes, reads, blockChecks };
  };
  const interrupt = (at: number, request: Partial<VerifyRequest> = {}) =>
    expect(verify(request, at)).rejects.toThrow('interrupted');

  return { verify, interrupt, time };
}

const isArtifact = (key: string): boolean => key.includes('/runs/') && !key.endsWith('.json');

async function createBucketSite() {
  const memory = new MemoryVault();
  const keys = generateKeys();
  await writeToyBackups({ vault: memory, keys, node: 'bank' }, listTimesUpTo(new Date('2026-12-30T08:00Z'), 10, 4));

  const files = [...memory.objects.keys()].filter(isArtifact).sort();
  const first = String(files[0]);
  /** Changes the first file's bytes, but not its size or time. */
  const rot = (): void => void memory.objects.set(first, Buffer.alloc(Number(memory.objects.get(first)?.length)));
  return { ...createVerifier(memory, keys.publicKey, isArtifact), memory, keys, files, first, rot };
}

const DAMAGED = { status: 'violated', codes: ['BYTES_CHANGED'] };

describe('the backups in a bucket', () => {
  test('are read once by an interrupted verification and its continuation, and all again by the next', async () => {
    const { verify, interrupt, files } = await createBucketSite();
    await interrupt(12);
    const second = await verify();

    expect(second).toMatchObject({ status: 'proven', continued: { files: files.length - second.reads.length } });
    expect(second.reads.length).toBeLessThanOrEqual(files.length - 8);
    expect(second.skipped.map(({ code }) => code)).toContain('SINCE_INTERRUPTION');
    expect(await listProgressFiles()).toEqual([]);

    const third = await verify();
    expect(third.reads.toSorted()).toEqual(files);
    expect(third.sets).toEqual(second.sets);
    expect(third).not.toHaveProperty('continued');
  });

  test('are read again if they were written since', async () => {
    const { verify, interrupt, memory, rot } = await createBucketSite();
    await interrupt(12);
    rot();
    memory.modifiedAt.setTime(memory.modifiedAt.getTime() + 1);

    expect(await verify()).toMatchObject(DAMAGED);
  });

  test('are read again if another command has recorded their damage', async () => {
    const { verify, interrupt, memory, keys, first, rot, time } = await createBucketSite();
    await interrupt(12);
    rot();
    const network = NetworkName.parse((await readVaultFormat(memory))?.network);
    const clock = { now: () => new Date(time.now) };
    const writer = { vault: memory, network, signer: keys.signer, trust: new Map(), clock, by: 'read-back' };
    await recordResults(writer, 'bank', [{ kind: 'damaged', vault: 'first', seq: 1, file: first, text: 'changed' }]);

    expect(await verify()).toMatchObject({ ...DAMAGED, continued: {} });
  });

  test('are read again if a run with --no-checkpoint has found their damage before its own interruption', async () => {
    const { verify, interrupt, rot } = await createBucketSite();
    await interrupt(12);
    rot();
    await interrupt(12, { checkpoint: false });

    expect(await verify()).toMatchObject(DAMAGED);
  });

  test('are all read with --no-checkpoint, after a week, and if anybody could have written the progress', async () => {
    const { verify, interrupt, files, time } = await createBucketSite();

    await interrupt(12);
    expect((await verify({ checkpoint: false })).reads.toSorted()).toEqual(files);

    await interrupt(12);
    time.now += 7 * DAY_MS;
    expect((await verify()).reads.toSorted()).toEqual(files);

    await interrupt(12);
    await chmod(String((await listProgressFiles())[0]), 0o666);
    expect((await verify()).reads.toSorted()).toEqual(files);
  });

  test('are all read with another decryption key, also in a file of the same name', async () => {
    const { verify, interrupt, files } = await createBucketSite();
    const request = { identity: 'identity.txt' };
    const writeNewKey = async () => writeFile(join(cwd, request.identity), await generateIdentity());
    await writeNewKey();
    await interrupt(12, request);

    await writeNewKey();
    expect((await verify(request)).reads.toSorted()).toEqual(files);
  });
});

describe('the backups in a folder', () => {
  async function createSite(folder = 'vault') {
    const { memory, keys, files, rot } = await createBucketSite();
    const vault = createFolderVault(join(cwd, folder));
    for (const [key, bytes] of memory.objects) await vault.putOnce(key, bytes);

    // Its files stay as they are, and only a read shows a change, as on a failing disk.
    const read: Vault['read'] = (key, ...rest) => (isArtifact(key) ? memory : vault).read(key, ...rest);
    return { ...createVerifier({ ...forwardVault(vault), read }, keys.publicKey, isArtifact), files, rot };
  }

  test('are all hashed by a continuation', async () => {
    const { verify, interrupt, files } = await createSite();
    await interrupt(12);
    const second = await verify();

    expect(second).toMatchObject({ status: 'proven', continued: { files: 0 } });
    expect(second.continued?.hashedFiles).toBeGreaterThanOrEqual(8);
    expect(second.reads.toSorted()).toEqual(files);
    expect(second.skipped.map(({ code }) => code)).not.toContain('SINCE_INTERRUPTION');
  });

  test('are all decoded again after a week', async () => {
    const { verify, interrupt, time } = await createSite();
    await interrupt(12);
    time.now += 7 * DAY_MS;

    expect(await verify()).not.toHaveProperty('continued');
  });

  test('are reported if they have changed without a write', async () => {
    const { verify, interrupt, rot } = await createSite();
    await interrupt(12);
    rot();

    expect(await verify()).toMatchObject({ ...DAMAGED, continued: {} });
  });

  test('that were damaged before the interruption are still reported', async () => {
    const { verify, interrupt, rot } = await createSite();
    rot();
    await interrupt(12);

    expect(await verify()).toMatchObject({ status: 'violated', codes: ['BYTES_CHANGED'], continued: {} });
  });

  test('are all read if the state folder is inside the vault, where its operator could forge the progress', async () => {
    const { verify, interrupt, files } = await createSite('.');
    await interrupt(12);

    expect(await listProgressFiles()).toEqual([]);
    expect((await verify()).reads.toSorted()).toEqual(files);
  });

  test('keep their progress while another form of the command runs', async () => {
    const { verify, interrupt } = await createSite();
    await interrupt(12);

    expect(await verify({ sets: ['bank/1'] })).not.toHaveProperty('continued');
    expect(await verify()).toHaveProperty('continued');
  });

  test('are verified although the progress cannot be saved', async () => {
    const { verify } = await createSite();
    await writeFile(join(cwd, 'ledgerhold'), 'not a folder');
    expect((await verify()).status).toBe('proven');
  });
});

describe('a member’s copy of a chain', () => {
  const REQUEST = { checkpoint: 'checkpoint.json', genesis: ['genesis.json'] };

  /** Four files. The votes for a fourth validator lie in the first two. */
  async function createCopy() {
    const all = await createMembers(4);
    const validators = all.slice(0, 3);
    const plain: SealedBlock = { protocol: 'qbft', validators };
    const vote: SealedBlock = { ...plain, vote: { on: all[3] as (typeof all)[number], add: true } };
    const enlarged = Array<SealedBlock>(5).fill({ ...plain, validators: all });
    const blocks = await buildSealedChain([plain, plain, vote, vote, ...enlarged]);
    const hashes = blocks.slice(1).map((block) => toHex((RLP.decode(block) as [[Uint8Array]])[0][0]));

    const extraData = toHex(RLP.encode([new Uint8Array(32), validators.map(({ address }) => address), [], 0, []]));
    const writeGenesis = (qbft: object) =>
      writeFile(join(cwd, 'genesis.json'), JSON.stringify({ config: { qbft }, extraData }));
    await writeGenesis({});

    const { vault, node, keys, run } = await createHistoryFixture(0);
    for (const count of [3, 5, 7, 8]) {
      node.chain = { blocks: blocks.slice(0, count), hashes: hashes.slice(0, count) };
      await run(`run-${count}`);
    }
    return { ...createVerifier(vault, keys.publicKey, () => false), vault, writeGenesis };
  }

  test('continues with the pending votes through several interruptions, and reports what one run does', async () => {
    const { verify, interrupt } = await createCopy();
    await interrupt(1, REQUEST);
    await interrupt(2, REQUEST);
    expect(await listProgressFiles()).toEqual([join(cwd, 'checkpoint.json.progress')]);

    const last = await verify(REQUEST);
    expect(last).toMatchObject({ status: 'proven', blockChecks: 1, continued: { files: 0, chainFiles: 3 } });
    expect(last.codes).toContain('BLOCKS_COMMITTED');
    const checkpoint = await readFile(join(cwd, 'checkpoint.json'), 'utf8');

    await rm(join(cwd, 'checkpoint.json'));
    const whole = await verify(REQUEST);
    expect(whole).toMatchObject({ blockChecks: 4, chains: last.chains });
    expect(await readFile(join(cwd, 'checkpoint.json'), 'utf8')).toBe(checkpoint);
  });

  test('finds a changed byte in a verified file, of which the store shows no sign', async () => {
    const { verify, interrupt, vault } = await createCopy();
    await interrupt(3, REQUEST);

    const [key = '', bytes = new Uint8Array()] = [...vault.objects].find(([each]) => /run-5.*\.rlp$/.test(each)) ?? [];
    vault.objects.set(
      key,
      bytes.map((byte, at) => (at === 20 ? byte ^ 1 : byte)),
    );

    const result = await verify(REQUEST);
    expect(result).toMatchObject({ status: 'violated', checkpointFile: { written: false } });
    expect(result.codes).toContain('BYTES_CHANGED');
  });

  test('verifies all blocks again by another genesis', async () => {
    const { verify, interrupt, writeGenesis } = await createCopy();
    await interrupt(3, REQUEST);
    await writeGenesis({ epochlength: 3 });

    expect(await verify(REQUEST)).toMatchObject({ status: 'violated', blockChecks: 4 });
  });
});
