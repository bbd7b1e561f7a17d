import { resolve } from 'node:path';
import { POSTGRES_URL_PARAMETERS } from '#core/parsing/normalize-url.ts';
import { readUserName } from '#io/system/user.ts';

/** Where lightningd's option `wallet` leads. */
export type Wallet = SqliteWallet | PostgresWallet;

export interface SqliteWallet {
  readonly kind: 'sqlite';
  readonly main: string;
  /** lightningd overwrites it with `main` at a start if their versions differ. */
  readonly copy: string | undefined;
}

export interface PostgresWallet {
  readonly kind: 'postgres';
  /** One for each host, and none if a service file has the address. They can have a password, so never print them. */
  readonly urls: readonly string[];
  /** The value of `synchronous_commit` that the address sets for lightningd's session. */
  readonly commit: string | undefined;
  /** The same for `search_path`. */
  readonly searchPath: string | undefined;
}

export const isPostgresWallet = (option: string | undefined): boolean => option?.startsWith('postgres') === true;

export function parseWallet(option: string | undefined, folder: string): Wallet {
  if (option === undefined || !isPostgresWallet(option)) {
    const [, main = 'lightningd.sqlite3', copy] = /^sqlite3:\/\/([^:]+)(?::(.+))?/.exec(option ?? '') ?? [];
    return { kind: 'sqlite', main: resolve(folder, main), copy: copy && resolve(folder, copy) };
  }
  // lightningd reads what follows the scheme as libpq's keywords if it can, and otherwise all of it as a URL.
  const address = option.replace(/^\w+:\/\//, '');
  const settings = /^\s*\w+\s*=/.test(address) ? parseKeywords(address) : parseUrl(address);
  const options = settings['options'] ?? '';
  const commit = /synchronous[_-]commit=(\w+)/i
    .exec(options)?.[1]
    ?.toLowerCase()
    .replace(/^(true|yes|1)$/, 'on');
  const searchPath = /search[_-]path=((?:\\.|\S)+)/i.exec(options)?.[1]?.replace(/\\(.)/g, '$1');
  return { kind: 'postgres', urls: settings['service'] ? [] : listUrls(settings), commit, searchPath };
}

type Settings = Readonly<Record<string, string | undefined>>;

const parseKeywords = (address: string): Settings =>
  Object.fromEntries(
    [...address.matchAll(/(\w+)\s*=\s*(?:'((?:\\.|[^'\\])*)'|((?:\\.|[^\s\\])*))/g)].map(
      ([, name = '', quoted, plain = '']) => [name, (quoted ?? plain).replace(/\\(.)/g, '$1')],
    ),
  );

function parseUrl(address: string): Settings {
  const [, user, password, servers = '', dbname, query] =
    /^(?:([^:@/]*)(?::([^@/]*))?@)?([^/?]*)(?:\/([^?]*))?(?:\?(.*))?$/s.exec(address) ?? [];
  const pairs = servers.split(',').map((server) => /^(?:\[(.*)\]|([^:]*))(?::(.*))?$/.exec(server) ?? []);
  const host = pairs.map(([, v6, name]) => v6 ?? name).join();
  const port = pairs.map((pair) => pair[3]).join();
  const parameters =
    query
      ?.replace(/(?<=^|&)ssl=true/, 'sslmode=require')
      .split('&')
      .map((each) => /^([^=]*)=?(.*)$/s.exec(each)?.slice(1) ?? []) ?? [];
  return Object.fromEntries(
    [...Object.entries({ user, password, host, port, dbname }), ...parameters].map(([name = '', value]) => [
      name,
      value?.replace(/(?:%[\da-f]{2})+/gi, (bytes) => Buffer.from(bytes.replaceAll('%', ''), 'hex').toString()),
    ]),
  );
}

/** Where Debian's and Red Hat's libpq look without a host. */
const SOCKET_FOLDER = '/var/run/postgresql';

function listUrls(settings: Settings): string[] {
  const user = settings['user'] || readUserName();
  const login = [user, settings['password'] ?? []].flat().map(encodeURIComponent).join(':');
  const database = encodeURIComponent(settings['dbname'] || user);
  const ports = (settings['port'] ?? '').split(',');
  const query = new URLSearchParams(
    POSTGRES_URL_PARAMETERS.filter((name) => name.startsWith('ssl') && name in settings).map(
      (name): [string, string] => [name, settings[name] ?? ''],
    ),
  ).toString();
  // libpq connects to `hostaddr`, but a certificate names `host`.
  const hosts = [settings['hostaddr'], settings['host']].filter(Boolean);
  return (hosts.at(settings['sslmode'] === 'verify-full' ? -1 : 0) ?? '').split(',').map((host, at) => {
    const server = host.includes(':') ? `[${host}]` : encodeURIComponent(host || SOCKET_FOLDER);
    const port = ports[ports.length === 1 ? 0 : at] || '5432';
    return `postgres://${login}@${server}:${port}/${database}${query && `?${query}`}`;
  });
}
