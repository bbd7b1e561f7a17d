import { formatHosts, type PostgresSource, parseConnection } from '#io/postgres/connection.ts';
import { PlanOutdated } from './errors.ts';

/** Identifies a connection. Includes the user, because a transaction runs as one user. */
export function getConnectionKey(source: PostgresSource): string {
  const { host, port, user, via } = parseConnection(source);
  return JSON.stringify([host, port, user, via]);
}

/** The address of a server, for people and plans: without user and password. */
export function formatServerAddress(source: PostgresSource): string {
  const connection = parseConnection(source);
  const { host, port, via } = connection;
  const at = host === '' ? `port ${port}` : formatHosts(connection);
  return via.length === 0 ? at : `${at} behind ${via.join(' ')}`;
}

export function assertSameDatabase(
  component: string,
  target: { server: string; database: string },
  source: PostgresSource,
): void {
  const now = { server: formatServerAddress(source), database: parseConnection(source).database };
  if (now.server === target.server && now.database === target.database) return;
  throw new PlanOutdated(
    `${component} is now database ${now.database} on ${now.server}, but was ${target.database} on ${target.server}`,
  );
}
