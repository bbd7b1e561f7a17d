import { expect, test } from '@jest/globals';
import { drillSet } from '#features/restore/drill/drill-set.ts';
import { LEDGERS } from '#ledgers/table.ts';
import { createNotedNode } from '../../support/sets/noted-node.ts';

test.each([
  [1, []],
  [2, [expect.stringMatching(/^a recovery would not choose toy-1\/2: /)]],
])('after its source was replaced, the restore test of backup %i warns as a plan would', async (seq, expected) => {
  const node = createNotedNode();
  for (const resourceId of ['A', 'B']) await node.backUp({ resourceId });
  const warnings: string[] = [];
  const stop = new AbortController();
  const test = drillSet('toy-1', seq, {
    ...node,
    signal: stop.signal,
    ledgers: LEDGERS,
    environment: {},
    dir: 'unused',
    elapsed: () => 0,
    // The backup has been read before the first step.
    onStep: () => stop.abort(new Error('enough')),
    startServer: () => Promise.reject(new Error('no server is needed')),
    warn: (message) => warnings.push(message),
  });
  await expect(test).rejects.toThrow();
  expect(warnings).toEqual(expected);
});
