import { getErrorMessage, LedgerholdError } from '#core/errors.ts';
import { StandbyConflict } from '#core/replication/dump-standby.ts';
import type { CaptureFailed } from '#core/sets/receipts.ts';
import { maskArguments, maskCommand } from '#core/text/mask-command.ts';
import type { ProgramEnd } from '../process/program.ts';
import { type Connection, formatHosts, redactPassword } from './connection.ts';
import {
  DatabaseNotReadable,
  DatabaseUnavailable,
  LoginRefused,
  NoSuchDatabase,
  PostgresToolFailed,
  ServerNotVerified,
  ToolOlderThanServer,
  WrongPassword,
} from './errors.ts';
import { quoteIdentifier } from './quote.ts';
import {
  getSqlState,
  INSUFFICIENT_PRIVILEGE,
  parsePsqlError,
  type SqlRejection,
  TOO_MANY_CONNECTIONS,
  toErrorOptions,
} from './sql-state.ts';

/** Recognises a failure by its SQLSTATE, or by libpq's English text if a program gives no code. */
interface FailureRule {
  readonly codes?: RegExp;
  readonly pattern: RegExp;
  /** If set, the rule applies only if the error text matches `pattern`; a matching error code is not enough. */
  readonly requiresPattern?: true;
  readonly error: new (message: string, remedy: string, options?: ErrorOptions) => CaptureFailed;
  readonly remedy: string | ((connection: Connection) => string);
  /** What else has the same failure: every database of the server, or every one with this login. Default: nothing. */
  readonly affects?: 'server' | 'login';
}

const NO_FREE_CONNECTION = /too many (?:clients|connections)|connection slots/;

/** Our own code for a server that asks for a password, if the source has none. */
export const NO_PASSWORD = 'NO_PASSWORD';

/** `psql` shows no SQLSTATE for a failed login. */
export const isServerFullError = (error: unknown): boolean =>
  getSqlState(error) === TOO_MANY_CONNECTIONS || NO_FREE_CONNECTION.test(getErrorMessage(error));

/** Whether a login has failed because of its database, so that another database may work. */
export const isDatabaseRefused = (error: unknown): error is CaptureFailed =>
  error instanceof NoSuchDatabase || (error instanceof LoginRefused && /\bCONNECT\b|pg_hba\.conf/.test(error.message));

/** PostgreSQL's answer for a database whose `DROP DATABASE` has begun. `psql` shows no SQLSTATE for a failed login. */
const OBJECT_NOT_IN_PREREQUISITE_STATE = '55000';
const INVALID_DATABASE = /cannot connect to invalid database/;

export const isDatabaseDropped = (error: Error): boolean =>
  error instanceof NoSuchDatabase ||
  getSqlState(error) === OBJECT_NOT_IN_PREREQUISITE_STATE ||
  INVALID_DATABASE.test(error.message);

/** What Node.js, libpq, Docker and kubectl say if no server is there. A probe forwards only this text. */
const NO_SERVER =
  /\bE(?:CONNREFUSED|CONNRESET|HOSTUNREACH|HOSTDOWN|NETUNREACH|ADDRNOTAVAIL|TIMEDOUT|NOTFOUND|AI_AGAIN|NOENT)\b|timeout expired|connection (?:refused|terminated|timed out)|no route to host|network is unreachable|could not translate host|failed: no such file|server closed the connection|no such container|is not running|pods "\S+" not found/i;

/** What `ssh` in `via` says about a machine that is lost. */
const NO_SSH_HOST = /ssh: (?:connect to host|could not resolve hostname)/i;

/**
 * Whether the database does not exist, or no server answers at its address. A server that is full, is starting or
 * refuses the login has answered: its database may be in use.
 */
export function isDatabaseGone(error: unknown): boolean {
  if (!(error instanceof LedgerholdError)) return false;
  if (error instanceof NoSuchDatabase || INVALID_DATABASE.test(error.message)) return true;
  if (error instanceof PostgresToolFailed) return NO_SSH_HOST.test(error.message);
  if (!(error instanceof DatabaseUnavailable)) return isDatabaseGone(error.cause);
  return NO_SERVER.test(error.message) && !isServerFullError(error);
}

/** PostgreSQL's answers before it has admitted any client. One that is shutting down may still have some. */
const NOT_OPEN_YET = /database system is (?:starting up|in recovery mode|not yet accepting connections)/;

/** Corrupt data, or a missing file. */
const DAMAGE_STATES = /^(?:XX|58P01)/;

/** Whether a login has failed because the server is gone, is still starting, or is too damaged for any login. */
export const admitsNoClient = (error: unknown): boolean =>
  isDatabaseGone(error) || NOT_OPEN_YET.test(getErrorMessage(error)) || DAMAGE_STATES.test(getSqlState(error) ?? '');

export const isRoleMissing = (error: unknown): boolean =>
  error instanceof LoginRefused && /role ".*" does not exist/.test(error.message);

/** For `catch`: gives undefined if the database is gone, and throws any other error. */
export function ignoreGoneDatabase(error: unknown): undefined {
  if (!isDatabaseGone(error)) throw error;
}

