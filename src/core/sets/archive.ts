import type { Manifest } from './manifest.ts';

/** The note with which each dump of an archive names the node in RDS that it was taken from. */
export const ARCHIVE_NOTE = 'archiveOf';

/** The node that a backup is an archive of. Undefined for every other backup. */
export const findArchivedNode = ({ facts }: Pick<Manifest, 'facts'>): string | undefined =>
  Object.entries(facts).find(([name]) => name.endsWith(`.${ARCHIVE_NOTE}`))?.[1];
