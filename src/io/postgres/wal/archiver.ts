import { RECOVERY_TARGETS } from '../../../core/restore/server-steps.ts';
import { literal, type Session } from '../sessions/session.ts';

/** What a server says of its own archiving. */
export interface Archiver {
  /** Major version. */
  readonly major: number;
  readonly isOn: boolean;
  /** The last attempt has failed. */
  readonly isFailing: boolean;
  /** The last file of the log that `archive_command` has accepted. Undefined if that is not known. */
  readonly lastArchived: string | undefined;
  /** The setting with a recovery target, if a restore has left one. */
  readonly recoveryTarget: string | undefined;
}

export async function readArchiver(session: Session): Promise<Archiver> {
  const [[version, mode, isFailing, lastArchived, recoveryTarget] = []] = await session.rows(
    `SELECT current_setting('server_version_num')::int / 10000, current_setting('archive_mode'),
       coalesce(last_failed_time > coalesce(last_archived_time, '-infinity'), false),
       substring(last_archived_wal FROM '^[0-9A-F]{24}$'),
       (SELECT min(name) FROM pg_settings WHERE name IN (${RECOVERY_TARGETS.map(literal).join(', ')}) AND setting <> '')
     FROM pg_stat_archiver`,
  );
  return {
    major: Number(version),
    isOn: mode !== 'off',
    isFailing: isFailing === 't',
    lastArchived: lastArchived ?? undefined,
    recoveryTarget: recoveryTarget ?? undefined,
  };
}