export const formatLiftTempFileLimit = (user: string): string =>
  `ALTER ROLE ${quoteIdentifier(user)} SET temp_file_limit = -1;`;

export const STANDBY_CONFLICT_REMEDY =
  'On the standby, set `hot_standby_feedback = on`. If a lock on the primary caused the conflict, raise `max_standby_streaming_delay`.';

/** Rules that classify failures; the first match wins. Codes are SQLSTATEs, or Node's codes for socket errors. */
const FAILURES: readonly FailureRule[] = [
  // Failures of the command that runs PostgreSQL's programs.
  {
    pattern: /cannot connect to the docker daemon|permission denied .*docker.*daemon|docker\.sock/i,
    error: DatabaseUnavailable,
    affects: 'server',
    remedy: 'Start Docker, or allow this user to use it (group docker), then run again.',
  },
  {
    pattern: /no such container|container \S+ is not running|service "\S+" is not running|pods "\S+" not found/i,
    error: DatabaseUnavailable,
    affects: 'server',
    remedy:
      'Start the container in `via`. If the node must stay stopped, start only PostgreSQL: `ledgerhold restore plan` prints how.',
  },
  {
    codes: /^NO_PASSWORD$/,
    pattern: /no password supplied/,
    error: WrongPassword,
    affects: 'login',
    remedy: 'Write the password into the URL, or name it as `password`. PGPASSWORD and ~/.pgpass are not read.',
  },
  {
    codes: /^28/,
    pattern: /PAM authentication failed/,
    requiresPattern: true,
    error: WrongPassword,
    remedy:
      'For RDS’s IAM login, set `password: { rdsIam: true }`, use the RDS endpoint in the URL, and allow this AWS identity rds-db:connect for the user. Otherwise correct the password.',
  },
  {
    codes: /^28|_ALERT_/,
    pattern:
      /valid client certificate|certificate authentication failed|alert (?:unknown ca|bad certificate|certificate \w+)/,
    requiresPattern: true,
    error: LoginRefused,
    remedy:
      'Set `sslCert` and `sslKey` to an unexpired client certificate for this user, from an authority that the server trusts.',
  },
  {
    pattern: /private key file .* has group or world access/,
    error: LoginRefused,
    remedy:
      'Give `sslKey` the mode 0600, or 0640 if root owns it. In Kubernetes, set `defaultMode: 0640` on its volume.',
  },
  {
    codes: /^28P01$/,
    pattern: /password authentication failed/,
    error: WrongPassword,
    affects: 'login',
    remedy: 'Correct the user or the password in the URL, or the secret that `password` names.',
  },
  {
    codes: /^28/,
    pattern: /role ".*" does not exist/,
    requiresPattern: true,
    error: LoginRefused,
    remedy:
      'Correct the user in the URL, or let a superuser create it: `ledgerhold restore plan` prints the SQL for a new server.',
  },
  {
    codes: /^28/,
    pattern: /pg_hba\.conf|authentication failed/,
    error: LoginRefused,
    remedy: "Allow this user from this host in the server's pg_hba.conf, or correct user and sslmode in the URL.",
  },
  {
    codes: /CERT|^ERR_TLS|^UNABLE_TO/,
    pattern: /certificate verify failed|server certificate/,
    error: ServerNotVerified,
    remedy:
      'Find out which server answers there. If it is the right one, give the root certificate that signed its certificate, and use the name in it. If it has no usable name, as on Cloud SQL, add sslmode=verify-ca to the URL.',
  },
  {
    codes: /^3D000$/,
    pattern: /database ".*" does not exist/,
    error: NoSuchDatabase,
    remedy: 'Correct the database in the URL. It must be the one that the node uses. If it is lost, restore the node.',
  },
  {
    pattern: /permission denied for large object/,
    error: DatabaseNotReadable,
    remedy: 'Use the owner of the large objects, or a superuser. No other permission covers all of them.',
  },
  {
    pattern: /row-level security policy/,
    error: DatabaseNotReadable,
    remedy: 'Let a superuser allow this user to read every row (ALTER ROLE … BYPASSRLS), or use a superuser.',
  },
  {
    codes: /^42501$/,
    // Translations keep the name of the privilege.
    pattern: /(?<!GRANT |REVOKE )\bCONNECT\b/,
    requiresPattern: true,
    error: LoginRefused,
    remedy: ({ database, user }) =>
      `Let a superuser run this: GRANT CONNECT ON DATABASE ${quoteIdentifier(database)} TO ${quoteIdentifier(user)};`,
  },
  {
    codes: /^42501$/,
    pattern: /permission denied/,
    error: DatabaseNotReadable,
    remedy: 'Use the user that the node itself uses, or grant this one pg_read_all_data.',
  },
  {
    pattern: /server version mismatch/,
    error: ToolOlderThanServer,
    remedy: "Install PostgreSQL's client programs in the server's version.",
  },
  {
    codes: /^53300$/,
    pattern: NO_FREE_CONNECTION,
    error: DatabaseUnavailable,
    remedy:
      'A backup needs two connections to each database, and a restore at least four. Check `max_connections`, and the limits of this user ' +
      '(ALTER ROLE … CONNECTION LIMIT) and of the database.',
  },
  {
    codes: /^53100$/,
    pattern: /could not (?:extend|write to) file .*No space left on device/,
    error: DatabaseUnavailable,
    remedy: "Free some space on the server's disk, or give it a larger one, then run again.",
  },
  {
    codes: /^53400$/,
    pattern: /temp_file_limit/,
    error: PostgresToolFailed,
    remedy: ({ user }) =>
      `Raise the limit in the server’s settings, or let a superuser run this: ${formatLiftTempFileLimit(user)}`,
  },
  {
    codes: /^53200$/,
    pattern: /ERROR: +out of memory/,
    error: DatabaseUnavailable,
    remedy: 'Free some memory on the server, then run again. A restore needs less with fewer `--jobs`.',
  },
  {
    codes: /^40/,
    pattern: /conflict with recovery/,
    requiresPattern: true,
    error: StandbyConflict,
    remedy: STANDBY_CONFLICT_REMEDY,
  },
  {
    // The code and the text differ between versions.
    codes: /^(?:22023|42704)$/,
    pattern: /invalid snapshot identifier|snapshot "[\dA-F-]+" does not exist/,
    requiresPattern: true,
    error: PostgresToolFailed,
    remedy:
      'A second connection did not find the snapshot of the first. If the address leads to several servers, as a load balancer does, name one of them, or list each as a host in the URL.',
  },
  {
    pattern: /does not support SSL/,
    error: DatabaseUnavailable,
    remedy:
      'Turn on TLS in that server (`ssl = on`). If nobody can read the network traffic, you can remove sslmode from the URL instead.',
  },
  {
    codes: /^(?:08|53|57P0)|^E[A-Z]+$/,
    pattern:
      /could not connect|connection to server .* failed|could not translate|too many (?:clients|connections)|connection slots|database system is|timeout|connection terminated|server closed the connection|terminating connection|SSL|certificate|recovery/i,
    error: DatabaseUnavailable,
    affects: 'server',
    remedy: 'Check that the server runs, can be reached from here and has a free connection, then run again.',
  },
];

