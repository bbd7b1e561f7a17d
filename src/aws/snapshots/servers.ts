import type { CaptureOrder } from '#core/ports.ts';
import { assertWritersNotStoppedTooLong } from '#core/sets/quiesce.ts';
import type { Captured } from '#core/sets/receipts.ts';
import { RdsUnavailable } from '#core/snapshots/rds.ts';
import { createRdsTracker, startRdsCapture } from './captures.ts';
import type { RdsDeps, RdsSource } from './source.ts';

/** An RDS instance or cluster to snapshot. `order` is the capture request of one of the components that it hosts. */
export interface ServerOrder {
  readonly source: RdsSource;
  readonly order: CaptureOrder;
}

/** Called between polls with a progress line. If it rejects, waiting for the snapshots stops. */
export type OnSnapshotProgress = (progress: string) => Promise<void>;

/**
 * Snapshots instances and clusters concurrently, while their writers are stopped. Resolves, in the given order, when
 * all snapshots are available. Retries on `RdsUnavailable`. Rejects with `StoppedTooLong` or a snapshot step's error.
 */
export async function takeRdsSnapshots(
  orders: readonly ServerOrder[],
  deps: RdsDeps,
  onProgress: OnSnapshotProgress,
): Promise<Captured[]> {
  const tracker = createRdsTracker(deps);
  const since = deps.clock.now().getTime();
  const jobs = orders.map((each) => ({
    ...each,
    handle: '',
    percent: '0 %',
    captured: undefined as Captured | undefined,
  }));
  for (;;) {
    for (const job of jobs.filter(({ captured }) => captured === undefined)) {
      try {
        if (job.handle === '') job.handle = await startRdsCapture(job.source, job.order, deps);
        const { ended, progress } = await tracker.poll(job.handle, 0);
        job.percent = progress.message ?? job.percent;
        if (ended) job.captured = await tracker.finish(job.handle);
      } catch (error) {
        // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the next round asks again
        if (!(error instanceof RdsUnavailable)) throw error;
      }
    }
    const pending = jobs.filter(({ captured }) => captured === undefined);
    if (pending.length === 0) return jobs.flatMap(({ captured }) => captured ?? []);
    assertWritersNotStoppedTooLong(
      pending.map(({ source }) => source.id),
      (deps.clock.now().getTime() - since) / 1000,
    );
    await onProgress(pending.map(({ source, percent }) => `snapshot of ${source.id}: ${percent}`).join(', '));
  }
}
