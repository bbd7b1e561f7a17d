import { readFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { type ConnectionOptions, checkServerIdentity } from 'node:tls';
import { isNativeError } from 'node:util/types';
import pg from 'pg';
import { CONNECT_WITHIN_SECONDS, type Connection, KEEPALIVE_SECONDS } from '../connection.ts';
import { BadPostgresSource } from '../errors.ts';
import { failureNamed } from '../failures.ts';
import { refusePooler } from './pooler.ts';
import type { Session, SqlRow } from './session.ts';

const CLOSE_WITHIN_MS = 5000;

/** Keeps values in the server's text format. */
const AS_TEXT: pg.CustomTypesConfig = { getTypeParser: () => (value: string) => value };

export async function openTcpSession(connection: Connection): Promise<Session> {
  const client = await connect(connection);
  const attempt = async <T>(work: () => Promise<T>): Promise<T> => {
    try {
      return await work();
    } catch (cause) {
      throw named(cause, connection);
    }
  };
  const session: Session = {
    run: async (command) => void (await attempt(() => client.query(command))),
    rows: async (query) => {
      const { rows } = await attempt(() => client.query<string[]>({ text: query, rowMode: 'array', types: AS_TEXT }));
      return rows as SqlRow[];
    },
    // A lost server does not answer when we close.
    close: () => Promise.race([client.end().catch(() => undefined), sleep(CLOSE_WITHIN_MS, undefined, { ref: false })]),
  };
  try {
    // Check before changing any setting. The library has this field, but no type for it.
    const { processID } = client as { readonly processID?: number | null };
    await refusePooler(session, connection, processID ?? null);
    return session;
  } catch (error) {
    await session.close();
    throw error;
  }
}

/** The attempts that libpq makes for each `sslmode`, in order. Undefined: without TLS. */
async function tlsAttempts({ host, sslMode, sslRootCert }: Connection): Promise<(ConnectionOptions | undefined)[]> {
  if (host.startsWith('/') || sslMode === 'disable') return [undefined];
  const unverified = { rejectUnauthorized: false };
  if (sslMode === 'allow') return [undefined, unverified];
  if (sslMode === 'prefer') return [unverified, undefined];
  if (sslMode === 'require' || sslRootCert === undefined) return [unverified];
  const ca = await rootCertificate(sslRootCert);
  if (sslMode === 'verify-ca') return [{ ca, checkServerIdentity: () => undefined }];
  // Check our own host name: for an address, the library would check another one.
  return [{ ca, checkServerIdentity: (_, certificate) => checkServerIdentity(host, certificate) }];
}

async function rootCertificate(path: string): Promise<string> {
  try {
    return await readFile(path, 'utf8');
  } catch (cause) {
    const remedy = path.startsWith('~')
      ? 'Write the whole path: `~` works in `sslRootCert`, not in an address.'
      : "Give the file with the root certificate that signed the server's.";
    throw new BadPostgresSource(`the root certificate ${path} cannot be read`, remedy, { cause });
  }
}

async function connect(connection: Connection): Promise<pg.Client> {
  let failure: unknown;
  for (const ssl of await tlsAttempts(connection)) {
    const client = clientOf(connection, ssl);
    try {
      await client.connect();
      return client;
    } catch (error) {
      await client.end().catch(() => undefined);
      // Report the first failure, unless it only said that the server has no TLS.
      if (failure === undefined || isAboutTls(failure)) failure = error;
      if (!isAboutTls(error) && !isRefusal(error)) break;
    }
  }
  const why = messageOf(failure);
  if (connection.password === undefined && why.includes('password')) {
    throw failureNamed('the server wants a password, but the URL has no password', connection);
  }
  // The server's detail says which right is missing.
  const detail = failure instanceof pg.DatabaseError && failure.detail !== undefined ? `: ${failure.detail}` : '';
  throw failureNamed(why + detail, connection, { code: codeOf(failure), cause: failure });
}

function clientOf({ host, port, user, database, password }: Connection, ssl: ConnectionOptions | undefined): pg.Client {
  const client = new pg.Client({
    host,
    port,
    user,
    database,
    // A function, so that the library does not read a password from the environment.
    password: () => password ?? '',
    ssl: ssl ?? false,
    connectionTimeoutMillis: CONNECT_WITHIN_SECONDS * 1000,
    keepAlive: true,
    keepAliveInitialDelayMillis: KEEPALIVE_SECONDS * 1000,
    application_name: 'ledgerhold',
  });
  // If an idle connection breaks, the next query reports it.
  client.on('error', () => undefined);
  return client;
}

const isAboutTls = (error: unknown): boolean => messageOf(error).includes('SSL');
/** The server refused the login. It may accept the other kind of connection. */
const isRefusal = (error: unknown): boolean => codeOf(error).startsWith('28');

const codeOf = (error: unknown): string =>
  isNativeError(error) && 'code' in error && typeof error.code === 'string' ? error.code : '';

/** If several addresses failed, the error has no message of its own, so join theirs. */
function messageOf(error: unknown): string {
  if (!isNativeError(error)) return String(error);
  return error.message === '' && 'errors' in error ? [error.errors].flat().map(messageOf).join('; ') : error.message;
}

const named = (cause: unknown, connection: Connection) =>
  failureNamed(messageOf(cause), connection, { code: codeOf(cause), cause });