/** Creates the matching `CaptureFailed` subclass, with a remedy, from a server's or a program's error text. */
export function createClassifiedPostgresError(
  stderr: string,
  connection: Connection,
  { code = '', ...options }: ErrorOptions & { code?: string } = {},
): CaptureFailed {
  const message = redactPassword(stderr, connection);
  const { host, database, via } = connection;
  const failure = FAILURES.find(({ codes, pattern, requiresPattern }) =>
    code === '' ? pattern.test(message) : codes?.test(code) && (requiresPattern !== true || pattern.test(message)),
  );
  const server = host === '' ? maskCommand(via.join(' ')) : formatHosts(connection);
  const where = `${database} on ${server}`;
  const { error: Named, remedy } = failure ?? { error: PostgresToolFailed, remedy: 'Correct what the message says.' };
  const advice = typeof remedy === 'string' ? remedy : remedy(connection);
  const error = new Named(`database ${where}: ${maskArguments(message, via)}`, advice, options);
  if (failure?.affects === undefined) return error;

  return Object.assign(error, { source: failure.affects === 'server' ? server : `${connection.user}@${server}` });
}

/** Creates the error for a PostgreSQL program that failed or was killed. */
export function createToolError(
  tool: string,
  { status, signal, stderr, program = tool }: ProgramEnd,
  connection: Connection,
) {
  const how = signal === null ? `exited with status ${status}` : `was killed by ${signal}`;
  const rejection = parsePsqlError(stderr);
  return createClassifiedPostgresError(
    stderr === '' ? `${program} ${how}` : `${program} ${how}: ${stderr}`,
    connection,
    rejection && toErrorOptions(rejection),
  );
}

/** Remedies for refused rows, indexes or constraints. */
const RESTORE_REMEDIES = [
  {
    // `configuration_limit_exceeded`
    codes: ['53400'],
    error: PostgresToolFailed,
    remedy: 'Raise `temp_file_limit` in the server’s settings, or restore as a user who may set it. Then run again.',
  },
  {
    codes: [INSUFFICIENT_PRIVILEGE],
    error: DatabaseNotReadable,
    remedy: 'Restore as a superuser, or as the owner of the object in the message.',
  },
  {
    // `undefined_function`, `undefined_table` and `undefined_object`
    codes: ['42883', '42P01', '42704'],
    error: PostgresToolFailed,
    remedy:
      'A function uses a name without its schema, and search_path does not have that schema. In the original database, run ALTER FUNCTION … SET search_path = …, and back up again.',
  },
];

/** Creates the error for a part of a dump that the server refuses. `why` names it. */
export function createRestoreRejectedError(rejection: SqlRejection, fallback?: CaptureFailed): CaptureFailed {
  const { code, why } = rejection;
  const options = toErrorOptions(rejection);
  const known = RESTORE_REMEDIES.find(({ codes }) => codes.includes(code));
  if (known !== undefined) return new known.error(why, known.remedy, options);
  return fallback ?? new PostgresToolFailed(why, 'Correct what the message says, or use another backup.', options);
}
