import type { PgBackRestReference } from '#core/sets/pgbackrest.ts';
import { parseConnection } from '../connection.ts';
import type { DatabaseLogin } from '../servers/isolated.ts';
import { openSession } from '../sessions/session.ts';
import type { Session } from '../sessions/session-port.ts';
import type { RepositoryOptions } from './repository.ts';

export interface CopyAddress {
  readonly socketDir: string;
  readonly port: number;
  /** The same for all owners, since one may have several databases. */
  readonly password: string;
}

/** The socket is private, and asks for no password. */
export const formatSocketUrl = ({ socketDir, port }: CopyAddress, user: string, database: string): string =>
  `postgres://${encodeURIComponent(user)}@localhost:${port}/${encodeURIComponent(database)}?host=${encodeURIComponent(socketDir)}`;

/** Lets the owner of a database log in on loopback. */
export async function createOwnerLogin(
  address: CopyAddress,
  { database, user: reader }: PgBackRestReference,
  options: RepositoryOptions,
): Promise<DatabaseLogin> {
  const { port, password } = address;
  const withSession = async <T>(user: string, work: (session: Session) => Promise<T>) => {
    await using session = await openSession(
      parseConnection({ url: formatSocketUrl(address, user, database) }),
      options,
    );
    return await work(session);
  };
  const [[user, quoted, superuser] = []] = await withSession(reader, (each) => each.queryRows(OWNER_AND_SUPERUSER));
  if (!user || !superuser) throw new TypeError(`${database} has no owner`);
  const sql = `ALTER ROLE ${quoted} LOGIN PASSWORD '${password}' VALID UNTIL 'infinity'`;
  await withSession(superuser, (each) => each.run(sql));
  const url = `postgres://${encodeURIComponent(user)}:${password}@127.0.0.1:${port}/${encodeURIComponent(database)}`;
  return { host: '127.0.0.1', port: String(port), database, user, password, url };
}

/** Role 10 is the superuser that `initdb` has created. */
const OWNER_AND_SUPERUSER = `SELECT pg_get_userbyid(datdba), quote_ident(pg_get_userbyid(datdba)), pg_get_userbyid(10)
  FROM pg_database WHERE datname = current_database()`;
