import { expect, test } from '@jest/globals';
import { getManifestKey } from '#vault/layout/layout.ts';
import { writeGrowingBackups } from '../../support/console/growing-node.ts';
import { openToyConsole } from '../../support/console/service.ts';
import { buildToyVault } from '../../support/console/toy-vault.ts';
import { runRetention } from '../../support/growth/long-histories.ts';

const NOW = new Date('2026-11-21T09:30:00Z');
const NODE = { node: 'growing' };

async function createVault(minutes: readonly number[]) {
  const toy = { ...(await buildToyVault({ backups: 1, chainBackups: 2, members: 0, now: NOW })), ...NODE };
  await writeGrowingBackups(toy, NOW, minutes);
  return toy;
}

test('the trend compares each backup with the interval, also an expired one', async () => {
  const toy = await createVault([120, 121, 241]);
  await runRetention(toy, toy.vault, 1, NOW);
  const { points, everySeconds } = await (await openToyConsole(toy, NOW)).read('trend', NODE);

  expect(everySeconds).toBe(14_400);
  expect(points.map(({ seconds, bytes, fit }) => [seconds, Math.round(Number(bytes) / 1e9), fit])).toEqual([
    [7200, 120, 'fits'],
    [7260, 121, 'tight'],
    [14_460, 241, 'too-long'],
  ]);
});

test('a long history is sampled from its first backup to its newest, with a bounded number of requests', async () => {
  const toy = await createVault(Array.from({ length: 59 }, () => 1));
  const { service, read } = await openToyConsole(toy, NOW);
  const readSeqs = async (query: object) => (await read('trend', query)).points.map(({ seq }) => seq);
  await service.readState();

  expect(await toy.vault.count(() => readSeqs(NODE))).toBe(60);
  expect(await readSeqs(NODE)).toEqual(Array.from({ length: 30 }, (_, n) => 2 * n + 1));
  expect(await readSeqs({ ...NODE, backups: '2' })).toEqual([58, 59]);
  expect(await readSeqs({ node: 'absent' })).toEqual([]);
});

test('a damaged manifest is counted, and a damaged receipt leaves the duration unknown', async () => {
  const toy = await createVault([1, 2, 3]);
  const receipt = [...toy.vault.objects.keys()].find((key) => /growing.*end\.json/.test(key)) ?? '';
  for (const key of [receipt, getManifestKey('growing', 2)]) toy.vault.overwrite(key, Buffer.from('{'));

  expect(await (await openToyConsole(toy, NOW)).read('trend', NODE)).toMatchObject({
    points: [
      { seq: 1, seconds: null, fit: null },
      { seq: 3, seconds: 180 },
    ],
    unreadable: 1,
  });
});

test('a chain’s trend has what each run has added', async () => {
  const { read } = await openToyConsole(await createVault([]), NOW);
  const { files } = await read('chain', { node: 'settlement' });

  const expected = files.toReversed().map(({ seq, bytes }) => ({ seq, bytes, seconds: 0 }));
  expect((await read('trend', { node: 'settlement' })).points).toMatchObject(expected);
});
