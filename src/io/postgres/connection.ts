import { POSTGRES_URL_PARAMETERS, splitPostgresHosts } from '#core/parsing/normalize-url.ts';
import { BadPostgresSource } from '#core/parsing/postgres-source.ts';
import { MAX_NAME_BYTES, truncateUtf8 } from '#core/restore/state.ts';
import { maskVia } from '#core/text/mask-command.ts';
import { splitShellWords } from '../process/shell-words.ts';

export interface Server {
  /** A name, an address or the folder of a socket. Empty: the default where the programs run. */
  readonly host: string;
  readonly port: number;
}

export interface Login {
  readonly user: string;
  readonly password: string | undefined;
}

export type LoginTarget = Server & Pick<Login, 'user'>;

/** Paths of PEM files. */
export interface ClientCertificate {
  readonly cert: string;
  readonly key: string;
}

/** A configured database. Holds a password, so never print it or include it in data that is stored or passed on. */
export interface PostgresSource {
  /** `postgres://user:password@host:port/database`, with libpq's parameters such as `?sslmode=require`. */
  readonly url: string;
  /** Called before each connection, if the login can change. Rejects with `PasswordUnavailable`. */
  readonly readLogin?: ((target: LoginTarget) => Promise<Login>) | undefined;
  /** Set if the server asks for the password in plain text. */
  readonly requiresTls?: boolean;
  readonly clientCertificate?: ClientCertificate | undefined;
  /** File with a root certificate. With it, the server's certificate is verified, and its name unless `sslmode=verify-ca`. */
  readonly sslRootCert?: string;
  /** A command that runs PostgreSQL's programs, such as `docker exec -i NAME`. Host and port are then those inside. */
  readonly via?: string;
  /** Folder of `pg_dump` and related programs. Default: the newest installed version. */
  readonly tools?: string;
}

const SSL_MODES = ['disable', 'allow', 'prefer', 'require', 'verify-ca', 'verify-full'] as const;
type SslMode = (typeof SSL_MODES)[number];

/** A parsed `PostgresSource`. */
export interface Connection extends Server, Login, Pick<PostgresSource, 'readLogin' | 'clientCertificate'> {
  /** All hosts, if the address has several. `host` and `port` are then only the first. */
  readonly hosts?: readonly Server[] | undefined;
  readonly database: string;
  readonly sslMode: SslMode;
  readonly sslRootCert: string | undefined;
  /** Argv of the command that runs PostgreSQL's programs; empty if there is none. */
  readonly via: readonly string[];
  readonly tools: string | undefined;
  /** Set for a program that may take no data for a long time. The server's `tcp_user_timeout` would drop it. */
  readonly mayStall?: boolean;
}

/** Parses a configured database URL. Throws `BadPostgresSource`, which omits the URL because of its password. */
export function parseConnection(source: PostgresSource): Connection {
  const { url, servers } = parsePostgresUrl(source.url);
  assertSupportedParameters(url);
  const via = source.via === undefined ? [] : splitShellWords(source.via);
  assertNoSecretArguments(via);
  if (servers[0].host === '' && via.length === 0) throw createUrlError('it has no host');
  const login = getLogin(url);
  // PostgreSQL truncates longer names.
  const database = truncateUtf8(new TextEncoder().encode(decodeUrlPart(url.pathname.slice(1))), MAX_NAME_BYTES);
  if (database === '') throw createUrlError('it has no database');
  const sslRootCert = source.sslRootCert ?? url.searchParams.get('sslrootcert') ?? undefined;
  const sslMode = parseSslMode(url, source);
  if (sslMode.startsWith('verify') && sslRootCert === undefined) {
    throw createUrlError(`sslmode=${sslMode} needs a root certificate: give sslRootCert`);
  }
  return {
    ...servers[0],
    hosts: servers.length > 1 ? servers : undefined,
    ...login,
    readLogin: source.readLogin,
    database,
    sslMode,
    sslRootCert,
    clientCertificate: source.clientCertificate ?? getClientCertificate(url),
    via,
    tools: source.tools,
  };
}

/** The user and password of an address. Throws `BadPostgresSource`. */
export const parseUrlLogin = (urlText: string): Login => getLogin(parsePostgresUrl(urlText).url);

/** The `sslcert` and `sslkey` of an address. Throws `BadPostgresSource`. */
export const parseUrlCertificate = (urlText: string): ClientCertificate | undefined =>
  getClientCertificate(parsePostgresUrl(urlText).url);

function getLogin(url: URL): Login {
  const user = decodeUrlPart(url.username);
  if (user === '') throw createUrlError('it has no user');
  const password = url.password === '' ? undefined : decodeUrlPart(url.password);
  // Password files are read line by line, and a command gets the password as one line.
  if (password !== undefined && /[\r\n\0]/.test(password)) throw createUrlError('the password has a line break');
  return { user, password };
}

