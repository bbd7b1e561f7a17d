import { describe, expect, test } from '@jest/globals';
import { useRetentionSites } from '../support/retention/use-site.ts';
import { listSeeds } from '../support/seeds.ts';
import { playOperatorChanges } from '../support/simulation/operator-changes.ts';
import { playTwoSchedulers } from '../support/simulation/two-schedulers.ts';

const createSite = useRetentionSites();

test.each(listSeeds(5))('with seed %d, nothing that was kept for the long term goes without notice', async (seed) => {
  const { violation, log } = await playOperatorChanges(createSite({}), seed);
  expect(violation && [...log, violation].join('\n')).toBeUndefined();
});

describe.each(['a stack', 'another machine'] as const)('a machine shares its vault with %s', (other) => {
  test.each(listSeeds(3))('with seed %d, each backup stays while its own scheduler keeps it', async (seed) => {
    const { violation, log } = await playTwoSchedulers([createSite({}), createSite({})], other, seed);
    expect(violation && [...log, violation].join('\n')).toBeUndefined();
  });
});
