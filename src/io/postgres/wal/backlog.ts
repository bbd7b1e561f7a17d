import { queryRequiredValue } from '../sessions/session.ts';
import type { Session } from '../sessions/session-port.ts';

const OLDEST_READY_SQL = `SELECT extract(epoch FROM now() - min(modification)) FROM pg_ls_archive_statusdir()
  WHERE name LIKE '%.ready'`;

/**
 * Without `pg_monitor`, the time since the last success stands in. An idle server has an old one too, so it counts only
 * if the archiver has failed, or if two finished files wait: a file's name without its timeline is its position.
 * A failing command is tried three times a minute, so few failures also mean a short time.
 */
const LAST_SUCCESS_SQL = `SELECT least(extract(epoch FROM now() - greatest(last_archived_time, pg_postmaster_start_time())),
    CASE WHEN last_failed_time > coalesce(last_archived_time, '-infinity') THEN failed_count * 30 END)
  FROM pg_stat_archiver
  WHERE last_failed_time > coalesce(last_archived_time, '-infinity')
    OR substr(last_archived_wal, 9, 16) COLLATE "C" < substr(pg_walfile_name('0/0'::pg_lsn + greatest(1,
      pg_current_wal_lsn() - '0/0'::pg_lsn - 2 * pg_size_bytes(current_setting('wal_segment_size')))), 9, 16)`;

/** For how long a finished log file has waited for `archive_command`, by the server's clock. 0 if none waits, undefined if unknown. */
export async function readArchiveWaitSeconds(session: Session): Promise<number | undefined> {
  const access = await queryRequiredValue(
    session,
    `SELECT CASE WHEN pg_is_in_recovery() THEN 'none'
      WHEN has_function_privilege(to_regprocedure('pg_ls_archive_statusdir()'), 'EXECUTE') THEN 'files'
      WHEN current_setting('server_version_num')::int >= 140000 THEN 'statistics' ELSE 'none' END`,
  );
  if (access === 'none') return undefined;
  const [[seconds] = []] = await session.queryRows(access === 'files' ? OLDEST_READY_SQL : LAST_SUCCESS_SQL);
  return Math.round(Number(seconds ?? 0));
}
