import { describe, expect, jest, test } from '@jest/globals';
import type { CheckablePlan } from '#features/restore/shared/plan-file.ts';
import type { NetworkComparison } from '#features/restore/survey/compare-positions.ts';
import type { Context } from '#features/shared/context.ts';
import { mockSource } from '#test/support/restore/replace-exports.ts';

const READER = 'bank/participant';
const FITS: NetworkComparison = { forks: [], open: [], compared: 1, outside: [], readers: [READER], waits: [] };

let comparison = FITS;
const recordConsistentReaders = jest.fn();
const recordRestoredServers = jest.fn();

mockSource('features/restore/survey/compare-positions', { compareNetworkPositions: async () => comparison });
mockSource('features/restore/failover/check', {
  comparePositionsAfterFailover: async () => ({ ...comparison, promoted: [] }),
});
mockSource('features/restore/records/record', {
  recordConsistentReaders,
  recordRestoredServers,
  recordPromotedStandbys: jest.fn(),
});
mockSource('features/restore/records/moves', { recordAddressesReplacedByFailover: jest.fn() });
mockSource('features/restore/records/markers', {
  readAdjacentNetworkPlan: jest.fn(),
  unblockBackupsIfRestoreComplete: jest.fn(),
});
mockSource('features/restore/kinds/kinds', { listWrongStops: async () => [] });
const { checkRestoredNetwork } = await import('#features/restore/steps/check-restore.ts');

const ctx = { clock: { now: () => new Date(0) } } as unknown as Context;
const NETWORK = {
  format: 'ledgerhold/network-restore-plan/1',
  restores: [],
  parts: [{ node: 'bank', component: 'participant', choice: { kind: 'stay' } }],
} as unknown as CheckablePlan;
const FAILOVER = { format: 'ledgerhold/failover-plan/1', moves: [] } as unknown as CheckablePlan;

describe.each([
  ['a network’s restore', NETWORK, 1],
  ['a failover', FAILOVER, 0],
])('the check of %s', (_name, plan, serverRecords) => {
  async function check(found: Partial<NetworkComparison>): Promise<string> {
    comparison = { ...FITS, ...found };
    return (await checkRestoredNetwork(ctx, { plan, file: 'plan.json' })).status;
  }

  test('records the readers as consistent if all positions fit', async () => {
    expect(await check({})).toBe('fits');

    expect(recordConsistentReaders.mock.calls).toEqual([[ctx, plan, [READER]]]);
    expect(recordRestoredServers).toHaveBeenCalledTimes(serverRecords);
  });

  test.each([
    ['a reader is ahead', { forks: [`${READER} is ahead`] }, 'forked'],
    ['a server is not restored', { open: ['sync/sequencer is still recovering'] }, 'not-compared'],
  ])('records neither readers nor restored servers if %s', async (_case, found, status) => {
    expect(await check(found)).toBe(status);

    expect(recordConsistentReaders).not.toHaveBeenCalled();
    expect(recordRestoredServers).not.toHaveBeenCalled();
  });
});
