import { join } from 'node:path';
import type { LargeOutputProgram, Program, ProgramEnd } from '../process/program.ts';
import { startProgramWithLargeOutput } from '../process/program.ts';
import type { Connection } from './connection.ts';
import { queryServerVersion, queryVersionViaCommand } from './dumps/tool.ts';
import {
  formatInstallRemedy,
  listToolFolders,
  NoPostgresTools,
  parseMajorVersion,
  type ToolFolder,
} from './tool-folder.ts';
import { getEnvironmentWithoutPgVariables, PSQL_WRITES, startTool, type ToolOptions } from './tools.ts';

/** The version of a custom dump's archive: 1.`minor`. It decides which programs can read it. */
interface ArchiveVersion {
  readonly minor: number;
}

/**
 * Whether a `pg_restore` can read an archive. Source: `K_VERS_1_15` and `K_VERS_1_16` in its `pg_backup_archiver.h`.
 */
const canReadArchive = (pgRestoreMajor: number, { minor }: ArchiveVersion): boolean =>
  pgRestoreMajor >= (minor >= 16 ? 17 : minor === 15 ? 16 : 12);

/** From version 17 on, `pg_restore` sets `transaction_timeout`, which older servers refuse. */
const isCompatibleWithServer = (pgRestoreMajor: number, serverMajor: number): boolean =>
  pgRestoreMajor < 17 || serverMajor >= 17;

/**
 * Starts a program that restores a custom dump from its standard input: `pg_restore` with `args`. If the only one that
 * can read the archive is too new for the server, its SQL is piped through `psql`. Both stop at the first error, and
 * `ended` describes the one that failed first. Rejects with `NoPostgresTools`, or with a subclass of `CaptureFailed` if
 * the server does not answer.
 */
export async function startPgRestoreFromStdin(
  connection: Connection,
  args: readonly string[],
  archive: ArchiveVersion,
  options: ToolOptions,
): Promise<Program> {
  const server = parseMajorVersion(await queryServerVersion(connection, options));
  if (connection.via.length > 0) {
    const remoteMajor = parseMajorVersion(await queryVersionViaCommand('pg_restore', connection, options));
    if (canReadArchive(remoteMajor, archive) && isCompatibleWithServer(remoteMajor, server))
      return startTool('pg_restore', connection, args, options);
  }
  const found = await listToolFolders(['pg_restore', 'psql'], connection.tools, options.environment);
  const { major, folder } = selectRestoreTools(found, archive, server);
  const local = { ...connection, tools: folder };
  const direct = connection.via.length === 0 && isCompatibleWithServer(major, server);
  return direct ? startTool('pg_restore', local, args, options) : startRestoreViaPsql(folder, local, args, options);
}

/** Prefers, in this order: the configured folder, the server's major version, one that needs no `psql`, the newest. */
export function selectRestoreTools(
  found: readonly ToolFolder[],
  archive: ArchiveVersion,
  serverMajor: number,
): ToolFolder {
  const capable = found.filter(({ major }) => canReadArchive(major, archive));
  const best =
    capable.find(({ given }) => given) ??
    capable.find(({ major }) => major === serverMajor) ??
    capable.find(({ major }) => isCompatibleWithServer(major, serverMajor)) ??
    capable.toSorted((a, b) => b.major - a.major)[0];
  if (best !== undefined) return best;
  const needed = canReadArchive(serverMajor, archive) ? serverMajor : 18;
  throw new NoPostgresTools(
    `no pg_restore on this machine can read this dump, which has archive version 1.${archive.minor}`,
    formatInstallRemedy(needed),
  );
}

const PSQL_ARGS = [
  '--no-psqlrc',
  '--quiet',
  '--echo-errors',
  '--set=ON_ERROR_STOP=1',
  '--output=/dev/null',
  PSQL_WRITES,
  '--file=-',
];

/** Lets `pg_restore` write SQL and `psql` run it. */
async function startRestoreViaPsql(
  binFolder: string,
  connection: Connection,
  args: readonly string[],
  options: ToolOptions,
): Promise<Program> {
  const argv = [join(binFolder, 'pg_restore'), ...args, '--file=-'];
  const reader = await startProgramWithLargeOutput({ argv, environment: getEnvironmentWithoutPgVariables(options) });
  try {
    const psql = await startTool('psql', connection, PSQL_ARGS, options);
    const stopPgRestoreAndPsql = async () => void (await Promise.all([reader.stop(), psql.stop()]));
    return { stdin: reader.stdin, stdout: psql.stdout, ended: pipeIntoPsql(reader, psql), stop: stopPgRestoreAndPsql };
  } catch (error) {
    await reader.stop();
    throw error;
  }
}

/**
 * Pipes `pg_restore` into `psql`. Resolves to the exit of the one that failed first. `psql`'s stdin is closed normally
 * only if `pg_restore` succeeded.
 */
async function pipeIntoPsql(pgRestore: LargeOutputProgram, psql: Program): Promise<ProgramEnd> {
  let psqlExited = false;
  void psql.ended.then(() => {
    psqlExited = true;
  });
  for await (const chunk of stripTransactionTimeout(pgRestore.chunks)) {
    if (psqlExited) break;
    // Await the write, because the chunk's buffer is reused afterwards.
    await new Promise((written) => psql.stdin.write(chunk, written));
  }
  if (!psqlExited) {
    const end = await pgRestore.ended;
    if (end.status !== 0) {
      await psql.stop();
      return { ...end, program: 'pg_restore' };
    }
    psql.stdin.end();
  }
  const end = await psql.ended;
  await pgRestore.stop();
  return { ...end, program: 'psql' };
}

const TIMEOUT = 'SET transaction_timeout = 0;\n';
/** The statement that follows the timeout settings in every SQL dump. The search for them stops there. */
const AFTER_TIMEOUT = 'SET client_encoding = ';
/** Limit for the SET statements at the start of an SQL dump. Beyond it, the dump is passed on unchanged. */
const MAX_PREAMBLE_BYTES = 65_536;

/** Removes `SET transaction_timeout`, which servers up to version 16 reject, from the preamble of an SQL dump. */
export async function* stripTransactionTimeout(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
  let head: Buffer | undefined = Buffer.alloc(0);
  for await (const chunk of chunks) {
    if (head === undefined) {
      yield chunk;
      continue;
    }
    head = Buffer.concat([head, chunk]);
    const end = head.indexOf(AFTER_TIMEOUT);
    if (end === -1 && head.length < MAX_PREAMBLE_BYTES) continue;
    const before = Math.max(end, 0);
    yield Buffer.from(head.toString('latin1', 0, before).replace(TIMEOUT, ''), 'latin1');
    yield head.subarray(before);
    head = undefined;
  }
  if (head !== undefined) yield head;
}
