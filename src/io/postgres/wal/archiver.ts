import { RECOVERY_TARGETS } from '#core/restore/server-steps.ts';
import { quoteLiteral } from '../sessions/session.ts';
import { type Session } from '../sessions/session-port.ts';

/** The state of a server's WAL archiving, from `pg_stat_archiver`. */
export interface WalArchiverStatus {
  /** Major version. */
  readonly major: number;
  readonly isOn: boolean;
  /** Whether the server's last attempt to archive a WAL segment failed. */
  readonly isFailing: boolean;
  /** `archive_timeout`. With 0, a segment is archived only when it is full. */
  readonly timeoutSeconds: number;
  /** The last WAL segment that `archive_command` has accepted. Undefined if that is not known. */
  readonly lastArchived: string | undefined;
  /** The name of a recovery target setting that an earlier restore has left behind, if any. */
  readonly recoveryTarget: string | undefined;
}

export async function readArchiver(session: Session): Promise<WalArchiverStatus> {
  const [[version, mode, isFailing, lastArchived, recoveryTarget, timeout] = []] = await session.queryRows(
    `SELECT current_setting('server_version_num')::int / 10000, current_setting('archive_mode'),
       coalesce(last_failed_time > coalesce(last_archived_time, '-infinity'), false),
       substring(last_archived_wal FROM '^[0-9A-F]{24}$'),
       (SELECT min(name) FROM pg_settings WHERE name IN (${RECOVERY_TARGETS.map(quoteLiteral).join(', ')}) AND setting <> ''),
       (SELECT setting FROM pg_settings WHERE name = 'archive_timeout')
     FROM pg_stat_archiver`,
  );
  return {
    major: Number(version),
    isOn: mode !== 'off',
    isFailing: isFailing === 't',
    timeoutSeconds: Number(timeout),
    lastArchived: lastArchived ?? undefined,
    recoveryTarget: recoveryTarget ?? undefined,
  };
}
