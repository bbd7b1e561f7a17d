import { describe, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { Fence, Instant } from '#core/names.ts';
import { classifyLeftoverRuns, type RunFolder } from '#core/sets/leftovers.ts';

const NOW = new Date('2026-11-21T12:00:00.000Z');
const instant = (hoursAgo: number) => Instant.parse(new Date(NOW.getTime() - hoursAgo * 3_600_000).toISOString());
const lease = (state: 'held' | 'sealed' | 'failed', endedHoursAgo: number, fence = 1) => ({
  state,
  fence: Fence.parse(fence),
  at: instant(endedHoursAgo + (state === 'held' ? 0.25 : 0)),
  expiresAt: instant(endedHoursAgo),
});
const run = (more: Partial<RunFolder>): RunFolder => ({
  slot: 's',
  fence: 1,
  cited: false,
  lease: lease('failed', 48),
  ...more,
});

describe('cleanup of failed runs’ files', () => {
  test.each<[string, Partial<RunFolder>, boolean]>([
    ['a run that failed two days ago is cleaned up', {}, true],
    ['a run whose lock expired two days ago is cleaned up', { lease: lease('held', 48) }, true],
    [
      'an attempt that was taken over, and whose backup has finished since, is cleaned up',
      { lease: lease('sealed', 48, 2) },
      true,
    ],
    ['files that a manifest lists stay, whatever their lock says', { cited: true }, false],
    ['a run that holds its lock stays', { lease: lease('held', -0.1) }, false],
    ['an older attempt at a backup that is still running stays', { lease: lease('held', -0.1, 2) }, false],
    ['a run that ended within a day stays', { lease: lease('failed', 23) }, false],
    ['a run without a lock file stays', { lease: undefined }, false],
    ['a run whose attempt is newer than its lock file stays', { fence: 2 }, false],
    ['a run whose lock file says finished stays, although no manifest lists it', { lease: lease('sealed', 48) }, false],
  ])('cleanup removes only the files that abandoned backup runs left in the vault: %s', (_, more, sweep) => {
    expect(classifyLeftoverRuns([run(more)], NOW)).toEqual([expect.objectContaining({ sweep })]);
  });

  test('cleanup never deletes files of a finished backup, a running backup, or an unknown run', async () => {
    const anyLease = fc.option(
      fc
        .tuple(
          fc.constantFrom('held', 'sealed', 'failed'),
          fc.double({ min: -50, max: 50, noNaN: true }),
          fc.integer({ min: 1, max: 3 }),
        )
        .map(([state, hours, fence]) => lease(state as 'held', hours, fence)),
      { nil: undefined },
    );
    await fc.assert(
      fc.property(fc.boolean(), anyLease, fc.integer({ min: 1, max: 3 }), (cited, held, fence) => {
        const [decided] = classifyLeftoverRuns([run({ cited, lease: held, fence })], NOW);
        const live = held?.state === 'held' && Date.parse(held.expiresAt) > NOW.getTime();
        if (cited || held === undefined || live) expect(decided?.sweep).toBe(false);
      }),
    );
  });
});
