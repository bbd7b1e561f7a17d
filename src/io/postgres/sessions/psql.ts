import { randomBytes } from 'node:crypto';
import { createInterface } from 'node:readline';
import pLimit from 'p-limit';
import { waitAtMost } from '../../async/time-limit.ts';
import type { Program } from '../../process/program.ts';
import type { Connection } from '../connection.ts';
import { parseCopyLine } from '../dumps/copy-text.ts';
import { DatabaseUnavailable, PostgresToolFailed } from '../errors.ts';
import { createClassifiedPostgresError } from '../failures.ts';
import { encodeRawText } from '../raw-text.ts';
import { INVALID_CATALOG_NAME, parsePsqlError, toErrorOptions } from '../sql-state.ts';
import { startTool, type ToolOptions } from '../tools.ts';
import { assertReconnectsGetNewBackends } from './pooler.ts';
import type { Session } from './session-port.ts';
import { GREETING_MINUTES, waitForAnswer } from './timeout.ts';

/** No settings file, prompt or headings. The first error ends psql and shows its code. */
export const PSQL_SCRIPT_ARGS: readonly string[] = [
  '-X',
  '-q',
  '-A',
  '-t',
  '-v',
  'ON_ERROR_STOP=1',
  '-v',
  'VERBOSITY=verbose',
];

/**
 * The line that ends a query's output. COPY's text format never has such a line, because it doubles backslashes in
 * data. The marker is sent with a COPY in CSV format, because psql flushes only COPY's output immediately.
 */
const MARK = '"\\."';
const SEND_MARK = "COPY (SELECT E'\\\\.') TO STDOUT (FORMAT csv);";

/** `psql` keeps the count of the last statement in a variable. `\echo` is not allowed after `\restrict`. */
const SEND_ROW_COUNT = 'COPY (SELECT :ROW_COUNT) TO STDOUT;';

const EXIT_TIMEOUT_MS = 1000;

/** An exit status of `psql`. */
const CONNECTION_FAILED = 2;

/** A session over a `psql` command. Reads each answer up to the mark. Output that ends earlier means a failure. */
export async function openPsqlSession(connection: Connection, options: ToolOptions): Promise<Session> {
  const psql = await startTool('psql', connection, PSQL_SCRIPT_ARGS, options);
  // Decode as latin1, because a chunk may end in the middle of a UTF-8 character.
  const reader = createInterface({ input: psql.stdout.setEncoding('latin1'), crlfDelay: 0 });
  // Stopping psql destroys its output without ending it, and a query would wait for ever.
  psql.stdout.once('close', () => reader.close());
  const lines = reader[Symbol.asyncIterator]();
  const exchange = async (...input: (string | Buffer)[]): Promise<string[]> => {
    for (const part of input) psql.stdin.write(typeof part === 'string' ? encodeRawText(part) : part);
    psql.stdin.write(`\n${SEND_MARK}\n`);
    const response: string[] = [];
    for (;;) {
      const line = await lines.next();
      if (line.done === true) throw await collectPsqlError(psql, connection);
      if (line.value === MARK) return response;
      response.push(line.value);
    }
  };
  const oneAtATime = pLimit(1);
  const enqueueQuery = (sql: string): Promise<string[]> => oneAtATime(exchange, sql);
  const session: Session = {
    run: async (command) => void (await enqueueQuery(`${command};`)),
    queryRows: async (query) => (await enqueueQuery(`COPY (${query}) TO STDOUT;`)).map(parseCopyLine),
    copyIn: async (statement, rows) => {
      const response = await oneAtATime(exchange, `${statement};\n`, rows, `\\.\n${SEND_ROW_COUNT}`);
      return Number(response.at(-1));
    },
    close: async () => {
      // An idle psql ends with its input. After a signal, `runuser` and `su` wait for two seconds.
      if (oneAtATime.activeCount === 0 && psql.stdin.writable) {
        psql.stdin.end();
        await waitAtMost(psql.ended, EXIT_TIMEOUT_MS);
      }
      await psql.stop();
    },
  };
  try {
    // The first answer shows that the connection works. Check for a pooler before changing any setting.
    const checked = assertReconnectsGetNewBackends(session, connection, () => enqueueQuery('\\connect'));
    const prepared = checked.then(async () => {
      const [version] = await enqueueQuery("SET client_encoding = 'UTF8'; COPY (SELECT :VERSION_NUM) TO STDOUT;");
      // Like `pg_restore`, keeps a dump's text from running commands of psql, such as one that starts a shell.
      if (hasRestrict(Number(version))) await enqueueQuery(`\\restrict ${randomBytes(16).toString('hex')}`);
    });
    await waitForAnswer(prepared, GREETING_MINUTES, connection);
    return session;
  } catch (error) {
    await session.close();
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- every path throws
    if (!(error instanceof DatabaseUnavailable || error instanceof PostgresToolFailed)) throw error;
    // `psql` shows no SQLSTATE for a failed login, and the server's message may be in any language.
    const { stderr, status } = await psql.ended;
    const namesDatabase = status === CONNECTION_FAILED && stderr.includes(connection.database);
    if (!namesDatabase || !(await isDatabaseMissing(connection, options))) throw error;
    throw createClassifiedPostgresError(stderr, connection, { code: INVALID_CATALOG_NAME });
  }
}

/** Asks the catalog through another database of the server. False if that fails too. */
async function isDatabaseMissing(connection: Connection, options: ToolOptions): Promise<boolean> {
  if (connection.database === 'template1') return false;
  const database = connection.database === 'postgres' ? 'template1' : 'postgres';
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the first login’s own error is reported
  const session = await openPsqlSession({ ...connection, database }, options).catch(() => undefined);
  if (session === undefined) return false;
  try {
    const rows = await waitForAnswer(
      session.queryRows('SELECT datname FROM pg_database'),
      GREETING_MINUTES,
      connection,
    );
    return !rows.some(([name]) => name === connection.database);
  } finally {
    await session.close();
  }
}

/** The first minor release with `\restrict`, by major version (CVE-2025-8714). */
const RESTRICT_SINCE: Readonly<Record<number, number>> = { 13: 22, 14: 19, 15: 14, 16: 10, 17: 6 };

const hasRestrict = (version: number): boolean =>
  version >= 180_000 || version % 10_000 >= (RESTRICT_SINCE[Math.floor(version / 10_000)] ?? Infinity);

async function collectPsqlError(psql: Program, connection: Connection) {
  await psql.stop();
  const { stderr, status } = await psql.ended;
  const rejection = parsePsqlError(stderr);
  const message = stderr === '' ? `psql exited with status ${status}` : stderr;
  return createClassifiedPostgresError(message, connection, rejection && toErrorOptions(rejection));
}
