import { formatBytes } from '../format-bytes.ts';
import { formatSeconds } from '../time/format-seconds.ts';

/** Measured on Canton's schema: a database of 500 GB gives a dump of 135 GB in 80 minutes. */
const DUMPED_BYTES_PER_SECOND = 500e9 / 4800;
const STORED_SHARE = 0.27;
const MAX_DUMPED_BYTES = 50e9;

export const OUTGROWN_REMEDY = 'Back it up with pgBackRest or volume snapshots: docs/pgbackrest.md compares them.';

/** What dumps of a database cost, if it has outgrown them. */
export function describeOutgrownDump(component: string, bytes: number, everySeconds: number): string | undefined {
  if (!(bytes >= MAX_DUMPED_BYTES)) return undefined;
  const seconds = Math.round(bytes / DUMPED_BYTES_PER_SECOND / 60) * 60;
  const cost = `takes about ${formatSeconds(seconds)} and stores about ${formatBytes(bytes * STORED_SHARE)}`;
  return `${component} has outgrown dumps: at ${formatBytes(bytes)}, each one ${cost}, every ${formatSeconds(everySeconds)}`;
}
