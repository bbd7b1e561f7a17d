import { readFile, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { runProgram } from '../../process/program.ts';
import type { Connection } from '../connection.ts';
import type { Session } from '../sessions/session-port.ts';
import type { ToolOptions } from '../tools.ts';

/** Free disk space in a server's data folder. Undefined on another machine, or without permission to see it. */
export async function queryFreeSpace(
  session: Session,
  { host, port, via }: Connection,
  { environment }: ToolOptions,
): Promise<number | undefined> {
  const [row] = await session.queryRows(
    `SELECT (SELECT setting FROM pg_settings WHERE name = 'data_directory'), pg_backend_pid()`,
  );
  // An ordinary user may not see the setting, but the server's processes run in that folder.
  const process = `/proc/${row?.[1]}/cwd`;
  const folder = row?.[0] || process;
  if (via.length > 0) return readFreeSpaceViaDf([...via, 'df', '-Pk', folder], environment);
  if (!host.startsWith('/') && !/^(?:localhost|127\..*|::1)$/.test(host)) return undefined;
  // If the server runs in a container, its pid may belong to an unrelated process on this machine.
  if (folder === process && !(await hasPostmasterPidWithPort(folder, port))) return undefined;
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- callers say that the free space is not known
  const found = await statfs(folder).catch(() => undefined);
  return found === undefined ? undefined : found.bavail * found.bsize;
}

/** A load writes about its own size to the log, which grows from `min_wal_size` up to `max_wal_size`. */
export async function queryLogGrowth(session: Session, loadedBytes: number): Promise<number> {
  const [[least, most] = []] = await session.queryRows(
    "SELECT pg_size_bytes(current_setting('min_wal_size')), pg_size_bytes(current_setting('max_wal_size'))",
  );
  return Math.max(0, Math.min(loadedBytes, Number(most)) - Number(least));
}

/** Whether the folder belongs to the PostgreSQL server on `port`, according to line 4 of its `postmaster.pid`. */
async function hasPostmasterPidWithPort(folder: string, port: number): Promise<boolean> {
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- callers say that the free space is not known
  const lines = await readFile(join(folder, 'postmaster.pid'), 'utf8').catch(() => '');
  return lines.split('\n')[3] === String(port);
}

/** Reads the fourth column of POSIX's `df`. */
async function readFreeSpaceViaDf(
  argv: readonly string[],
  environment: NodeJS.ProcessEnv,
): Promise<number | undefined> {
  const { stdout } = await runProgram({ argv, environment });
  const kibibytes = stdout.toString().trim().split('\n').at(-1)?.split(/\s+/)[3];
  return /^\d+$/.test(kibibytes ?? '') ? Number(kibibytes) * 1024 : undefined;
}
