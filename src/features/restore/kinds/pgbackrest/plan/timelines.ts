import { defineError, queryWithFallback } from '../../../../../core/errors.ts';
import { formatIsoSeconds } from '../../../../../core/names.ts';
import { listLiveTimelines } from '../../../../../core/restore/live-timeline.ts';
import { listComponentRestores } from '../../../../../core/restore/restore-log.ts';
import type { Archive, RivalTimeline } from '../../../../../io/postgres/wal/archive.ts';
import { ArchiveLost } from '../../../../../io/postgres/wal/backrest.ts';
import { readRestoreLog } from '../../../../../vault/sets/backup-guard.ts';
import type { Context } from '../../../../shared/context.ts';
import type { ConfiguredPart } from '../../../survey/parts.ts';

export const TimelinesDiverged = defineError(
  'TimelinesDiverged',
  'refused',
  (id: string, timelines: readonly RivalTimeline[]) => {
    const ends = timelines.map(
      ({ timeline, lastCommit }) => `timeline ${timeline} goes on until ${formatIsoSeconds(lastCommit)}`,
    );
    return [
      `the archived log of ${id} has branched, and no restore is recorded: ${[...new Set(ends)].join(', ')}`,
      `Add \`--timeline ${id}=NUMBER\` with the timeline that the node ran on. A copy that was promoted for a test has a higher number than its original.`,
    ];
  },
);

/**
 * PostgreSQL follows the newest timeline, even that of a test copy which archives into the same stanza. So every commit
 * that it leaves behind must have been given up by a recorded restore. Rejects with `TimelinesDiverged`.
 */
async function assertNoRivalTimeline(ctx: Context, part: ConfiguredPart, archive: Archive): Promise<void> {
  const rivals = await archive.listRivals();
  if (rivals.length === 0) return;
  const restores = await readRestores(ctx, part);
  const unexplained = rivals.filter(
    ({ lastCommit }) => !restores.some(({ at, undone }) => undone === undefined && at >= lastCommit),
  );
  if (unexplained.length > 0)
    throw new TimelinesDiverged(part.id, [...unexplained, { timeline: archive.timeline, lastCommit: archive.to }]);
}

const readRestores = async (ctx: Context, { node, component }: ConfiguredPart) =>
  listComponentRestores(component, await readRestoreLog(await ctx.openVault(), node));

/** Reads the archive along the timeline that the server ran on at `time`. Rejects with `TimelinesDiverged`. */
export async function followLiveTimeline(
  ctx: Context,
  part: ConfiguredPart,
  time: number | 'latest',
  readArchive: (timeline?: number) => Promise<Archive>,
): Promise<Archive & { readonly isClosed?: boolean }> {
  const present = await readArchive();
  const all = time === 'latest' ? [] : await present.listTimelines(time);
  const restores = all.length === 0 ? [] : (await queryWithFallback(() => readRestores(ctx, part), [])).answer;
  const [live, ...others] = time === 'latest' ? [] : listLiveTimelines(all, restores, time);
  if (live === undefined || live.timeline === present.timeline) {
    await assertNoRivalTimeline(ctx, part, present);
    return present;
  }
  if (others.length > 0) throw new TimelinesDiverged(part.id, [live, ...others]);
  // After a failover, the old timeline's last commits are only in the first file of the new one.
  if (live.isContinued) return present;
  try {
    const archive = await readArchive(live.timeline);
    return { ...archive, isClosed: Number(time) > archive.to && archive.spans.at(-1)?.missing === undefined };
  } catch (error) {
    if (!(error instanceof ArchiveLost)) throw error;
    // That timeline's backups have expired, so only times of the present one can be had.
    const since = all.at(-1)?.since ?? 0;
    return { ...present, spans: present.spans.map((span) => ({ ...span, from: Math.max(span.from, since) })) };
  }
}
