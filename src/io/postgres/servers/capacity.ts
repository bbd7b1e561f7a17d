import { availableParallelism } from 'node:os';
import { queryRequiredValue } from '../sessions/session.ts';
import type { Session } from '../sessions/session-port.ts';

/** What limits the jobs of a restore on a server. */
export interface ServerCapacity {
  /** Undefined if the server does not tell. */
  readonly cores: number | undefined;
  /** How many more connections this user can open. */
  readonly freeConnections: number;
}

/** One core of this machine decrypts and decompresses about as fast as four cores of a server load. */
const JOBS_PER_LOCAL_CORE = 4;
/** Beyond this, the server's disk and log are the limit. */
const MAX_DEFAULT_JOBS = 16;

/** Chooses how many statements run at once on a server. Each of its `databases` may open that many connections. */
export function chooseJobs(
  requested: number | undefined,
  { cores, freeConnections }: ServerCapacity,
  databases = 1,
  localCores = availableParallelism(),
): number {
  // One job more than cores keeps them busy while another waits for the disk.
  const wanted = requested ?? Math.min((cores ?? localCores) + 1, JOBS_PER_LOCAL_CORE * localCores, MAX_DEFAULT_JOBS);
  // Each database keeps one in reserve, for connecting and for the checks that run meanwhile.
  return Math.max(1, Math.min(wanted, Math.floor(freeConnections / databases) - 1));
}

const FREE_CONNECTIONS_SQL = `
  SELECT least(
    current_setting('max_connections')::int - current_setting('superuser_reserved_connections')::int
      - coalesce(current_setting('reserved_connections', true)::int, 0)
      - (SELECT count(*) FROM pg_stat_activity WHERE datid IS NOT NULL AND usesysid IS NOT NULL),
    (SELECT rolconnlimit - (SELECT count(*) FROM pg_stat_activity WHERE usesysid = r.oid)
     FROM pg_roles r WHERE rolname = session_user AND rolconnlimit >= 0 AND NOT rolsuper))`;

/** SQL has no function for the number of cores. A superuser can read Linux's files for the process and its container. */
const CPU_FILES_SQL = `
  SELECT pg_read_file('/proc/self/status', 0, 65536, true), pg_read_file('/sys/fs/cgroup/cpu.max', 0, 100, true)`;
const MAY_READ_FILES_SQL = `
  SELECT has_function_privilege('pg_read_file(text, bigint, bigint, boolean)', 'EXECUTE')
    AND pg_has_role('pg_read_server_files', 'USAGE')`;

export async function queryServerCapacity(session: Session): Promise<ServerCapacity> {
  const freeConnections = Number(await queryRequiredValue(session, FREE_CONNECTIONS_SQL));
  const mayReadFiles = (await queryRequiredValue(session, MAY_READ_FILES_SQL)) === 't';
  const [[status, quota] = []] = mayReadFiles ? await session.queryRows(CPU_FILES_SQL) : [];
  return { freeConnections, cores: parseCores(status ?? '', quota ?? '') };
}

/** Counts the cores that a process may use, up to its cgroup's quota. */
export function parseCores(processStatus: string, cpuMax: string): number | undefined {
  const ranges = /^Cpus_allowed_list:\s*(\S+)$/m.exec(processStatus)?.[1]?.split(',');
  const cores = ranges?.reduce((sum, range) => {
    const [first = 0, last = first] = range.split('-').map(Number);
    return sum + last - first + 1;
  }, 0);
  const [, quota, period] = /^(\d+) (\d+)/.exec(cpuMax) ?? [];
  return cores === undefined || quota === undefined
    ? cores
    : Math.min(cores, Math.ceil(Number(quota) / Number(period)));
}
