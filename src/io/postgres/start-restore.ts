import { join } from 'node:path';
import type { Connection } from './connection.ts';
import { serverVersion, versionBehind } from './dumps/tool.ts';
import type { LargeProgram, Program, ProgramEnd } from './program.ts';
import { startLargeProgram } from './program.ts';
import { howToInstall, majorOf, NoPostgresTools, type ToolFolder, toolFolders } from './tool-folder.ts';
import { inherited, PSQL_WRITES, startTool, type ToolOptions } from './tools.ts';

/** The version of a custom dump's archive: 1.`minor`. It decides which programs can read it. */
interface ArchiveVersion {
  readonly minor: number;
}

/**
 * Whether a `pg_restore` can read an archive. Source: `K_VERS_1_15` and `K_VERS_1_16` in its `pg_backup_archiver.h`.
 */
const reads = (major: number, { minor }: ArchiveVersion): boolean =>
  major >= (minor >= 16 ? 17 : minor === 15 ? 16 : 12);

/** From version 17 on, `pg_restore` sets `transaction_timeout`, which older servers refuse. */
const suits = (major: number, server: number): boolean => major < 17 || server >= 17;

/**
 * Starts a program that restores a custom dump from its standard input: `pg_restore` with `args`. If the only one that
 * can read the archive does not suit the server, its SQL goes through `psql`. Both stop at the first error, and `ended`
 * has the end of the one that failed first. Rejects with `NoPostgresTools`, or with a subclass of `CaptureFailed` if
 * the server does not answer.
 */
export async function startRestore(
  connection: Connection,
  args: readonly string[],
  archive: ArchiveVersion,
  options: ToolOptions,
): Promise<Program> {
  const server = majorOf(await serverVersion(connection, options));
  if (connection.via.length > 0) {
    const there = majorOf(await versionBehind('pg_restore', connection, options));
    if (reads(there, archive) && suits(there, server)) return startTool('pg_restore', connection, args, options);
  }
  const found = await toolFolders(['pg_restore', 'psql'], connection.tools, options.environment);
  const { major, folder } = toolsToRestore(found, archive, server);
  const here = { ...connection, tools: folder };
  const direct = connection.via.length === 0 && suits(major, server);
  return direct ? startTool('pg_restore', here, args, options) : startPair(folder, here, args, options);
}

/** In this order: the folder in the config, the server's major version, one that needs no `psql`, the newest. */
export function toolsToRestore(found: readonly ToolFolder[], archive: ArchiveVersion, server: number): ToolFolder {
  const able = found.filter(({ major }) => reads(major, archive));
  const best =
    able.find(({ given }) => given) ??
    able.find(({ major }) => major === server) ??
    able.find(({ major }) => suits(major, server)) ??
    able.toSorted((a, b) => b.major - a.major)[0];
  if (best !== undefined) return best;
  const needed = reads(server, archive) ? server : 18;
  throw new NoPostgresTools(
    `no pg_restore on this machine can read this dump, which has archive version 1.${archive.minor}`,
    howToInstall(needed),
  );
}

const PSQL = [
  ...['--no-psqlrc', '--quiet', '--echo-errors', '--set=ON_ERROR_STOP=1', '--output=/dev/null'],
  ...[PSQL_WRITES, '--file=-'],
];

/** Lets `pg_restore` write SQL and `psql` run it. */
async function startPair(
  folder: string,
  connection: Connection,
  args: readonly string[],
  options: ToolOptions,
): Promise<Program> {
  const words = [join(folder, 'pg_restore'), ...args, '--file=-'];
  const reader = await startLargeProgram({ words, environment: inherited(options) });
  try {
    const psql = await startTool('psql', connection, PSQL, options);
    const stop = async () => void (await Promise.all([reader.stop(), psql.stop()]));
    return { stdin: reader.stdin, stdout: psql.stdout, ended: pass(reader, psql), stop };
  } catch (error) {
    await reader.stop();
    throw error;
  }
}

/**
 * Pipes `reader` into `psql`. Resolves to the end of the one that failed first. `psql` gets the end of its input only
 * if the input is complete.
 */
async function pass(reader: LargeProgram, psql: Program): Promise<ProgramEnd> {
  let over = false;
  void psql.ended.then(() => {
    over = true;
  });
  for await (const piece of withoutTimeout(reader.pieces)) {
    if (over) break;
    // Wait until it is written, because the piece is not valid afterwards.
    await new Promise((written) => psql.stdin.write(piece, written));
  }
  if (!over) {
    const end = await reader.ended;
    if (end.status !== 0) {
      await psql.stop();
      return { ...end, program: 'pg_restore' };
    }
    psql.stdin.end();
  }
  const end = await psql.ended;
  await reader.stop();
  return { ...end, program: 'psql' };
}

const TIMEOUT = 'SET transaction_timeout = 0;\n';
/** Every version writes this next, long before the first data. */
const AFTER_TIMEOUT = 'SET client_encoding = ';
/** No dump has a longer preamble. Pass anything else on unchanged. */
const LONGEST_PREAMBLE = 65_536;

/** Removes the statement that servers up to version 16 refuse, but only at the start of a dump. */
export async function* withoutTimeout(pieces: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
  let head: Buffer | undefined = Buffer.alloc(0);
  for await (const piece of pieces) {
    if (head === undefined) {
      yield piece;
      continue;
    }
    head = Buffer.concat([head, piece]);
    const end = head.indexOf(AFTER_TIMEOUT);
    if (end === -1 && head.length < LONGEST_PREAMBLE) continue;
    const before = Math.max(end, 0);
    yield Buffer.from(head.toString('latin1', 0, before).replace(TIMEOUT, ''), 'latin1');
    yield head.subarray(before);
    head = undefined;
  }
  if (head !== undefined) yield head;
}
