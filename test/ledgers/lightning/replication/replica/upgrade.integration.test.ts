import { pathToFileURL } from 'node:url';
import { expect, jest, test } from '@jest/globals';
import { toyWrites } from '../log/toy-writes.ts';

const WORKER = pathToFileURL('/nowhere/worker.js');
jest.unstable_mockModule('#ledgers/lightning/replication/log/worker.ts', () => ({ WORKER }));

test('a Lightning replica keeps accepting writes after an in-place software upgrade', async () => {
  const { ReplicaFixture } = await import('./fixture.ts');
  await using replica = await ReplicaFixture.start();
  const alice = await replica.connect();
  const [first, second] = toyWrites(2);
  if (first === undefined || second === undefined) throw new TypeError('no writes');
  await alice.append(first);
  await expect(alice.download('never')).rejects.toMatchObject({
    name: 'TargetAway',
    message: expect.stringContaining('Restart the replica'),
  });
  await alice.append(second);
  expect(await alice.newest()).toBe(2);
});
