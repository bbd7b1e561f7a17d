import { createInterface } from 'node:readline';
import type { Connection } from '../connection.ts';
import { textOfBytes, unescapeCopy } from '../dumps/copy-text.ts';
import { failureNamed } from '../failures.ts';
import type { Program } from '../program.ts';
import { startTool, type ToolOptions } from '../tools.ts';
import { refuseShared } from './pooler.ts';
import type { Session, SqlRow } from './session.ts';

/** No settings file, prompt or headings. The first error ends psql and shows its code. */
const ARGS = ['-X', '-q', '-A', '-t', '-v', 'ON_ERROR_STOP=1', '-v', 'VERBOSITY=verbose'];

/**
 * The line that ends an answer. COPY's text format never has such a line, because it doubles backslashes in data. It is
 * sent with a COPY in csv format, because psql passes only COPY's output on at once.
 */
const MARK = '"\\."';
const SEND_MARK = "COPY (SELECT '\\.') TO STDOUT (FORMAT csv);";

/** A session over a `psql` command. Reads each answer up to the mark. Output that ends earlier means a failure. */
export async function openPsqlSession(connection: Connection, options: ToolOptions): Promise<Session> {
  const psql = await startTool('psql', connection, ARGS, options);
  // Reads bytes, not text, because a piece may end in the middle of a character.
  const lines = createInterface({ input: psql.stdout.setEncoding('latin1'), crlfDelay: 0 })[Symbol.asyncIterator]();
  const exchange = async (sql: string): Promise<string[]> => {
    psql.stdin.write(`${sql}\n${SEND_MARK}\n`);
    const answer: string[] = [];
    for (;;) {
      const line = await lines.next();
      if (line.done === true) throw await failureOf(psql, connection);
      if (line.value === MARK) return answer;
      answer.push(line.value);
    }
  };
  // Runs one query at a time.
  let turn: Promise<unknown> = Promise.resolve();
  const ask = (sql: string): Promise<string[]> => {
    const answer = turn.then(() => exchange(sql));
    turn = answer.catch(() => undefined);
    return answer;
  };
  const session: Session = {
    run: async (command) => void (await ask(`${command};`)),
    rows: async (query) => (await ask(`COPY (${query}) TO STDOUT;`)).map(valuesOf),
    close: () => psql.stop(),
  };
  try {
    // The first answer shows that the connection works. Check for a pooler before changing any setting.
    await refuseShared(session, connection, () => ask('\\connect'));
    await session.run("SET client_encoding = 'UTF8'");
    return session;
  } catch (error) {
    await session.close();
    throw error;
  }
}

const valuesOf = (line: string): SqlRow =>
  line.split('\t').map((raw) => {
    const value = unescapeCopy(raw);
    return value === null ? null : textOfBytes(value);
  });

async function failureOf(psql: Program, connection: Connection) {
  await psql.stop();
  const { said, status } = await psql.ended;
  const code = /(?:ERROR|FATAL): {2}([0-9A-Z]{5}):/.exec(said)?.[1];
  const message = said === '' ? `psql ended with status ${status}` : said;
  if (code === undefined) return failureNamed(message, connection);
  const words = /(?:ERROR|FATAL): {2}[0-9A-Z]{5}: (.*)/.exec(said)?.[1] ?? said;
  return failureNamed(message, connection, { code, cause: Object.assign(new Error(words), { code }) });
}
