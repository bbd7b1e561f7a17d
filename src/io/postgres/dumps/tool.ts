import { text } from 'node:stream/consumers';
import { dropFailure } from '#core/errors.ts';
import { CaptureFailed } from '#core/sets/receipts.ts';
import { maskCommand } from '#core/text/mask-command.ts';
import type { Program, ProgramEnd } from '../../process/program.ts';
import { type Connection, type PostgresSource, parseConnection } from '../connection.ts';
import { ToolOlderThanServer } from '../errors.ts';
import { createToolError } from '../failures.ts';
import { connectWithCurrentLogin } from '../login.ts';
import { openSession, queryRequiredValue } from '../sessions/session.ts';
import { GREETING_MINUTES, waitForAnswer } from '../sessions/timeout.ts';
import {
  extractVersion,
  formatInstallRemedy,
  listToolFolders,
  NoPostgresTools,
  parseMajorVersion,
  type ToolFolder,
} from '../tool-folder.ts';
import { startTool, startVersionCommand, type ToolOptions } from '../tools.ts';

/** The program that dumps a server. */
interface DumpTool {
  /** Such as `15.18`. */
  readonly version: string;
  /** The connection, with the folder of the programs. */
  readonly connection: Connection;
}

/**
 * Finds the `pg_dump` for a server's version: the one in the source's folder, or else the server's major version, or
 * else the next newer one. With a `via` command, uses that command's `pg_dump`. Rejects with `NoPostgresTools`, or with
 * `ToolOlderThanServer`, because `pg_dump` cannot dump newer servers.
 */
export async function requireCompatiblePgDump(
  connection: Connection,
  serverVersion: string,
  options: ToolOptions,
): Promise<DumpTool> {
  const server = parseMajorVersion(serverVersion);
  if (connection.via.length > 0) {
    const version = await queryVersionViaCommand(connection, options);
    if (parseMajorVersion(version) < server)
      throw createToolTooOldError(
        version,
        serverVersion,
        `\`${maskCommand(connection.via.join(' '))}\``,
        `Install the programs of PostgreSQL ${server} where \`via\` runs them.`,
      );
    return { version, connection };
  }
  const found = await listToolFolders(['pg_dump'], connection.tools, options.environment);
  const { version, folder } = selectOldestCompatibleToolFolder(found, connection.tools, serverVersion);
  return { version, connection: { ...connection, tools: folder } };
}

/** Rejects like `requireCompatiblePgDump`. Ignores a server that does not answer, because the capture tries again later. */
export async function assertCompatiblePgDumpIfReachable(source: PostgresSource, options: ToolOptions): Promise<void> {
  const connection = parseConnection(source);
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the capture checks this again
  const version = await queryServerVersion(connection, options).catch(dropFailure(CaptureFailed));
  if (version !== undefined) await requireCompatiblePgDump(connection, version, options);
}

/**
 * Lets `pg_dump` log in and dump nothing, if the connection uses certificates: libpq has rules of its own for their files.
 * Rejects like a dump.
 */
export async function assertPgDumpAcceptsCertificates(connection: Connection, options: ToolOptions): Promise<void> {
  if ((connection.clientCertificate ?? connection.sslRootCert) === undefined) return;
  await connectWithCurrentLogin(connection, async (current) => {
    const program = await startTool('pg_dump', current, ['--schema-only', '--exclude-schema=*'], options);
    const [, end] = await runToEnd(program, connection);
    if (end.status !== 0) throw createToolError('pg_dump', end, connection);
  });
}

/** Resolves to a text such as `15.18 (Debian 15.18-0+deb12u1)`. Rejects with a subclass of `CaptureFailed`. */
export async function queryServerVersion(connection: Connection, options: ToolOptions): Promise<string> {
  await using session = await openSession(connection, options);
  return await queryRequiredValue(session, "SELECT current_setting('server_version')");
}

/**
 * Selects the oldest tools that can dump the server. If a folder is configured, it is the only candidate. Throws like
 * `requireCompatiblePgDump`.
 */
export function selectOldestCompatibleToolFolder(
  found: readonly ToolFolder[],
  configuredFolder: string | undefined,
  serverVersion: string,
): ToolFolder {
  const server = parseMajorVersion(serverVersion);
  const candidates = configuredFolder === undefined ? found : found.filter(({ folder }) => folder === configuredFolder);
  const [best] = candidates.filter(({ major }) => major >= server).toSorted((a, b) => a.major - b.major);
  if (best !== undefined) return best;
  const [newest] = candidates.toSorted((a, b) => b.major - a.major);
  const remedy = `${configuredFolder === undefined ? '' : 'Correct or remove `tools`. '}${formatInstallRemedy(server)}`;
  if (newest !== undefined) throw createToolTooOldError(newest.version, serverVersion, newest.folder, remedy);
  throw new NoPostgresTools(
    `there is no pg_dump ${configuredFolder === undefined ? 'on this machine' : `in ${configuredFolder}`}`,
    remedy,
  );
}

const createToolTooOldError = (toolVersion: string, serverVersion: string, toolLocation: string, remedy: string) =>
  new ToolOlderThanServer(
    `pg_dump in ${toolLocation} has version ${toolVersion}, which cannot dump a server of version ${extractVersion(serverVersion)}`,
    remedy,
  );

/** Runs `pg_dump --version` through the connection's `via` command. */
async function queryVersionViaCommand(connection: Connection, options: ToolOptions): Promise<string> {
  const [stdout, end] = await runToEnd(await startVersionCommand('pg_dump', connection, options), connection);
  if (end.status !== 0 || !/\d/.test(stdout)) throw createToolError('pg_dump --version', end, connection);
  return extractVersion(stdout);
}

async function runToEnd(program: Program, connection: Connection): Promise<[string, ProgramEnd]> {
  program.stdin.end();
  try {
    return await waitForAnswer(Promise.all([text(program.stdout), program.ended]), GREETING_MINUTES, connection);
  } finally {
    await program.stop();
  }
}
