import { expect, test } from '@jest/globals';
import { getRegionPrices } from '#core/cost/prices.ts';
import { estimateSnapshotCopyCosts, estimateSnapshotCosts } from '#core/cost/snapshot-cost.ts';

const { prices } = getRegionPrices('eu-central-1', {
  rdsSnapshotPerGibibyteMonth: 0.1,
  transferPerGigabyteToAnotherRegion: 0.02,
});
const ages = [0, 14_400, 28_800];
const direct = { everySeconds: 14_400, snapshotGibibytes: [100], snapshotAges: ages, copyAges: ages };

test('with intermediate copies, the estimate counts full copies and the kept one, and the originals cost the same', () => {
  const node = { ...direct, hasIntermediateCopies: true };

  expect(estimateSnapshotCopyCosts([node], 'other Region', prices)).toMatchObject([
    { what: 'Intermediate copies', dollars: expect.closeTo((100 * 0.1) / 4 + 100 * 0.1) },
    { what: 'Snapshot copies', dollars: expect.closeTo(3 * 100 * 0.1) },
    { what: 'Snapshot transfer', dollars: expect.closeTo(180 * 100 * 0.02) },
  ]);
  expect(estimateSnapshotCosts([node], prices)).toEqual(estimateSnapshotCosts([direct], prices));
});
