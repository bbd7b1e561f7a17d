import { expect, test } from '@jest/globals';
import { useRetentionSites } from '../support/retention/use-site.ts';
import { listSeeds } from '../support/seeds.ts';
import { playOperatorChanges } from '../support/simulation/operator-changes.ts';

const createSite = useRetentionSites();

test.each(listSeeds(5))('with seed %d, nothing that was kept for the long term goes without notice', async (seed) => {
  const { violation, log } = await playOperatorChanges(createSite({}), seed);
  expect(violation && [...log, violation].join('\n')).toBeUndefined();
});
