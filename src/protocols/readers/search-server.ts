import type { Facts } from '#core/sets/facts.ts';
import { formatShortList } from '#core/text/format-list.ts';
import { type PostgresSource, setUrlDatabase } from '#io/postgres/connection.ts';
import { DatabaseNotReadable, NoSuchDatabase } from '#io/postgres/errors.ts';
import type { ToolOptions } from '#io/postgres/tools.ts';
import type { Protocol } from '../protocol.ts';
import { findComponentDatabase, isNamedLike, type SearchedComponent } from './component-database.ts';
import { createDirectReader } from './database-reader.ts';
import { hasUserTables, listDatabaseNames, MAX_INSPECTED } from './server-databases.ts';

/** Every server in RDS has it, so a search starts there. */
export const FIRST_DATABASE = 'postgres';

const NAME_REMEDY = 'Name the database that the node uses in `positions.databaseName`, and deploy.';

/**
 * Finds the name of a component's database by its tables. If none has its data, gives the one that must have had it, so
 * that the caller sees the loss and the clients. Rejects with `DatabaseNotReadable` if that is ambiguous, and with
 * `NoSuchDatabase` if the data is certainly not there. An unreadable database may be the right one, so it rejects too.
 */
export async function searchServer(
  server: PostgresSource,
  part: SearchedComponent,
  protocol: Protocol,
  options: ToolOptions,
): Promise<string> {
  const { component, role } = part;
  const toSource = (name: string): PostgresSource => ({ ...server, url: setUrlDatabase(server.url, name) });
  const askForName = (why: string) =>
    new DatabaseNotReadable(`the database of ${component} was not found, because ${why}`, NAME_REMEDY);

  const names = await listDatabaseNames(server, options);
  if (names.length > MAX_INSPECTED) throw askForName(`its server has more than ${MAX_INSPECTED} databases`);

  const facts = new Map<string, Facts>();
  // One at a time, for servers with few connections.
  for (const name of names)
    facts.set(name, await createDirectReader(toSource(name), protocol, options.environment).readPositions());
  const read = (name: string, as: string = role) => protocol.positions.read(as, facts.get(name) ?? {});

  const found = findComponentDatabase(part, protocol, Object.fromEntries(facts));
  if (found.reading.status === 'known') return found.database;

  const hasPosition = (name: string, as?: string): boolean => {
    const reading = read(name, as);
    return reading.status === 'known' && !reading.orderOnly;
  };
  const isOrderOnly = (name: string): boolean => read(name).status === 'known' && !hasPosition(name);
  const rivals = names.filter((name) => hasPosition(name) || read(name).status === 'unknown');
  if (rivals.length === 1 && rivals[0] !== undefined && read(rivals[0]).status === 'unknown') return rivals[0];
  if (rivals.length > 0)
    throw askForName(`it may be any of ${facts.has(found.database) ? rivals.join(', ') : found.database}`);

  const unclaimed = names.filter((name) => !Object.keys(protocol.roles).some((other) => hasPosition(name, other)));
  const created = unclaimed.filter((name) => name !== FIRST_DATABASE);
  if (unclaimed.some(isOrderOnly)) {
    // Any tables could be those of an app without a position.
    for (const name of unclaimed)
      if (await hasUserTables(toSource(name), options))
        throw askForName(`${name} has tables, but no position shows whose they are`);
  } else {
    const [only, ...others] = created.length > 1 ? created.filter((name) => isNamedLike(name, component)) : created;
    if (only !== undefined && others.length === 0) return only;
  }

  throw new NoSuchDatabase(
    `no database has the data of ${component}: its server has ${formatShortList(names)}`,
    'If the node has lost its data, run `ledgerhold restore run`. Otherwise check that the component names the node’s server.',
  );
}
