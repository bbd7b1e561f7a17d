import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdir, mkdtemp, readdir, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { evaluateInvariants } from '#core/sets/positions.ts';
import { multichain } from '#protocols/multichain/multichain.ts';
import { REQUIRED_ENTRIES, splitDataFolderIntoTarChunks } from '#protocols/multichain/state/files.ts';
import { RECORD_PATH, STATE_CONTENT, STATE_READINGS } from '#protocols/multichain/state/reading.ts';
import { describeWithRecordings, getRecordingPath } from '../../support/chain/recordings.ts';

const record = {
  path: RECORD_PATH,
  bytes: Buffer.from(
    JSON.stringify({
      format: 'ledgerhold/multichain-state/1',
      chain: 'ledger1',
      height: 99,
      keys: 3,
      hash: '00ab',
      identity: null,
    }),
  ),
};

async function archiveOf(folder: string): Promise<Buffer> {
  const bytes: Buffer[] = [];
  for (const piece of await splitDataFolderIntoTarChunks(folder, record))
    for await (const each of piece.bytes()) bytes.push(Buffer.from(each));
  return Buffer.concat(bytes);
}

const reader = STATE_READINGS[STATE_CONTENT];
async function* inHalves(bytes: Buffer) {
  yield bytes.subarray(0, bytes.length >> 1);
  yield bytes.subarray(bytes.length >> 1);
}

let folder = '';
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'ledgerhold-state-'));
});
afterEach(() => rm(folder, { recursive: true }));

async function makeData(): Promise<string> {
  const data = join(folder, 'data');
  for (const name of REQUIRED_ENTRIES) {
    await mkdir(join(data, name.includes('.dat') ? '' : name), { recursive: true });
    await writeFile(join(data, name.includes('.dat') ? name : join(name, '0')), name);
  }
  return data;
}

describeWithRecordings('the data folder of a real replica', () => {
  test('a real MultiChain data folder is restored byte for byte', async () => {
    execFileSync('tar', ['-xJf', getRecordingPath('multichain/files/stopped-replica-m3.tar.xz'), '-C', folder]);
    const archive = await archiveOf(join(folder, 'ledger1'));
    expect(reader?.(archive)).toMatchObject({
      status: 'known',
      role: 'state',
      counters: [{ value: '99' }, { value: '3' }],
    });
    await mkdir(join(folder, 'back'));
    execFileSync('tar', ['-xf', '-', '-C', join(folder, 'back')], { input: archive });
    const before = await digests(join(folder, 'ledger1'));
    const after = await digests(join(folder, 'back'));
    for (const [path, digest] of after)
      if (path !== RECORD_PATH) expect([path, digest]).toEqual([path, before.get(path)]);
    expect([...before.keys()].filter((path) => !after.has(path)).toSorted()).toEqual(['.lock', 'debug.log']);
  });
});

test('a MultiChain backup fails verification if its wallet.dat has keys that the key export lacks', () => {
  const judged = (inState: number, captured: number) => {
    const counter = (value: number) => ({
      name: 'private-keys',
      unit: 'offset' as const,
      value: String(value),
      source: '',
    });
    const component = (role: string, value: number) => ({
      component: role,
      role,
      reading: { status: 'known' as const, role, identity: '1abc', counters: [counter(value)] },
    });
    const { laws, sameIdentity } = multichain;
    return evaluateInvariants({
      laws,
      sameIdentity,
      readings: [component('state', inState), component('keys', captured)],
    });
  };
  expect(judged(3, 4)).toMatchObject({ status: 'proven' });
  expect(judged(5, 4)).toMatchObject({
    status: 'violated',
    violations: [expect.stringContaining('addresses of the copied wallet have no private key in the backup')],
  });
});

async function digests(root: string): Promise<Map<string, string>> {
  const found = new Map<string, string>();
  for (const entry of await readdir(root, { recursive: true, withFileTypes: true })) {
    if (!entry.isFile()) continue;
    const path = join(entry.parentPath, entry.name);
    found.set(
      path.slice(root.length + 1),
      createHash('sha256')
        .update(await readFile(path))
        .digest('hex'),
    );
  }
  return found;
}

describe('a stored data folder', () => {
  test('verifying a MultiChain data folder’s archive gives the same result in memory and streamed', async () => {
    const archive = await archiveOf(await makeData());
    expect(await reader?.stream?.(inHalves(archive))).toEqual(reader?.(archive));
    expect(reader?.(archive)).toMatchObject({ status: 'known' });
  });

  test('a truncated archive of a MultiChain data folder does not verify', async () => {
    const archive = (await archiveOf(await makeData())).subarray(0, -1000);
    expect(reader?.(archive)).toMatchObject({ status: 'unknown' });
    expect(await reader?.stream?.(inHalves(archive))).toMatchObject({ status: 'unknown' });
  });

  test.each([...REQUIRED_ENTRIES])('a MultiChain data folder without %s is not backed up', async (name) => {
    const data = await makeData();
    await rm(join(data, name), { recursive: true });
    await expect(splitDataFolderIntoTarChunks(data, record)).rejects.toMatchObject({ name: 'StateNotReadable' });
  });

  test('a data folder is not stored if a file name is too long, and that name is reported', async () => {
    const data = await makeData();
    const name = 'f'.repeat(101);
    await writeFile(join(data, name), '');
    await expect(splitDataFolderIntoTarChunks(data, record)).rejects.toMatchObject({
      name: 'StateNotReadable',
      message: expect.stringContaining(join(data, name)),
    });
  });

  test('a backup of the data folder includes a subfolder that was moved to another disk', async () => {
    const data = await makeData();
    await mkdir(join(folder, 'disk'));
    await writeFile(join(folder, 'disk', 'chunks0.dat'), 'an item');
    await symlink(join(folder, 'disk'), join(data, 'chunks'));
    expect((await archiveOf(data)).includes('an item')).toBe(true);
  });

  test('a MultiChain backup detects a changed block file even if its size is the same', async () => {
    const data = await makeData();
    const path = join(data, 'blocks', 'blk00000.dat');
    await writeFile(path, Buffer.alloc(5 * 2 ** 20));
    const marks = async () => (await splitDataFolderIntoTarChunks(data, record)).map(({ same }) => same);
    const before = await marks();
    expect(before).toEqual([expect.stringMatching(/^blocks\/blk00000.dat 5242880 /), undefined]);
    expect(await marks()).toEqual(before);
    await writeFile(path, Buffer.alloc(5 * 2 ** 20, 1));
    expect(await marks()).not.toEqual(before);
  });
});
