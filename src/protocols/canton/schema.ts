import type { FactQuery, Facts } from '#core/sets/facts.ts';
import { NODE_TABLE } from './positions.ts';
import { CANTON_3_7, NEWEST_KNOWN, SCHEMA_READS, type SchemaRead } from './schema-reads.ts';

/** What a database has of `SCHEMA_READS`. */
export interface Schema {
  readonly version: string | undefined;
  /** Tables, and `table.column`. Without a version, no table is expected. */
  readonly missing: readonly string[];
}

const compareVersions = (a: string, b: string): number => a.localeCompare(b, 'en', { numeric: true });
const isNumbered = (version = ''): boolean => /^[\d.]+$/.test(version);
const isAtLeast = (version: string | undefined, least: string): boolean =>
  isNumbered(version) && compareVersions(version ?? '', least) >= 0;

export const isNewerThanKnown = (version?: string): boolean => isAtLeast(version, String(NEWEST_KNOWN.major + 1));
export const isCanton37OrLater = (version?: string): boolean => isAtLeast(version, CANTON_3_7);
export const isCanton38OrLater = (version?: string): boolean => isAtLeast(version, '8.0');

/** What is read from this version, or from any if it is not known. */
export const listSchemaReads = (version: string | undefined): SchemaRead[] =>
  SCHEMA_READS.filter(
    ({ since = '0', before }) =>
      !isNumbered(version) || (isAtLeast(version, since) && !(before && isAtLeast(version, before))),
  );

/** No column has an empty name, so this query reads no row. Its answer names the first column that is missing. */
const toColumnsQuery = ({ table, columns }: Pick<SchemaRead, 'table' | 'columns'>) => ({
  table,
  as: `${table}(${columns.join()})`,
  columns: [...columns, ''],
});

const HISTORY_QUERY = { table: 'flyway_schema_history', columns: ['version'] };
const NODE_QUERY = toColumnsQuery({ table: NODE_TABLE, columns: [] });
export const VERSION_QUERIES: readonly FactQuery[] = [HISTORY_QUERY, NODE_QUERY];
export const SCHEMA_QUERIES: readonly FactQuery[] = [...VERSION_QUERIES, ...SCHEMA_READS.map(toColumnsQuery)];

/** The answers from the schemas of Canton. An app of Splice may have its own migrations in the same database. */
const getNodeAnswers = (facts: Facts, name: string) =>
  (facts[name] ?? []).filter(({ schema }) => facts[NODE_QUERY.as]?.some((node) => node.schema === schema));

/** Migrations from this number on are those of Canton's development features. */
const DEVELOPMENT = '900';
/** Only Canton 3.3 and older have this migration. They count up to 14, and 3.4 starts again. */
const OLD_NUMBERING = '3';

/** Reads the answers to `VERSION_QUERIES`. A repeatable migration has no version. */
export function readSchemaVersion(facts: Facts): string | undefined {
  const versions = getNodeAnswers(facts, HISTORY_QUERY.table)
    .flatMap((answer) => (answer.status === 'rows' ? answer.rows : []))
    .flatMap(({ version }) => version ?? [])
    .filter((version) => !isAtLeast(version, DEVELOPMENT));
  const newest = versions.toSorted(compareVersions).at(-1);
  return versions.includes(OLD_NUMBERING) ? `${newest} (Canton 3.3 or older)` : newest;
}

/** Reads the answers to `SCHEMA_QUERIES`. */
export function readSchema(facts: Facts): Schema {
  const version = readSchemaVersion(facts);
  const findMissing = (read: SchemaRead): string[] => {
    const answers = getNodeAnswers(facts, toColumnsQuery(read).as);
    if (answers.length === 0) return isNumbered(version) ? [read.table] : [];
    return answers.flatMap((each) => ('column' in each && each.column !== '' ? `${read.table}.${each.column}` : []));
  };
  // Without a version, a check may have several ways to read a table, and one is enough.
  const ways = Map.groupBy(listSchemaReads(version), ({ check, table }) => `${check} ${table}`);
  const broken = [...ways.values()].filter((reads) => reads.every((read) => findMissing(read).length > 0));
  return { version, missing: [...new Set(broken.flat().flatMap(findMissing))] };
}

/** For each check of this role that cannot be made: the tables and columns that it lacks. */
export function findUnmadeChecks({ version, missing }: Schema, role: string): Map<string, string[]> {
  const unmade = new Map<string, string[]>();
  for (const { check, roles, table, columns } of listSchemaReads(version)) {
    const lacking = [table, ...columns.map((column) => `${table}.${column}`)].filter((name) => missing.includes(name));
    if (roles.includes(role) && lacking.length > 0) unmade.set(check, [...(unmade.get(check) ?? []), ...lacking]);
  }
  return unmade;
}

/** `unread`: why the probe could read neither the schema nor the other notes. */
export const SCHEMA_NOTE = { version: 'schema.version', missing: 'schema.missing', unread: 'schema.unread' } as const;

/** Empty for a database that is not Canton's. */
export const buildSchemaNotes = ({ version, missing }: Schema): Record<string, string> => ({
  ...(version !== undefined && { [SCHEMA_NOTE.version]: version }),
  ...(missing.length > 0 && { [SCHEMA_NOTE.missing]: missing.join(' ') }),
});

export const parseSchemaNotes = (notes: Readonly<Record<string, string | undefined>>): Schema => ({
  version: notes[SCHEMA_NOTE.version],
  missing: notes[SCHEMA_NOTE.missing]?.split(' ') ?? [],
});
