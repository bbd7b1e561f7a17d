import { getErrorCode, LedgerholdError } from '#core/errors.ts';

// SQLSTATEs are listed in appendix A of PostgreSQL's manual. Unlike messages, they do not depend on `lc_messages`.
export const FEATURE_NOT_SUPPORTED = '0A000';
export const INSUFFICIENT_PRIVILEGE = '42501';
export const INVALID_CATALOG_NAME = '3D000';
export const INVALID_PASSWORD = '28P01';
export const LOCK_NOT_AVAILABLE = '55P03';
export const OBJECT_IN_USE = '55006';
export const SYNTAX_ERROR = '42601';
export const TOO_MANY_CONNECTIONS = '53300';

/** The server's rejection of a statement: its SQLSTATE and its message. */
export interface SqlRejection {
  readonly code: string;
  readonly why: string;
}

/** The SQLSTATE of the server's error that caused `error`. Undefined if the server has sent none. */
export function getSqlState(error: unknown): string | undefined {
  const code = error instanceof LedgerholdError ? getErrorCode(error.cause) : undefined;
  return /^(?:\d[0-9A-Z]|P0|HV|F0|XX)[0-9A-Z]{3}$/.test(code ?? '') ? code : undefined;
}

/** The options of an error for which `getSqlState` returns this code. */
export const toErrorOptions = ({ code, why }: SqlRejection): ErrorOptions & { code: string } => ({
  code,
  cause: Object.assign(new Error(why), { code }),
});

/**
 * Whether the server or its machine has failed, and not the statement: the connection (08), a feature that is not
 * installed (0A), another session (40, 55P03), resources (53), an operator (57), the operating system (58) or the
 * configuration (F0). File errors without a code of their own, such as an exceeded quota, are internal errors (XX).
 */
export const isEnvironmentState = (code: string): boolean => /^(?:08|0A|40|53|55P03|57|58|F0|XX)/.test(code);

/** Whether a statement has named a schema (3F000), table (42P01) or column (42703) that does not exist. */
export const isUndefinedNameState = (code: string | undefined): boolean => /^(?:3F000|42P01|42703)$/.test(code ?? '');

/** With `VERBOSITY=verbose`, the code follows the severity, which is translated. Classes 00 and 01 are not errors. */
const PSQL_ERROR = /^(?:psql:\S+ )?(?!NOTICE|WARNING)[^\s:]+: {2}(?!0[01])([0-9A-Z]{5}): (.*)/gm;

/** The server's last error in the output of `psql`. */
export function parsePsqlError(stderr: string): SqlRejection | undefined {
  const [, code, why = ''] = [...stderr.matchAll(PSQL_ERROR)].at(-1) ?? [];
  return code === undefined ? undefined : { code, why };
}
