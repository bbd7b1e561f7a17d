import type { LeftOut } from '#core/restore/left-out.ts';
import { PROVIDER_ROLES } from '#core/sets/slow-dumps.ts';
import type { TocEntry } from '../dumps/archive-toc.ts';
import {
  buildOwnerStatements,
  describeDatabaseProperty,
  formatEntryTitle,
  isPresentInEmptyDatabase,
  isPublicSchema,
  maskCredentialsInEntrySql,
  parseGrantee,
  parseRequiredRoles,
  parseSettingName,
  splitStatements,
} from '../dumps/entry-sql.ts';
import { type DumpedDatabase, isDatabaseEntry, replaceDatabaseName } from '../servers/database-options.ts';
import { DATABASE_OWNER, type ServerFacts } from '../servers/facts.ts';
import { formatObjectCount } from './fill.ts';
import { findMissingRoleMembership } from './preflight.ts';
import {
  appendGrantsToLastStatement,
  buildMissingRoleOmission,
  buildRecreateSql,
  chooseObjectOwner,
} from './recreate.ts';

/** `leftOut`: what a restore will skip on a server. `missing`: what makes the restore impossible there. */
export interface PredictedOmissions {
  readonly leftOut: readonly LeftOut[];
  readonly missing: readonly LeftOut[];
}

const SUPERUSER_ONLY_KINDS = [
  'EVENT TRIGGER',
  'PROCEDURAL LANGUAGE',
  'ACCESS METHOD',
  'FOREIGN DATA WRAPPER',
  'OPERATOR CLASS',
  'OPERATOR FAMILY',
  'TEXT SEARCH PARSER',
  'TEXT SEARCH TEMPLATE',
  'PUBLICATION TABLES IN SCHEMA',
];

/** Whether only a superuser may create an entry (PostgreSQL, CREATE commands). Extensions have their own flag. */
function needsSuperuser({ kind, sql }: Pick<TocEntry, 'kind' | 'sql'>): boolean {
  if (SUPERUSER_ONLY_KINDS.includes(kind)) return true;
  if (kind === 'PUBLICATION') return / FOR (?:ALL TABLES|TABLES IN SCHEMA)/.test(sql);
  if (kind === 'CAST') return sql.includes(' WITHOUT FUNCTION');
  if (kind === 'TYPE') return /^\s+INPUT = /m.test(sql);
  if (kind === 'FUNCTION' || kind === 'PROCEDURE') return /^\s+LANGUAGE (?:c|internal|\w+u)\b| LEAKPROOF\b/m.test(sql);
  return false;
}

function findOmissionReason(entry: TocEntry, facts: ServerFacts): string | undefined {
  const { kind, tag } = entry;
  if (kind === 'POLICY') {
    const absent = parseRequiredRoles(entry.sql).find((role) => !facts.roles.has(role));
    return absent === undefined ? undefined : `this server has no role ${absent}`;
  }
  if (kind === 'EXTENSION') {
    const there = facts.extensions.get(tag);
    if (there === undefined) return 'it is not installed on this server';
    return there.superuserOnly && !facts.superuser ? 'only a superuser may create it' : undefined;
  }
  if (facts.superuser) return undefined;
  if (kind === 'SUBSCRIPTION') {
    return facts.roles.get('pg_create_subscription')?.within === true ? undefined : 'only a superuser may create it';
  }
  if (kind === 'DEFAULT ACL' && facts.roles.get(entry.owner)?.within === false) {
    return `${facts.user} may not act as ${entry.owner}`;
  }
  return needsSuperuser(entry) ? 'only a superuser may create it' : undefined;
}

/** The dumped database, and the name and the owner of the database that will be replaced, if there is one. */
export interface ReplacedDatabase {
  readonly name: string;
  readonly database: DumpedDatabase | undefined;
  readonly owner: string | undefined;
}

/** Finds out from a dump's table of contents and the server's facts what a restore will leave out. */
export function predictOmissions(
  entries: readonly TocEntry[],
  replaced: ReplacedDatabase,
  facts: ServerFacts,
): PredictedOmissions {
  const leftOut: LeftOut[] = [];
  const missing: LeftOut[] = [];
  const omitted = new Map<number, string>();
  const ownerContext = { facts, dumped: replaced.database, owner: replaced.owner ?? facts.user };
  for (const entry of entries) {
    if (isDatabaseEntry(entry)) continue;
    const needed = entry.needs.find((id) => omitted.has(id));
    const why = needed === undefined ? findOmissionReason(entry, facts) : `it needs ${omitted.get(needed)}`;
    if (why === undefined) continue;
    const omission = {
      what: formatEntryTitle(entry),
      why,
      make: buildRecreateSql(entry, entries, chooseObjectOwner(entry.owner, ownerContext)),
    };
    omitted.set(entry.id, omission.what);
    if (entry.section === 'rows')
      missing.push({ ...omission, make: findFirstOmittedDependencySql(entry, entries, omitted) });
    else if (entry.section !== 'none') leftOut.push(omission);
  }
  const absent = findMissingRoles(entries, replaced, facts);
  return {
    leftOut: [
      ...absent.filter(({ needed }) => !needed).map(({ omission }) => omission),
      ...leftOut,
      ...listUnrestorableOwnerships(entries, replaced, facts),
      ...listUnrestorableSettings(replaced, facts),
    ],
    missing: [...missing, ...absent.filter(({ needed }) => needed).map(({ omission }) => omission)],
  };
}

