import * as z from 'zod';
import { type ConcurrentDumps, countAffordableJobs, findConnectionShortage } from '#core/sets/dump-jobs.ts';
import type { SnapshotReader } from './snapshot-reader.ts';

/** The node's role is subject to the database's limit, even if the dump's is a superuser. */
const LIMITS = `WITH sessions AS MATERIALIZED (
    SELECT datid, usesysid, application_name = 'ledgerhold' AS is_ours FROM pg_stat_activity
    WHERE datid IS NOT NULL AND usesysid IS NOT NULL),
  limits (scope, allowed, role_id, database_id) AS (
    SELECT 'server', current_setting('max_connections')::int - current_setting('superuser_reserved_connections')::int
      - coalesce(current_setting('reserved_connections', true)::int, 0), NULL::oid, NULL::oid
    UNION ALL SELECT 'role', rolconnlimit, oid, NULL FROM pg_roles
      WHERE rolname = session_user AND rolconnlimit >= 0 AND NOT rolsuper
    UNION ALL SELECT 'database', datconnlimit, NULL, oid FROM pg_database
      WHERE datname = current_database() AND datconnlimit >= 0)
  SELECT json_agg(counted) FROM (
    SELECT scope, allowed - count(datid) AS free, count(*) FILTER (WHERE is_ours) AS ours
    FROM limits LEFT JOIN sessions ON usesysid = coalesce(role_id, usesysid) AND datid = coalesce(database_id, datid)
    GROUP BY scope, allowed ORDER BY scope DESC) counted;`;

const Limits = z.array(z.object({ scope: z.enum(['server', 'role', 'database']), free: z.number(), ours: z.number() }));

export interface JobRequest {
  readonly jobs: number;
  /** No setting asks for `jobs`, so the dump takes fewer if connections are scarce. */
  readonly isSuggested: boolean;
  readonly concurrent: ConcurrentDumps | undefined;
}

/**
 * Resolves to the number of readers, or rejects if the server has too few connections. Call it when the snapshot, the
 * first `pg_dump` and the first reader are connected.
 */
export async function fitJobsToServer(leader: SnapshotReader, request: JobRequest): Promise<number> {
  const { isSuggested, concurrent } = request;
  const limits = Limits.parse(JSON.parse(await leader.query(LIMITS)));

  const jobs = isSuggested ? Math.min(request.jobs, countAffordableJobs(limits, concurrent)) : request.jobs;
  if (jobs < 2) throw new Error('it would take more than a quarter of the free connections');

  const shortage = findConnectionShortage(limits, jobs, concurrent);
  if (shortage !== undefined) throw new Error(shortage);
  return jobs;
}
