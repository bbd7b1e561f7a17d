import { getRestoreAgeLimit } from '#config/restore/restore-policy.ts';
import { formatIsoSeconds } from '#core/names.ts';
import { explainTooOld } from '#core/restore/faults.ts';
import type { Point } from '#core/restore/points.ts';
import { queryOrWarn } from '#features/backup/warn.ts';
import type { ConfiguredPart } from '#features/restore/survey/parts.ts';
import type { Context } from '#features/shared/context.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';
import { readStateTimeAtPoint } from '#vault/sets/recovery-point.ts';

/**
 * Warns of each database that an archived log restores to a state beyond its node's age limit. A ledger's own limit
 * stands for a sequencer that has gone on, so it does not apply if that goes back too.
 */
export async function warnOfOldStates(
  ctx: Context,
  parts: readonly ConfiguredPart[],
  points: ReadonlyMap<string, Point>,
): Promise<void> {
  const hasSequencer = parts.some(({ role }) => role === 'sequencer');

  for (const { id, node, component, config } of parts) {
    const point = points.get(id);
    if (point?.server === undefined || (hasSequencer && config.maxSetAge === undefined)) continue;

    // The log restores a server without the vault, which may have been lost with it.
    const read = async () => {
      const vault = await ctx.openVault();
      return readStateTimeAtPoint(vault, await findNewestManifest(vault, node), component, point.at);
    };
    const stateTime = await queryOrWarn(ctx, `the age of ${id} is not checked against its backups`, read);
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- it only decides on a warning, and the failure has its own
    const time = formatIsoSeconds(stateTime ?? point.at);

    const why = explainTooOld(time, ctx.clock.now(), getRestoreAgeLimit(config));
    if (why !== undefined) ctx.report({ type: 'warning', message: `${id} comes back to its state of ${time}: ${why}` });
  }
}
