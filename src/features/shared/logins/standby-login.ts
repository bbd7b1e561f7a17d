import { LedgerholdError } from '#core/errors.ts';
import { StandbyUnusable } from '#core/replication/dump-standby.ts';
import {
  type Connection,
  type PostgresSource,
  parseConnection,
  parseUrlLogin,
  setUrlDatabase,
} from '#io/postgres/connection.ts';

/** The `password` keys of a standby and of its primary. */
export interface StandbyPasswords<Password> {
  readonly own: Password | undefined;
  readonly ofPrimary: Password | undefined;
}

/**
 * Completes a standby's settings from those of its primary, which has the same roles and databases. `resolve` reads the
 * standby's own settings with the given `password`. Rejects with `StandbyUnusable`.
 */
export async function resolveStandbyConnection<Password>(
  primary: PostgresSource,
  passwords: StandbyPasswords<Password>,
  resolve: (password: Password | undefined) => Promise<PostgresSource>,
): Promise<Connection> {
  const inherited = parseConnection(primary);

  try {
    const own = await resolve(passwords.own);
    const lacksPassword = passwords.own === undefined && parseUrlLogin(own.url).password === undefined;
    const source = lacksPassword && passwords.ofPrimary !== undefined ? await resolve(passwords.ofPrimary) : own;

    const url = setUrlDatabase(source.url, inherited.database);
    const connection = parseConnection(inheritTls({ ...source, url }, inherited));

    // Without a `password` key, the primary's password is in its address.
    const sharesLogin = lacksPassword && passwords.ofPrimary === undefined && connection.user === inherited.user;
    return {
      ...connection,
      ...(sharesLogin && { password: inherited.password, readLogin: inherited.readLogin }),
      clientCertificate: connection.clientCertificate ?? inherited.clientCertificate,
      tools: connection.tools ?? inherited.tools,
    };
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    throw new StandbyUnusable(`the standby has no usable address: ${error.message}`, error.remedy, { cause: error });
  }
}

/** The standby gets the primary's password and data, so by default its connection is protected as well. */
function inheritTls(standby: PostgresSource, { sslMode, sslRootCert }: Connection): PostgresSource {
  const isTlsRequired = sslMode === 'require' || sslMode.startsWith('verify');
  const hasOwnMode = /[?&]sslmode=/.test(standby.url);
  const hasOwnRoot = standby.sslRootCert !== undefined || /[?&]sslrootcert=/.test(standby.url);

  const parameters: string[] = [];
  if (!hasOwnMode && isTlsRequired) parameters.push(`sslmode=${sslMode}`);
  if (!hasOwnRoot && sslRootCert !== undefined) parameters.push(`sslrootcert=${encodeURIComponent(sslRootCert)}`);
  if (parameters.length === 0) return standby;

  return { ...standby, url: `${standby.url}${standby.url.includes('?') ? '&' : '?'}${parameters.join('&')}` };
}
