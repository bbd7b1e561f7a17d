import { ignoreError } from '#core/errors.ts';
import { formatIsoSeconds } from '#core/names.ts';
import { OutsideLog } from '#core/restore/points.ts';
import { getSourceIds, isReplacementRecorded } from '#core/restore/source-ids.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { type PositionDrop, SOURCE_COUNTER } from '#core/sets/rollback.ts';
import { SourceUnusable } from '#core/snapshots/rds.ts';
import { formatRdsAddress } from '#core/snapshots/snapshots.ts';
import { readRestoreLog } from '#vault/sets/backup-guard.ts';
import { readReplacementsAfter } from '#vault/sets/rollbacks.ts';
import type { SnapshotSource } from '../../backup/snapshot-sources.ts';
import type { Context } from '../../shared/context.ts';

/**
 * Asks RDS whether another database has the source's name than in the node's newest backup. Undefined if not, or if a
 * recorded restore explains that. Rejects with `RdsUnavailable` or `RdsRefused`.
 */
export async function findReplacementSince(
  ctx: Context,
  newest: Manifest,
  source: SnapshotSource,
): Promise<PositionDrop | undefined> {
  const { component } = source;
  const from = getSourceIds(newest).get(component);
  if (from === undefined) return undefined;

  const to = (await fetchResourceId(ctx, source)) ?? from;
  if (to === from) return undefined;

  const since = (await readRestoreLog(await ctx.openVault(), newest.node)).filter(
    ({ act, at }) => act !== 'fits' && Date.parse(at) >= Date.parse(newest.sealedAt),
  );
  const isRestored =
    since.findLast(({ databases }) => databases)?.act !== 'undone' &&
    isReplacementRecorded(component, formatRdsAddress(source), since.toReversed());
  return isRestored ? undefined : { component, counter: SOURCE_COUNTER, from, to };
}

/**
 * The log of a replacement may begin while it was only a replica, as before a blue/green switchover. Throws `OutsideLog`
 * if the node used the earlier database at `time`, and warns if it may have.
 */
export async function checkSourceInUseAt(
  ctx: Context,
  node: string,
  source: SnapshotSource,
  time: number,
): Promise<void> {
  const later = await readReplacementsAfter(await ctx.openVault(), node, source.component, time);
  if (later.length === 0) return;

  const resourceId = await fetchResourceId(ctx, source);
  const replaced = later.find(({ to }) => to === resourceId);
  if (replaced === undefined) return;

  const { from, to, seq, after = Number.NEGATIVE_INFINITY, before } = replaced;
  const harm = 'A replica may lack commits, and its sequences may be too low';
  if (time < after)
    throw new OutsideLog(
      `${node} used ${from} at ${formatIsoSeconds(time)}, and the log of ${source.id} is that of its replacement ${to}`,
      `${harm}. Restore a backup from before that time, with --set.`,
    );

  const doubt = `whether ${to} had replaced ${from} by ${formatIsoSeconds(time)} (it had by ${formatIsoSeconds(before)})`;
  const advice = `If this time is before the switchover, use --set ${seq} instead of --at`;
  ctx.report({ type: 'warning', message: `not checked: ${doubt}. ${harm}. ${advice}` });
}

/** The id of the database that has the source's name, or else of the deleted one whose retained log that name leads to. */
async function fetchResourceId(ctx: Context, source: SnapshotSource): Promise<string | undefined> {
  const { openSnapshotRestorer, fetchRdsRestoreWindow } = await import('#aws/snapshots/open.ts');
  const region = ctx.config.aws?.region;
  const found = await openSnapshotRestorer(region).find({ beside: source.id, snapshot: source });
  if (found !== undefined) return found.resourceId;

  const retained = fetchRdsRestoreWindow({ kind: source.kind, id: source.id, region });
  return (await retained.catch(ignoreError(SourceUnusable)))?.deleted;
}
