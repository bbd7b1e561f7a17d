import { isNativeError } from 'node:util/types';
import { CaptureFailed } from '#core/sets/receipts.ts';
import type { Connection } from '../connection.ts';
import { quoteIdentifier } from '../quote.ts';
import { getSqlState, type SqlRejection } from '../sql-state.ts';
import type { ToolOptions } from '../tools.ts';
import { SessionPool } from './pool.ts';
import { applySupportedSettings } from './session.ts';
import { type Session } from './session-port.ts';

/** Runs statements that the server may refuse. Calls that overlap get a connection each. */
export interface StatementRunner extends AsyncDisposable {
  /** Resolves to the refusal, if any. Rejects if the server does not answer. */
  run(sql: string): Promise<SqlRejection | undefined>;
  /** Like `run`, for several statements on one connection. */
  runInSession(work: (session: Session) => Promise<void>): Promise<SqlRejection | undefined>;
  /** Also interrupts the statements that are running. Never rejects. */
  close(): Promise<void>;
}

interface RunnerOptions extends ToolOptions {
  /** Aborting closes the runner. */
  readonly signal?: AbortSignal;
  /** SQL for the start of each connection. */
  readonly setup?: string;
}

/**
 * The settings of `pg_restore`, and defaults for those with which a database could change or stop a restore.
 * `search_path` is empty, so that names in a dump keep their meaning.
 */
const SETTINGS = {
  statement_timeout: '0',
  lock_timeout: '0',
  idle_in_transaction_session_timeout: '0',
  transaction_timeout: '0',
  standard_conforming_strings: 'on',
  check_function_bodies: 'off',
  xmloption: 'content',
  row_security: 'off',
  search_path: '',
  client_min_messages: 'warning',
  array_nulls: 'on',
  transform_null_equals: 'off',
  default_transaction_isolation: 'read committed',
  exit_on_error: 'off',
};

/** Connects when first needed, and again after a refusal. Runs everything as `role`, if given. */
export function createStatementRunner(
  connection: Connection,
  role: string | undefined,
  options: RunnerOptions,
): StatementRunner {
  const pool = new SessionPool(connection, options, async (session) => {
    await applySupportedSettings(session, SETTINGS, 'end of session');
    if (options.setup !== undefined) await session.run(options.setup);
    if (role !== undefined) await session.run(`SET ROLE ${quoteIdentifier(role)}`);
  });
  const runInSession: StatementRunner['runInSession'] = async (work) => {
    const session = await pool.take();
    try {
      await work(session);
      pool.giveBack(session);
      return undefined;
    } catch (error) {
      await pool.discard(session);
      const refusal = extractSqlRejection(error);
      if (refusal === undefined) throw error;
      return refusal;
    }
  };
  return {
    runInSession,
    run: (sql) => runInSession((session) => session.run(sql.replace(/;\s*$/, ''))),
    close: () => pool.close(),
    [Symbol.asyncDispose]: () => pool.close(),
  };
}

/** SQLSTATEs of failures, not refusals: a broken connection (08), or a stopping or full server (53, 57P, 58030). */
const SERVER_FAILURE_CODES = /^(?:08|53|57P|58030|XX)/;

/** Undefined if the error is not the server's answer to a statement. */
export function extractSqlRejection(error: unknown): SqlRejection | undefined {
  if (!(error instanceof CaptureFailed) || !isNativeError(error.cause)) return undefined;
  const code = getSqlState(error);
  return code === undefined || SERVER_FAILURE_CODES.test(code) ? undefined : { code, why: error.cause.message };
}
