import { listReplayedLog } from '../../../../io/postgres/wal/archive.ts';
import { createPgBackRestClient } from '../../../../io/postgres/wal/backrest.ts';
import type { Context } from '../../../shared/context.ts';
import type { PlannedServer } from './log-stop.ts';

/**
 * The locations of the tablespaces that a replay creates. pgBackRest does not know them, and PostgreSQL uses whatever
 * files it finds there. The old data folder may be lost, so this reads the whole log from the start of the base backup.
 * Rejects with `ArchiveUnusable`.
 */
export async function listLoggedTablespaces(ctx: Context, server: PlannedServer): Promise<string[]> {
  const { stanza, recovery, at, logEnd, plannedAt } = server;
  const warnUnchecked = (why: string) =>
    ctx.report({
      type: 'warning',
      message: `it is not checked which tablespaces the log of ${stanza} creates: ${why}`,
    });

  const client = createPgBackRestClient(server, ctx.childEnv);
  const log = await listReplayedLog(client, recovery, Date.parse(plannedAt), 'start');
  if (typeof log === 'string') {
    warnUnchecked(log);
    return [];
  }

  const locations = new Set<string>();
  for (const index of log.names.keys()) {
    const message = `looking for new tablespaces in the log of ${stanza}: file ${index + 1} of ${log.names.length}`;
    ctx.report({ type: 'progress', message });
    ctx.signal?.throwIfAborted();

    const { commits, tablespaces, unread } = await log.stored.scan(index);
    const end = logEnd === undefined ? commits.find(({ lsn, time }) => lsn >= log.stopLsn && time > at) : undefined;
    for (const { lsn, location } of tablespaces) if (end === undefined || lsn < end.lsn) locations.add(location);

    if (end !== undefined) break;
    if (unread !== undefined) warnUnchecked(`${unread} cannot be read`);
  }
  return [...locations];
}
