import { readFile } from 'node:fs/promises';
import { type ConnectionOptions, checkServerIdentity, createSecureContext } from 'node:tls';
import { isNativeError } from 'node:util/types';
import pLimit from 'p-limit';
import pg from 'pg';
import { getErrorCode } from '#core/errors.ts';
import { BadPostgresSource } from '#core/parsing/postgres-source.ts';
import { waitAtMost } from '../../async/time-limit.ts';
import { type ClientCertificate, CONNECT_TIMEOUT_SECONDS, type Connection, KEEPALIVE_SECONDS } from '../connection.ts';
import { createClassifiedPostgresError, NO_PASSWORD } from '../failures.ts';
import { encodeRawText } from '../raw-text.ts';
import { INVALID_PASSWORD } from '../sql-state.ts';
import { assertBackendPidMatchesStartup } from './pooler.ts';
import type { Session, SqlRow } from './session-port.ts';
import { GREETING_MINUTES, waitForAnswer } from './timeout.ts';

const CLOSE_TIMEOUT_MS = 5000;

/** Keeps values in the server's text format. */
const AS_TEXT: pg.CustomTypesConfig = { getTypeParser: () => (value: string) => value };

export async function openTcpSession(connection: Connection): Promise<Session> {
  const client = await connectWithTlsFallback(connection);
  const oneAtATime = pLimit(1);
  const withClassifiedErrors = <T>(work: () => Promise<T>): Promise<T> =>
    oneAtATime(work).catch((cause: unknown) => {
      const code = getErrorCode(cause) ?? '';
      throw createClassifiedPostgresError(getErrorMessage(cause), connection, { code, cause });
    });
  const session: Session = {
    run: async (command) => void (await withClassifiedErrors(() => runCommand(client, command))),
    queryRows: async (query) => {
      const { rows } = await withClassifiedErrors(() =>
        client.query<string[]>({ text: query, rowMode: 'array', types: AS_TEXT }),
      );
      return rows as SqlRow[];
    },
    copyIn: (statement, rows) => withClassifiedErrors(() => runCommand(client, statement, rows)),
    // The timeout is for an unreachable server, which would never confirm the close.
    close: () =>
      waitAtMost(
        // oxlint-disable-next-line ledgerhold/no-dropped-failure -- it only closes the connection
        client.end().catch(() => undefined),
        CLOSE_TIMEOUT_MS,
      ),
  };
  try {
    // Check for a pooler before changing any setting. `pg` has the `processID` field, but no type for it.
    const { processID } = client as { readonly processID?: number | null };
    await waitForAnswer(
      assertBackendPidMatchesStartup(session, connection, processID ?? null),
      GREETING_MINUTES,
      connection,
    );
    return session;
  } catch (error) {
    await session.close();
    throw error;
  }
}

/** The server holds each message in memory, and refuses one of a gigabyte. */
const COPY_MESSAGE_BYTES = 256 * 1024;

/**
 * Writes the messages itself, because `pg` sends only UTF-8 and leaves COPY's data to a handler. Source: PostgreSQL's
 * protocol, Query (`Q`), CopyData (`d`) and CopyDone (`c`). Resolves to the count of rows in the server's answer, or 0.
 */
function runCommand(client: pg.Client, statement: string, rows: Buffer = Buffer.alloc(0)): Promise<number> {
  const { promise, resolve, reject } = Promise.withResolvers<number>();
  const submit = (connection: pg.Connection) => sendMessage(connection, 'Q', encodeRawText(`${statement}\0`));
  const handleCopyInResponse = (connection: pg.Connection) => {
    connection.stream.cork();
    for (let at = 0; at < rows.length; at += COPY_MESSAGE_BYTES)
      sendMessage(connection, 'd', rows.subarray(at, at + COPY_MESSAGE_BYTES));
    sendMessage(connection, 'c', Buffer.alloc(0));
    connection.stream.uncork();
  };
  const query = new pg.Query(statement).on('error', reject).on('end', ({ rowCount }) => resolve(rowCount ?? 0));
  client.query(Object.assign(query, { submit, handleCopyInResponse }));
  return promise;
}

function sendMessage({ stream }: pg.Connection, type: 'Q' | 'd' | 'c', body: Buffer): void {
  const header = Buffer.alloc(5, type);
  header.writeUInt32BE(4 + body.length, 1);
  stream.cork();
  stream.write(header);
  stream.write(body);
  stream.uncork();
}