function getClientCertificate({ searchParams }: URL): ClientCertificate | undefined {
  const cert = searchParams.get('sslcert');
  const key = searchParams.get('sslkey');
  if (cert !== null && key !== null) return { cert, key };
  if (cert === null && key === null) return undefined;
  throw createUrlError('a client certificate needs both sslcert and sslkey');
}

/** Placeholder for a missing host, which libpq allows but URLs in general do not. */
const NO_HOST = 'none.invalid';

/** `url` has only the first host. */
function parsePostgresUrl(urlText: string): { readonly url: URL; readonly servers: readonly [Server, ...Server[]] } {
  if (!/^postgres(?:ql)?:\/\//.test(urlText)) throw createUrlError('it does not begin with postgres://');
  const { first, others } = splitPostgresHosts(encodeUrlPassword(urlText));
  const url = URL.parse(first.replace(/^([a-z]+:\/\/[^@/]*@)(?=\/)/, `$1${NO_HOST}`));
  if (url === null)
    throw createUrlError(
      'it is not a valid address; in a password write / as %2F, ? as %3F, # as %23, @ as %40, % as %25',
    );
  const server = toServer(url);
  const [host, ...hosts] = url.searchParams.get('host')?.split(',') ?? [];
  if (host !== undefined)
    return { url, servers: [{ ...server, host }, ...hosts.map((each) => ({ ...server, host: each }))] };
  return { url, servers: [server, ...others.map((each) => toServer(URL.parse(`postgres://${each}`)))] };
}

function assertSupportedParameters(url: URL): void {
  for (const name of url.searchParams.keys()) {
    // Do not ignore unknown parameters: a revocation list would seem to be used, but would not.
    if (!POSTGRES_URL_PARAMETERS.includes(name))
      throw createUrlError(`its parameter ${name} is not supported; use ${POSTGRES_URL_PARAMETERS.join(', ')}`);
  }
  if (!['any', 'primary', 'read-write'].includes(url.searchParams.get('target_session_attrs') ?? 'any'))
    throw createUrlError('backups and restores need the primary; remove target_session_attrs');
}

function toServer(url: URL | null): Server {
  if (url === null) throw createUrlError('write its hosts as host:port,host:port');
  const host = url.hostname === NO_HOST ? '' : decodeUrlPart(url.hostname.replace(/^\[(.*)\]$/, '$1'));
  return { host, port: url.port === '' ? 5432 : Number(url.port) };
}

/** User and password, and after the last @ the server: host, optional port, database, optional parameters. */
const USERINFO_AND_SERVER =
  /^(postgres(?:ql)?:\/\/)([^]*)@((?:(?:\[[\da-f:.]+\]|[\w.-]+)(?::\d+)?,)*(?:\[[\da-f:.]+\]|[\w.-]*)(?::\d+)?\/[^/?#@]+(?:\?[^#@]*)?)$/i;
/** A percent escape, valid or not. */
const ENCODED = /%[\da-z]{2}/i;

/** Percent-encodes the password in an address. Throws `BadPostgresSource` if it may be partly encoded already. */
export function encodeUrlPassword(urlText: string): string {
  const [, scheme = '', userinfo = '', server = ''] = USERINFO_AND_SERVER.exec(urlText) ?? [];
  const odd = /[/?#]|%(?![\da-f]{2})/i.exec(userinfo)?.[0];
  if (odd === undefined) return urlText;
  if (odd !== '%' && URL.parse(splitPostgresHosts(urlText).first)?.username) {
    // The last @ is in a parameter. Otherwise a guess could take a part of the password for the host.
    if (POSTGRES_URL_PARAMETERS.some((name) => userinfo.includes(`?${name}=`))) return urlText;
    throw createUrlError('it has more than one @; in a password write @ as %40, / as %2F, ? as %3F, # as %23');
  }
  if (ENCODED.test(userinfo)) {
    throw createUrlError(
      `its password has ${odd}, and may be partly encoded; write ${odd} as ${encodeURIComponent(odd)}`,
    );
  }
  const [user = '', ...password] = userinfo.split(':');
  return `${scheme}${encodeURIComponent(user)}:${encodeURIComponent(password.join(':'))}@${server}`;
}

/** Puts a password into an address, in place of any that it has. `user` replaces its user. */
export const setUrlLogin = (urlText: string, password: string, user?: string): string =>
  encodeUrlPassword(urlText).replace(
    /^([a-z]+:\/\/)([^:/]*)(?::[^/]*)?@/,
    `$1${user === undefined ? '$2' : encodeURIComponent(user)}:${encodeURIComponent(password)}@`,
  );

/** Replaces the database of an address, or adds one. */
export const setUrlDatabase = (urlText: string, database: string): string =>
  encodeUrlPassword(urlText).replace(/^(\w+:\/\/[^/?]*)[^?]*/, `$1/${encodeURIComponent(database)}`);

const SECRET_NAME = '[\\w-]*(?:pass|pwd|secret|token|credential)[\\w-]*';
const SECRET_ARGUMENT = new RegExp(`^(?:${SECRET_NAME}=.|-{1,2}${SECRET_NAME}(?:=.|$))`, 'i');

/** Every user of the machine can read command lines. */
function assertNoSecretArguments(wrapperArgv: readonly string[]): void {
  const word = wrapperArgv.find((each) => SECRET_ARGUMENT.test(each));
  if (word === undefined) return;
  throw new BadPostgresSource(
    `via seems to have a secret, ${word.replace(/=.*/s, '=…')}, but everybody can read command lines`,
    'Remove it from via, and write the password into the address in url. It is then passed on stdin.',
  );
}

function parseSslMode(url: URL, { sslRootCert, requiresTls }: PostgresSource): SslMode {
  const requestedMode = url.searchParams.get('sslmode') ?? 'prefer';
  if (sslRootCert !== undefined) return requestedMode === 'verify-ca' ? requestedMode : 'verify-full';
  const mode = SSL_MODES.find((one) => one === requestedMode);
  if (mode === undefined) throw createUrlError(`its sslmode is not valid; use ${SSL_MODES.join(', ')}`);
  return requiresTls === true && !mode.startsWith('verify') ? 'require' : mode;
}

function decodeUrlPart(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch (cause) {
    throw createUrlError('a % in it is not followed by two hexadecimal digits; write % itself as %25', { cause });
  }
}

const createUrlError = (why: string, options?: ErrorOptions) =>
  new BadPostgresSource(
    `the database's URL cannot be used: ${why}`,
    'Write it as postgres://user:password@host:port/database, each part percent-encoded.',
    options,
  );

/** Such as `db-1:5432,db-2:5432`. */
export const formatHosts = (connection: Connection, escape = (host: string) => host): string =>
  (connection.hosts ?? [connection]).map(({ host, port }) => `${escape(host)}:${port}`).join(',');

/** The source's address for receipts and people, without user and password. */
export function formatSourceWithoutCredentials(source: PostgresSource): string {
  const connection = parseConnection(source);
  const { database, via } = connection;
  const hosts = formatHosts(connection, (host) => (host.includes(':') ? `[${host}]` : encodeURIComponent(host)));
  const url = `postgres://${hosts}/${encodeURIComponent(database)}`;
  return via.length === 0 ? url : `${url} by ${maskVia(via.join(' '))}`;
}

/** Extracts the database name from the output of `formatSourceWithoutCredentials`; undefined for other text. */
export function parseDatabaseNameFromAddress(sourceAddress: string): string | undefined {
  const url = /^postgres:\S+/.exec(sourceAddress)?.[0];
  const path = url === undefined ? undefined : URL.parse(splitPostgresHosts(url).first)?.pathname.slice(1);
  return path === undefined || path === '' ? undefined : decodeUrlPart(path);
}

/** libpq's connection string without the password, for a command line. */
export function buildPasswordlessConnectionString(connection: Connection): string {
  const { user, database, sslMode, sslRootCert, clientCertificate, hosts = [connection] } = connection;
  const parts = {
    ...(connection.host === '' ? {} : { host: hosts.map(({ host }) => host).join(',') }),
    port: hosts.map(({ port }) => port).join(','),
    ...(hosts.length > 1 && { target_session_attrs: 'primary' }),
    user,
    dbname: database,
    sslmode: sslMode,
    ...(sslRootCert === undefined ? {} : { sslrootcert: sslRootCert }),
    ...(clientCertificate && { sslcert: clientCertificate.cert, sslkey: clientCertificate.key }),
    application_name: 'ledgerhold',
    ...(connection.mayStall === true && { options: '-c tcp_user_timeout=0' }),
    connect_timeout: String(CONNECT_TIMEOUT_SECONDS),
    // A lost server is noticed within two minutes instead of two hours.
    keepalives_idle: String(KEEPALIVE_SECONDS),
    keepalives_interval: '15',
    keepalives_count: '4',
  };
  const quoteConnectionStringValue = (value: string) => `'${value.replace(/['\\]/g, '\\$&')}'`;
  return Object.entries(parts)
    .map(([name, value]) => `${name}=${quoteConnectionStringValue(value)}`)
    .join(' ');
}

export const CONNECT_TIMEOUT_SECONDS = 10;
export const KEEPALIVE_SECONDS = 60;

/** Removes a connection's password from the output of another program or of the server. */
export function redactPassword(text: string, { password }: Connection): string {
  const withoutUrls = text.replace(/(postgres(?:ql)?:\/\/)[^@\s/]*@/g, '$1');
  // A very short password would match ordinary text.
  return password === undefined || password.length < 4 ? withoutUrls : withoutUrls.replaceAll(password, '…');
}
