import type { Manifest } from '../sets/manifest.ts';
import type { EarlierRestore } from './timeline.ts';

/*
 * A stanza's name does not say which server has archived into it. A server that was set up again under the same name
 * has a newer log than every backup, and none of the node's data.
 */

/** The receipt note with PostgreSQL's system identifier, as an unsigned number. Standbys and physical restores keep it. */
export const SYSTEM_ID_NOTE = 'systemId';

/** The receipt note with the name of the WAL segment that the server was writing. */
export const WAL_SEGMENT_NOTE = 'walSegment';

/** The server whose log an archive has. */
export interface ArchivingServer {
  /** Rounded, because pgBackRest gives it as a JSON number. That loses only bits of a process id. */
  readonly systemId: number;
  readonly major: number;
  /** The name of its oldest archived segment. */
  readonly firstSegment: string | undefined;
  /** The name of the last segment of the server that had the stanza before it, if the repository still has that. */
  readonly predecessorSegment: string | undefined;
}

type Backup = Pick<Manifest, 'facts' | 'sealedAt'>;

/** `initdb` puts the second of its run into the upper half of the identifier. */
export const getCreationTime = ({ systemId }: Pick<ArchivingServer, 'systemId'>): number =>
  Math.floor(systemId / 2 ** 32) * 1000;

/** Whether the backup of a component was taken from this server, or from one that `pg_upgrade` has turned into it. */
export function continuesBackup(server: ArchivingServer, backup: Backup, component: string): boolean {
  return isBackupOfServer(server.systemId, backup, component) || isUpgraded(server, backup, component);
}

export function isBackupOfServer(systemId: number, backup: Backup, component: string): boolean {
  const noted = backup.facts[`${component}.${SYSTEM_ID_NOTE}`];
  // Without the note, all that is known is that no backup is older than its server.
  return noted === undefined
    ? getCreationTime({ systemId }) <= Date.parse(backup.sealedAt)
    : Number(noted) === systemId;
}

/**
 * Whether the node has left this server for a later one, and its log, which ends at `logEnd`, has nothing from after the
 * backup. Such a log still has the last commits if the later server is the empty one.
 */
export function precedesBackup(server: ArchivingServer, logEnd: number, backup: Backup, component: string): boolean {
  const noted = backup.facts[`${component}.${SYSTEM_ID_NOTE}`];
  return noted !== undefined && server.systemId < Number(noted) && logEnd <= Date.parse(backup.sealedAt);
}

/** The digits of a segment's name that follow its timeline. */
const getPosition = (segment: string): string => segment.slice(8);

/** `pg_upgrade` gives a server a new identifier, but continues the log's positions. Those of a new server start again. */
function isUpgraded(server: ArchivingServer, { facts }: Backup, component: string): boolean {
  const earlierMajor = Number.parseInt(facts[`${component}.server`] ?? '', 10);
  const earlierSegment = facts[`${component}.${WAL_SEGMENT_NOTE}`] ?? server.predecessorSegment;
  if (earlierSegment === undefined || server.firstSegment === undefined) return false;

  return server.major > earlierMajor && getPosition(server.firstSegment) > getPosition(earlierSegment);
}

/** Whether a restore since the backup can have put the data on this server, and its log, which ends at `logEnd`, has it. */
export function isFilledByRestore(
  server: ArchivingServer,
  logEnd: number,
  backup: Backup,
  restores: readonly EarlierRestore[],
): boolean {
  const since = Math.max(Date.parse(backup.sealedAt), getCreationTime(server));
  return restores.some(({ at, to, undone }) => {
    // A restore to a time before this server existed has replayed the log of another.
    const isInLog = to === undefined ? at <= logEnd : to > getCreationTime(server);
    return undone === undefined && at >= since && isInLog;
  });
}