/** The attempts that libpq makes for each `sslmode`, in order. Undefined: without TLS. */
async function listTlsOptionsToTry({
  host,
  sslMode,
  sslRootCert,
  clientCertificate,
}: Connection): Promise<(ConnectionOptions | undefined)[]> {
  if (host.startsWith('/') || sslMode === 'disable') return [undefined];
  const client = clientCertificate && (await readClientCertificate(clientCertificate));
  const unverified = { ...client, rejectUnauthorized: false };
  if (sslMode === 'allow') return [undefined, unverified];
  if (sslMode === 'prefer') return [unverified, undefined];
  if (sslMode === 'require' || sslRootCert === undefined) return [unverified];
  const ca = await readRootCertificate(sslRootCert);
  if (sslMode === 'verify-ca') return [{ ...client, ca, checkServerIdentity: () => undefined }];
  // Verify against the configured host: for an IP address, the library would check a different name.
  return [{ ...client, ca, checkServerIdentity: (_, certificate) => checkServerIdentity(host, certificate) }];
}

/** Read for each connection, because certificates are renewed. */
async function readClientCertificate(paths: ClientCertificate): Promise<ConnectionOptions> {
  try {
    const pair = { cert: await readFile(paths.cert), key: await readFile(paths.key) };
    createSecureContext(pair);
    return pair;
  } catch (cause) {
    throw new BadPostgresSource(
      `the client certificate ${paths.cert} with the key ${paths.key} cannot be used: ${getErrorMessage(cause)}`,
      'Give a certificate and its key as PEM files that this user can read. The key must have no passphrase.',
      { cause },
    );
  }
}

async function readRootCertificate(path: string): Promise<string> {
  try {
    return await readFile(path, 'utf8');
  } catch (cause) {
    const remedy = path.startsWith('~')
      ? 'Write the full path: `~` works in `sslRootCert`, not in an address.'
      : "Give the file with the root certificate that signed the server's.";
    throw new BadPostgresSource(`the root certificate ${path} cannot be read`, remedy, { cause });
  }
}

async function connectWithTlsFallback(connection: Connection): Promise<pg.Client> {
  let failure: unknown;
  for (const ssl of await listTlsOptionsToTry(connection)) {
    const client = createClient(connection, ssl);
    try {
      await client.connect();
      return client;
    } catch (error) {
      await client.end().catch(() => undefined);
      // Report the first failure, unless it only said that the server has no TLS.
      if (failure === undefined || (isTlsError(failure) && !isTlsAlert(failure))) failure = error;
      if (!isTlsError(error) && !isLoginRefusal(error)) break;
    }
  }
  const why = getErrorMessage(failure);
  // The driver's own error about a missing password has no code.
  const wantsPassword = getErrorCode(failure) === INVALID_PASSWORD || why.includes('password');
  if (connection.password === undefined && wantsPassword) {
    const message = 'the server wants a password, but the URL has no password';
    throw createClassifiedPostgresError(message, connection, { code: NO_PASSWORD });
  }
  // The server's detail says which permission is missing.
  const detail = failure instanceof pg.DatabaseError && failure.detail !== undefined ? `: ${failure.detail}` : '';
  throw createClassifiedPostgresError(why + detail, connection, { code: getErrorCode(failure) ?? '', cause: failure });
}

function createClient(
  { host, port, user, database, password }: Connection,
  ssl: ConnectionOptions | undefined,
): pg.Client {
  const client = new pg.Client({
    host,
    port,
    user,
    database,
    // A function, so that the library does not read a password from the environment.
    password: () => password ?? '',
    ssl: ssl ?? false,
    connectionTimeoutMillis: CONNECT_TIMEOUT_SECONDS * 1000,
    keepAlive: true,
    keepAliveInitialDelayMillis: KEEPALIVE_SECONDS * 1000,
    application_name: 'ledgerhold',
  });
  // If an idle connection breaks, the next query reports it.
  client.on('error', () => undefined);
  return client;
}

const isTlsError = (error: unknown): boolean => getErrorMessage(error).includes('SSL');
const isTlsAlert = (error: unknown): boolean => getErrorCode(error)?.includes('_ALERT_') === true;
/** Whether the server refused the login. It may still accept the other mode, with or without TLS. */
const isLoginRefusal = (error: unknown): boolean => getErrorCode(error)?.startsWith('28') === true;

/** If several addresses failed, the error has no message of its own, so join theirs. */
function getErrorMessage(error: unknown): string {
  if (!isNativeError(error)) return String(error);
  return error.message === '' && 'errors' in error
    ? [error.errors].flat().map(getErrorMessage).join('; ')
    : error.message;
}
