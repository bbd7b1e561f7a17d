import { tryParseJson } from '#core/parsing/json.ts';
import { parseConnection } from './connection.ts';

/**
 * The database that a component's `positions` name, for recoveries and restore tests alike. `url` is an address, the
 * JSON secret of RDS, or the place of a secret that the caller may not read. Throws `BadPostgresSource`.
 */
export function findDatabaseName(positions: {
  readonly url?: unknown;
  readonly databaseName?: string | undefined;
  readonly findDatabase?: boolean | undefined;
}): string | undefined {
  const { url, databaseName, findDatabase } = positions;
  if (databaseName !== undefined || findDatabase === true || typeof url !== 'string') return databaseName;
  if (!isJsonSecret(url)) return parseConnection({ url, sslRootCert: 'not needed for the name' }).database;
  const { dbname } = (tryParseJson(url) ?? {}) as { readonly dbname?: unknown };
  return typeof dbname === 'string' ? dbname : undefined;
}

export const isJsonSecret = (text: string): boolean => text.trimStart().startsWith('{');
