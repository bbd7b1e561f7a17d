import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { readMark, updateMark, WORK_FOLDER } from '#ledgers/ethereum/restore/datadir.ts';
import { explainLackOfRoom } from '#ledgers/ethereum/restore/room.ts';
import type { FoundState } from '#ledgers/ethereum/restore/state-source.ts';

let datadir: string;
beforeEach(async () => {
  datadir = await mkdtemp(join(tmpdir(), 'ledgerhold-datadir-'));
});
afterEach(() => rm(datadir, { recursive: true }));

test.each(['database', 'geth/chaindata'])('a directory that has lost %s does not count as restored', async (folder) => {
  const restored = { plan: 'a plan', genesis: 'a digest', reached: 9 };
  await mkdir(join(datadir, folder), { recursive: true });
  await updateMark(datadir, restored);
  expect(await readMark(datadir)).toMatchObject(restored);
  await rm(join(datadir, folder), { recursive: true });
  expect(await readMark(datadir)).toEqual({ database: 'nothing' });
});

test('a restore that was killed while it unpacked does not need the room for that state twice', async () => {
  const found = { state: { database: 'geth', head: { number: 0 }, archive: { plain: { size: 1000 } } } } as FoundState;
  const places = { binary: '', genesis: '', args: [], datadir };
  const job = { client: 'geth', places, records: [], states: { found: [found] } } as const;
  expect(await explainLackOfRoom(job, async () => 500)).toContain('needs at least');
  await mkdir(join(datadir, WORK_FOLDER, 'unchecked-state'), { recursive: true });
  expect(await explainLackOfRoom(job, async () => 500)).toBeUndefined();
});
