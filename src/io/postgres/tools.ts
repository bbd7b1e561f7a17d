import { type FileHandle, mkdtempDisposable, open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Chunking } from '../process/large-pipe.ts';
import {
  INHERITED_FILE,
  type LargeOutputProgram,
  type Program,
  type ProgramCommand,
  startProgram,
  startProgramWithLargeOutput,
} from '../process/program.ts';
import { buildPasswordlessConnectionString, type Connection, redactPassword } from './connection.ts';
import { readCurrentLogin } from './login.ts';
import { requireToolFolder } from './tool-folder.ts';

/** Lets `psql` write even if its user defaults to read-only transactions. */
export const PSQL_WRITES = '--command=SET default_transaction_read_only = off';

/** The PostgreSQL programs that we use. */
export type Tool = 'pg_dump' | 'psql';

export interface ToolOptions {
  /** Environment for the programs, without PostgreSQL's own variables: only the source decides where to connect. */
  readonly environment: NodeJS.ProcessEnv;
}

/**
 * Starts a program that connects to the source. `args` come after the connection's arguments. The password is never on
 * a command line or in our environment: the program inherits an open, unlinked password file. With a `via` command, a
 * shell behind it reads the password from the first line of standard input.
 */
export const startTool = (...call: ToolCall): Promise<Program> => startConnectedTool(startProgram, call);

/** Like `startTool`, for programs that write gigabytes. */
export function startToolWithLargeOutput(
  tool: Tool,
  connection: Connection,
  args: readonly string[],
  options: ToolOptions,
  chunking?: Chunking,
): Promise<LargeOutputProgram> {
  const start = (command: ProgramCommand) => startProgramWithLargeOutput(command, chunking);
  return startConnectedTool(start, [tool, connection, args, options]);
}

type ToolCall = [tool: Tool, connection: Connection, args: readonly string[], options: ToolOptions];

async function startConnectedTool<P extends Pick<Program, 'stdin' | 'ended'>>(
  spawn: (command: ProgramCommand) => P | Promise<P>,
  [tool, given, args, options]: ToolCall,
): Promise<P> {
  const connection = await readCurrentLogin(given);
  const start = async (command: ProgramCommand): Promise<P> => {
    const program = await spawn(command);
    // The caller may not know this password.
    const ended = program.ended.then((end) => ({ ...end, stderr: redactPassword(end.stderr, connection) }));
    return { ...program, ended };
  };
  const { password, via } = connection;
  const environment = getEnvironmentWithoutPgVariables(options);
  const withTarget = [`--dbname=${buildPasswordlessConnectionString(connection)}`, '--no-password', ...args];
  const argv = [...(await resolveToolArgv(tool, connection, options)), ...withTarget];
  if (password === undefined) return start({ argv, environment });
  if (via.length > 0) {
    const program = await start({ argv: [...via, 'sh', '-c', READ_PASSWORD, 'sh', tool, ...withTarget], environment });
    program.stdin.write(`${password}\n`);
    return program;
  }
  await using file = await createUnlinkedPgpassFile(password);
  return await start({ argv, environment: { ...environment, PGPASSFILE: INHERITED_FILE }, file: file.fd });
}

const READ_PASSWORD = 'IFS= read -r PGPASSWORD; export PGPASSWORD; exec "$@"';

/** Starts `tool --version`, locally or through the connection's `via` command. */
export async function startVersionCommand(tool: Tool, connection: Connection, options: ToolOptions): Promise<Program> {
  const argv = [...(await resolveToolArgv(tool, connection, options)), '--version'];
  return startProgram({ argv, environment: getEnvironmentWithoutPgVariables(options) });
}

async function resolveToolArgv(tool: Tool, { via, tools }: Connection, options: ToolOptions): Promise<string[]> {
  return via.length > 0
    ? [...via, tool]
    : [join((await requireToolFolder([tool], tools, options.environment)).folder, tool)];
}

/** Returns the environment without `PG*` variables, so that only the source decides where a program connects. */
export const getEnvironmentWithoutPgVariables = ({ environment }: ToolOptions): NodeJS.ProcessEnv =>
  Object.fromEntries(Object.entries(environment).filter(([name]) => !name.startsWith('PG')));

/** A file that nobody else can open. It disappears with the last process that has it open, even if we are killed. */
async function createUnlinkedPgpassFile(password: string): Promise<FileHandle> {
  const file = await openUnlinkedFile();
  try {
    // Written at position 0, so that the program reads from the start.
    await file.write(`*:*:*:*:${password.replace(/[\\:]/g, '\\$&')}\n`, 0);
    return file;
  } catch (error) {
    await file.close();
    throw error;
  }
}

/** Opens a file and deletes its name before anything is written. */
async function openUnlinkedFile(): Promise<FileHandle> {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'ledgerhold-'));
  return await open(join(folder.path, 'pgpass'), 'wx+', 0o600);
}
