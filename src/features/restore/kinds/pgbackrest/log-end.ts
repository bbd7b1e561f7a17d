import { isBackupOfServer, SYSTEM_ID_NOTE, WAL_SEGMENT_NOTE } from '#core/restore/server-lineage.ts';
import { queryServerMark } from '#io/postgres/wal/server-mark.ts';
import { findBackupAhead } from '#vault/sets/backup-ahead.ts';
import type { Inspection, RunState } from '../../contracts/recovery.ts';
import { readOrWarn } from '../../shared/unread.ts';
import { assertNotBehindBackup } from '../../survey/fallen-log.ts';
import type { ConfiguredPart } from '../../survey/parts.ts';
import { readLiveDatabase } from '../../survey/survivors.ts';
import { findPgBackRestConfig } from './plan/servers.ts';
import { readSoundArchive } from './plan/sound-archive.ts';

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

    const server = findPgBackRestConfig(part.config.components, part.component);
    const archive =
      server && (await readOrWarn(ctx, `the log of ${part.id}`, () => readSoundArchive(ctx, part.node, server)));

    // The log of a replaced server does not have what was loaded into its successor.
    const readMark = () => queryServerMark(source, { environment: ctx.childEnv });
    const mark = await readOrWarn(ctx, `the server of ${part.id}`, readMark);
    // A server whose files went back, as with a disk snapshot, is behind its own log.
    if (archive !== undefined && (mark?.[WAL_SEGMENT_NOTE] ?? '') < archive.newest) continue;

    const present = mark?.[SYSTEM_ID_NOTE];
    if (present !== undefined && isBackupOfServer(Number(present), ahead.backup, part.component))
      await assertNotBehindBackup(run, state, 'before-stop');
  }
  return { summary: [], checks: [] };
}
