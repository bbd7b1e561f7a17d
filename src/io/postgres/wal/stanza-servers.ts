import type { ServerRecovery } from '#core/restore/server-steps.ts';
import type { Info } from './backrest.ts';

// After `stanza-upgrade`, a repository has one log for each server that has had the stanza. Only the last one grows.

/** For each repository: its logs that have segments, oldest first. */
export function listLogsOfRepositories({ archive }: Info): Info['archive'][] {
  const logs = archive.filter(({ max }) => max !== null).toSorted((a, b) => a.database.id - b.database.id);
  return [...Map.groupBy(logs, ({ database }) => database['repo-key']).values()];
}

export const countServers = (info: Info): number =>
  Math.max(0, ...listLogsOfRepositories(info).map(({ length }) => length));

/** The logs as they were before the last `count` servers had the stanza. */
export const omitLaterServers = (info: Info, count: number): Info['archive'] =>
  listLogsOfRepositories(info).flatMap((logs) => logs.slice(0, Math.max(0, logs.length - count)));

/** How many servers have had the stanza after that of a base backup. 0 if the repository lacks that backup. */
export function countLaterServers(info: Info, { repo, backup }: Pick<ServerRecovery, 'repo' | 'backup'>): number {
  const own = info.backup.find(({ label, database }) => label === backup && database['repo-key'] === repo)?.database;
  if (own === undefined) return 0;

  const logs = listLogsOfRepositories(info).flat();
  return logs.filter(({ database }) => database['repo-key'] === repo && database.id > own.id).length;
}