/** Follows the dependencies to the first omitted object that the rows need, and returns its SQL. */
function findFirstOmittedDependencySql(
  entry: TocEntry,
  entries: readonly TocEntry[],
  omitted: ReadonlyMap<number, string>,
): string {
  const cause = entries.find(({ id }) => omitted.has(id) && entry.needs.includes(id));
  return cause === undefined
    ? maskCredentialsInEntrySql(entry).trim()
    : findFirstOmittedDependencySql(cause, entries, omitted);
}

export const listObjectOwnerRoles = (entries: readonly TocEntry[]): Set<string> => {
  const owned = entries.filter(
    (entry) => entry.owner !== '' && entry.kind !== 'DEFAULT ACL' && !isPresentInEmptyDatabase(entry),
  );
  return new Set(owned.map(({ owner }) => owner).filter((owner) => owner !== DATABASE_OWNER));
};

/** Objects that the user will own afterwards: their owner exists, but the user may not act as the owner. */
function listUnrestorableOwnerships(
  entries: readonly TocEntry[],
  { database }: ReplacedDatabase,
  facts: ServerFacts,
): LeftOut[] {
  if (facts.superuser) return [];
  return [...listObjectOwnerRoles(entries)].flatMap((owner) => {
    const role = facts.roles.get(owner);
    if (role === undefined || role.within) return [];
    if (!role.superuser) return findMissingRoleMembership(owner, facts);
    // Objects of a superuser who owned the database get the database's new owner.
    if (owner === database?.owner) return [];
    const its = entries.filter((entry) => entry.owner === owner && !isPresentInEmptyDatabase(entry));
    const statements = its.flatMap((entry) =>
      appendGrantsToLastStatement(buildOwnerStatements(entry, owner), entry, entries),
    );
    if (statements.length === 0) return [];
    const what = `${owner} as the owner of ${formatObjectCount(statements)}`;
    return [{ what, why: `${facts.user} may not give it to ${owner}`, make: statements.join('\n') }];
  });
}

/** On Azure and Cloud SQL, `public` belongs to the provider's role in every new database. Only its members can fill it. */
export function findMissingPublicSchemaAccess(entries: readonly TocEntry[], facts: ServerFacts): LeftOut[] {
  const owner = entries.find(isPublicSchema)?.owner ?? '';
  const isUsed = entries.some(({ kind, schema }) => kind === 'TABLE' && schema === 'public');
  if (!isUsed || facts.version < 15 || !PROVIDER_ROLES.includes(owner) || !facts.roles.has(owner)) return [];
  return findMissingRoleMembership(owner, facts).map((missing) => ({
    ...missing,
    why: `the schema public belongs to ${owner}, so have an administrator run ${missing.make}`,
  }));
}

/** Lists the dumped database-level settings that the restoring user has no permission to apply. */
function listUnrestorableSettings({ database, name, owner }: ReplacedDatabase, facts: ServerFacts): LeftOut[] {
  if (facts.superuser || database === undefined) return [];
  const isPermittedStatement = (statement: string): boolean => {
    const setting = parseSettingName(statement);
    const role = parseGrantee(statement);
    if (setting === undefined || (role !== undefined && !facts.roles.has(role))) return true;
    const ofOthers = role !== undefined && role !== (owner ?? facts.user) && !facts.mayCreateRoles;
    return !ofOthers && facts.settings.has(setting.toLowerCase());
  };
  return database.statements
    .filter((statement) => !isPermittedStatement(statement))
    .map((statement) => ({
      what: describeDatabaseProperty(statement),
      why: `${facts.user} may not set it`,
      make: replaceDatabaseName(statement, database, name),
    }));
}

/**
 * Roles in a dump that the server lacks. If a superuser restores, the owners must exist, because no node runs as a
 * superuser: without its role, the node could not read its tables. If an ordinary user restores, that user becomes the
 * owner.
 */
function findMissingRoles(
  entries: readonly TocEntry[],
  { database, owner }: ReplacedDatabase,
  { roles, superuser }: ServerFacts,
) {
  const owning = listObjectOwnerRoles(entries);
  const grants = entries.filter(({ kind }) => kind.endsWith('ACL')).flatMap(({ sql }) => splitStatements(sql));
  const policies = entries.filter(({ kind }) => kind === 'POLICY').map(({ sql }) => sql.trim());
  const granted = [...grants, ...policies, ...(database?.statements ?? [])].flatMap(parseRequiredRoles);
  const replaced = owner === undefined ? undefined : database?.owner;
  const absent = [...new Set([...owning, ...granted])].filter((role) => !roles.has(role) && role !== replaced);
  return absent.map((role) => {
    const why = `this server does not have it, but it ${owning.has(role) ? 'owns objects' : 'has permissions'} in the database`;
    return { omission: buildMissingRoleOmission(role, why), needed: superuser && owning.has(role) };
  });
}
