import type { CaptureOrder } from '../../core/ports.ts';
import { refuseLongStop } from '../../core/sets/quiesce.ts';
import type { Captured } from '../../core/sets/receipts.ts';
import { RdsUnavailable } from '../../core/snapshots/rds.ts';
import { rdsEnds, startSnapshot } from './captures.ts';
import type { RdsReach, RdsSource } from './source.ts';

/** An instance or cluster, and the order for its snapshot. It has the name of one of the components there. */
export interface ServerOrder {
  readonly source: RdsSource;
  readonly order: CaptureOrder;
}

/** Called between two looks at the snapshots, with a line about them. If it rejects, nobody waits for them any longer. */
export type Between = (progress: string) => Promise<void>;

/**
 * Captures instances and clusters side by side, while their writers are stopped. Resolves when all snapshots are available, in
 * the order given. Rejects with `StoppedTooLong`, or like the steps of a snapshot. A call that RDS does not answer is repeated.
 */
export async function captureServers(
  orders: readonly ServerOrder[],
  reach: RdsReach,
  between: Between,
): Promise<Captured[]> {
  const ends = rdsEnds(reach);
  const since = reach.clock.now().getTime();
  const jobs = orders.map((each) => ({
    ...each,
    handle: '',
    percent: '0 %',
    captured: undefined as Captured | undefined,
  }));
  for (;;) {
    for (const job of jobs.filter(({ captured }) => captured === undefined)) {
      try {
        if (job.handle === '') job.handle = await startSnapshot(job.source, job.order, reach);
        const { ended, progress } = await ends.poll(job.handle, 0);
        job.percent = progress.message ?? job.percent;
        if (ended) job.captured = await ends.finish(job.handle);
      } catch (error) {
        if (!(error instanceof RdsUnavailable)) throw error;
      }
    }
    const open = jobs.filter(({ captured }) => captured === undefined);
    if (open.length === 0) return jobs.flatMap(({ captured }) => captured ?? []);
    refuseLongStop(
      open.map(({ source }) => source.id),
      (reach.clock.now().getTime() - since) / 1000,
    );
    await between(open.map(({ source, percent }) => `snapshot of ${source.id}: ${percent}`).join(', '));
  }
}
