import type { DumpJobNotes } from '../sets/dump-jobs.ts';
import { advise, type Remedy, setting } from './remedy.ts';

/** For the slowest dump of a backup that takes too long. Undefined if more connections would not help. */
export function adviseDumpJobs(notes: DumpJobNotes = {}, configuredJobs: number | undefined): Remedy | undefined {
  const isLimited = notes.limitedBy === 'connection';

  if (configuredJobs === undefined) {
    if (notes.suggestedJobsUnused !== undefined)
      return advise`The dump could not use several connections: ${notes.suggestedJobsUnused}.`;
  } else if (configuredJobs > 1) {
    if (isLimited)
      return advise`That backup was taken before ${setting('dumpJobs')} was set, so check again after the next one.`;
    return notes.dumpJobsUnused && advise`The dump did not use ${setting('dumpJobs')}: ${notes.dumpJobsUnused}.`;
  }

  if (!isLimited) return undefined;
  return advise`One connection limits the dump, so ${setting('dumpJobs', '4')} for the node would shorten it. The server then needs 5 more connections and up to 4 cores for each dump, and the large tables displace other data from its cache.`;
}
