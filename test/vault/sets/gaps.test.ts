import { expect, test } from '@jest/globals';
import { recordResults } from '#vault/records/evidence.ts';
import { createNotedNode } from '../../support/sets/noted-node.ts';

test('a backup that has failed its restore test closes no gap in the pruning window', async () => {
  const node = createNotedNode();
  await node.backUp({}, 'pre-upgrade');
  for (const _ of [2, 3, 4, 5]) await node.backUp({});
  const listKept = () => node.listKept({ maxGapHours: () => 48 });
  expect(await listKept()).toEqual([1, 3, 5]);
  await recordResults({ ...node, trust: await node.readTrust(), by: 'test' }, 'toy-1', [
    { kind: 'restore', seq: 3, failure: 'no' },
  ]);
  expect(await listKept()).toEqual([1, 2, 4, 5]);
});
