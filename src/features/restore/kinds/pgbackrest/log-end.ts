import { isBackupOfServer, SYSTEM_ID_NOTE } from '#core/restore/server-lineage.ts';
import { queryServerMark } from '#io/postgres/wal/server-mark.ts';
import { findBackupAhead } from '#vault/sets/backup-ahead.ts';
import type { Inspection, RunState } from '../../contracts/recovery.ts';
import { assertNotBehindBackup } from '../../shared/fallen-log.ts';
import { readOrWarn } from '../../shared/unread.ts';
import type { ConfiguredPart } from '../../survey/parts.ts';
import { readLiveDatabase } from '../../survey/survivors.ts';

/**
 * A log ends as its server is now, so a server that still runs shows before the stop whether that end is behind a backup.
 * Of a server that does not answer, the recovery learns that after the replay.
 */
export async function inspectLogEnds(run: RunState, parts: readonly ConfiguredPart[]): Promise<Inspection> {
  const { ctx } = run;

  for (const part of parts) {
    const live = await readLiveDatabase(ctx, part);
    if (live?.source === undefined) continue;

    const { source, reading } = live;
    const state = { node: part.node, component: part.component, at: ctx.clock.now().getTime(), reading };
    const ahead = await findBackupAhead(await ctx.openVault(), state);
    if (ahead === undefined) continue;

    // The log of a replaced server does not have what was loaded into its successor.
    const readMark = () => queryServerMark(source, { environment: ctx.childEnv });
    const present = (await readOrWarn(ctx, `the server of ${part.id}`, readMark))?.[SYSTEM_ID_NOTE];
    if (present !== undefined && isBackupOfServer(Number(present), ahead.backup, part.component))
      await assertNotBehindBackup(run, state, 'before-stop');
  }
  return { summary: [], checks: [] };
}
