import { isNativeError } from 'node:util/types';
import { getErrorCode } from '../../../core/errors.ts';
import { CaptureFailed } from '../../../core/sets/receipts.ts';
import type { Connection } from '../connection.ts';
import { quoteIdentifier } from '../quote.ts';
import type { ToolOptions } from '../tools.ts';
import { applySupportedSettings, openSession } from './session.ts';
import { type Session } from './session-port.ts';

/** The server's rejection of a statement: its SQLSTATE (PostgreSQL, appendix A) and its message. */
export interface SqlRejection {
  readonly code: string;
  readonly why: string;
}

/** Runs statements that the server may refuse, one by one. */
export interface StatementRunner {
  /** Resolves to the refusal, if any. Rejects if the server does not answer. */
  run(sql: string): Promise<SqlRejection | undefined>;
  /** Never rejects. */
  close(): Promise<void>;
}

/** The settings of `pg_restore`. `search_path` is empty, so that names in a dump keep their meaning. */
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
};

/** Connects when first needed, and again after a refusal. Runs everything as `role`, if given. */
export function createStatementRunner(
  connection: Connection,
  role: string | undefined,
  options: ToolOptions & { readonly signal?: AbortSignal },
): StatementRunner {
  let session: Session | undefined;
  const close = async () => {
    await session?.close();
    session = undefined;
  };
  return {
    close,
    run: async (sql) => {
      options.signal?.throwIfAborted();
      session ??= await openRestoreSession(connection, role, options);
      try {
        await session.run(sql.replace(/;\s*$/, ''));
        return undefined;
      } catch (error) {
        await close();
        const refusal = extractSqlRejection(error);
        if (refusal === undefined) throw error;
        return refusal;
      }
    },
  };
}

async function openRestoreSession(
  connection: Connection,
  role: string | undefined,
  options: ToolOptions,
): Promise<Session> {
  // Building an index may take hours, and only our own sessions hold locks in a database that is being restored.
  const session = await openSession(connection, options, Infinity);
  try {
    await applySupportedSettings(session, SETTINGS, 'end of session');
    if (role !== undefined) await session.run(`SET ROLE ${quoteIdentifier(role)}`);
    return session;
  } catch (error) {
    await session.close();
    throw error;
  }
}

/** SQLSTATEs of failures, not refusals: a broken connection (08), or a stopping or full server (53, 57P, 58030). */
const SERVER_FAILURE_CODES = /^(?:08|53|57P|58030|XX)/;

/** Undefined if the error is not the server's answer to a statement. */
export function extractSqlRejection(error: unknown): SqlRejection | undefined {
  if (!(error instanceof CaptureFailed) || !isNativeError(error.cause)) return undefined;
  const { cause } = error;
  const code = getErrorCode(cause) ?? '';
  return /^(?:\d|P0|HV|F0)[0-9A-Z]{3,4}$/.test(code) && !SERVER_FAILURE_CODES.test(code)
    ? { code, why: cause.message }
    : undefined;
}
