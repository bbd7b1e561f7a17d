import { formatIsoSeconds } from '#core/names.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import { parseRestoreMark, type RestoreMark } from '#core/restore/state.ts';
import { type PostgresSource, parseConnection } from '#io/postgres/connection.ts';
import { withDatabaseServer } from '#io/postgres/servers/database-server.ts';
import type { ToolOptions } from '#io/postgres/tools.ts';
import { readRecoveryStatus } from '#io/postgres/wal/restored.ts';

/** Reads the marks of the restores that are in place on a server. Rejects with a subclass of `CaptureFailed`. */
export async function listCompletedRestores(source: PostgresSource, tools: ToolOptions): Promise<RestoreMark[]> {
  const databases = await withDatabaseServer(source, tools, (server) => server.listDatabases());
  return databases.flatMap(({ comment }) => {
    const mark = parseRestoreMark(comment);
    return mark?.state === 'replaced' || mark?.state === 'in-place' ? [mark] : [];
  });
}

/** A database with a comment of its own gets no mark. Its server may show the restore. A volume's does not, so the record counts. */
export async function readUnmarkedRestoreTime(
  { sealedAt, createdAt }: RestorePlan,
  source: PostgresSource,
  environment: NodeJS.ProcessEnv,
  readRecordedTime: () => Promise<number | undefined>,
): Promise<number | undefined> {
  const databases = await withDatabaseServer(source, { environment }, (server) => server.listDatabases());
  const comment = databases.find(({ name }) => name === parseConnection(source).database)?.comment;
  if (!comment || parseRestoreMark(comment) !== undefined) return undefined;
  const { since = 0 } = await readRecoveryStatus(source, formatIsoSeconds(Date.parse(sealedAt)), environment);
  return since >= Date.parse(createdAt) ? since : readRecordedTime();
}
