import { text } from 'node:stream/consumers';
import { CaptureFailed } from '../../../core/sets/receipts.ts';
import { type Connection, connectionOf, type PostgresSource } from '../connection.ts';
import { ToolOlderThanServer } from '../errors.ts';
import { toolFailed } from '../failures.ts';
import { oneValue, openSession } from '../sessions/session.ts';
import { howToInstall, majorOf, NoPostgresTools, type ToolFolder, toolFolders, versionIn } from '../tool-folder.ts';
import { startForVersion, type Tool, type ToolOptions } from '../tools.ts';

/** The program that dumps a server. */
interface DumpTool {
  /** Such as `15.18`. */
  readonly version: string;
  /** The connection, with the folder of the programs. */
  readonly connection: Connection;
}

/**
 * Finds the `pg_dump` for a server's version: the one in the source's folder, or else the server's major version, or
 * else the next newer one. If a command runs the programs, it is the one there. Rejects with `NoPostgresTools`, or with
 * `ToolOlderThanServer`, because `pg_dump` cannot dump newer servers.
 */
export async function dumpToolFor(
  connection: Connection,
  serverVersion: string,
  options: ToolOptions,
): Promise<DumpTool> {
  const server = majorOf(serverVersion);
  if (connection.via.length > 0) {
    const version = await versionBehind('pg_dump', connection, options);
    if (majorOf(version) < server) throw tooOld(version, serverVersion, `\`${connection.via.join(' ')}\``);
    return { version, connection };
  }
  const found = await toolFolders(['pg_dump'], connection.tools, options.environment);
  const { version, folder } = toolsToDump(found, connection.tools, serverVersion);
  return { version, connection: { ...connection, tools: folder } };
}

/** Rejects like `dumpToolFor`. Ignores a server that does not answer, because the capture tries again later. */
export async function checkDumpTool(source: PostgresSource, options: ToolOptions): Promise<void> {
  const connection = connectionOf(source);
  const version = await serverVersion(connection, options).catch((error: unknown) => {
    if (error instanceof CaptureFailed) return undefined;
    throw error;
  });
  if (version !== undefined) await dumpToolFor(connection, version, options);
}

/** Such as `15.18 (Debian 15.18-0+deb12u1)`. Rejects with a subclass of `CaptureFailed`. */
export async function serverVersion(connection: Connection, options: ToolOptions): Promise<string> {
  const session = await openSession(connection, options);
  try {
    return await oneValue(session, "SELECT current_setting('server_version')");
  } finally {
    await session.close();
  }
}

/** Throws like `dumpToolFor`. */
export function toolsToDump(
  found: readonly ToolFolder[],
  given: string | undefined,
  serverVersion: string,
): ToolFolder {
  const server = majorOf(serverVersion);
  const asked = given === undefined ? found : found.filter(({ folder }) => folder === given);
  const [best] = asked.filter(({ major }) => major >= server).toSorted((a, b) => a.major - b.major);
  if (best !== undefined) return best;
  const [newest] = asked.toSorted((a, b) => b.major - a.major);
  if (newest !== undefined) throw tooOld(newest.version, serverVersion, newest.folder);
  throw new NoPostgresTools(
    `there is no pg_dump ${given === undefined ? 'on this machine' : `in ${given}`}`,
    howToInstall(server),
  );
}

const tooOld = (tool: string, server: string, where: string) =>
  new ToolOlderThanServer(
    `pg_dump in ${where} has version ${tool}, which cannot dump a server of version ${versionIn(server)}`,
    howToInstall(majorOf(server)),
  );

/** Asks a program that the connection's command runs for its version. */
export async function versionBehind(tool: Tool, connection: Connection, options: ToolOptions): Promise<string> {
  const program = await startForVersion(tool, connection, options);
  program.stdin.end();
  const says = await text(program.stdout);
  const end = await program.ended;
  if (end.status !== 0 || !/\d/.test(says)) throw toolFailed(`${tool} --version`, end, connection);
  return versionIn(says);
}
