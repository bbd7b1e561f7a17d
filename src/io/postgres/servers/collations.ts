import { quoteIdentifier } from '../quote.ts';
import type { Session } from '../sessions/session-port.ts';

/** A collation whose library on this system differs from the one that the database's indexes were built with. */
export interface CollationMismatch {
  readonly name: string;
  /** Null if the library reports no version, as musl does. */
  readonly recorded: string | null;
  readonly actual: string | null;
  /** The SQL that records this system's version. Undefined if PostgreSQL refuses that, because a version is null. */
  readonly refresh: string | undefined;
}

/** PostgreSQL records the version of a database's default collation from this version on. */
const RECORDS_DEFAULT_VERSION = 150_000;

const DEFAULT_COLLATION = `SELECT datcollate, datcollversion, pg_database_collation_actual_version(oid), datname
  FROM pg_database WHERE datname = current_database()`;

const IS_INDEXED = 'oid IN (SELECT unnest(indcollation::oid[]) FROM pg_index)';
/** Before version 15, the collation that `initdb` imported for the same locale stands in for the default one. */
const IS_DEFAULT_LOCALE = `collprovider = 'c' AND replace(lower(collname), '-', '') =
  (SELECT replace(lower(datcollate), '-', '') FROM pg_database WHERE datname = current_database())`;

const buildNamedCollationsQuery = (condition: string): string =>
  `SELECT collname, collversion, pg_collation_actual_version(oid), collnamespace::regnamespace
   FROM pg_collation WHERE collversion IS NOT NULL AND (${condition}) ORDER BY collname`;

/** Compares the default collation of the session's database, and every other one that an index uses. */
export async function queryCollationMismatches(session: Session): Promise<CollationMismatch[]> {
  const [[version] = []] = await session.queryRows("SELECT current_setting('server_version_num')");
  const hasDefaultVersion = Number(version) >= RECORDS_DEFAULT_VERSION;
  const defaults = hasDefaultVersion ? await session.queryRows(DEFAULT_COLLATION) : [];
  const named = await session.queryRows(
    buildNamedCollationsQuery(hasDefaultVersion ? IS_INDEXED : `${IS_INDEXED} OR ${IS_DEFAULT_LOCALE}`),
  );

  return [
    ...defaults.flatMap((row) =>
      toMismatch(row, `ALTER DATABASE ${quoteIdentifier(row[3] ?? '')} REFRESH COLLATION VERSION`),
    ),
    ...named.flatMap((row) =>
      toMismatch(row, `ALTER COLLATION ${row[3]}.${quoteIdentifier(row[0] ?? '')} REFRESH VERSION`),
    ),
  ];
}

function toMismatch(
  [name, recorded = null, actual = null]: readonly (string | null)[],
  refresh: string,
): CollationMismatch[] {
  if (recorded === actual) return [];

  const canRefresh = recorded !== null && actual !== null;
  return [{ name: name ?? '', recorded, actual, refresh: canRefresh ? refresh : undefined }];
}
