import type { LeftOut } from '../../../core/restore/left-out.ts';
import type { TocEntry } from '../dumps/archive-toc.ts';
import {
  isThereAlready,
  ownerStatements,
  roleIn,
  rolesNamed,
  settingIn,
  statementsIn,
  titleOf,
  titleOfProperty,
  withoutSecrets,
} from '../dumps/entry-sql.ts';
import { type DumpedDatabase, isOfDatabase, renamed } from '../servers/database-form.ts';
import type { ServerFacts } from '../servers/facts.ts';
import { count } from './fill.ts';
import { actingMissing } from './foreseen.ts';
import { heirOf, remake, roleMissing, withRights } from './remake.ts';

/** What a restore will leave out on a server, and what makes it impossible. */
export interface Expected {
  readonly leftOut: readonly LeftOut[];
  readonly missing: readonly LeftOut[];
}

const SUPERUSERS = [
  ...['EVENT TRIGGER', 'PROCEDURAL LANGUAGE', 'ACCESS METHOD', 'FOREIGN DATA WRAPPER', 'OPERATOR CLASS'],
  ...['OPERATOR FAMILY', 'TEXT SEARCH PARSER', 'TEXT SEARCH TEMPLATE', 'PUBLICATION TABLES IN SCHEMA'],
];

/** Whether only a superuser may create an entry (PostgreSQL, CREATE commands). Extensions have their own flag. */
function onlyBySuperuser({ kind, sql }: Pick<TocEntry, 'kind' | 'sql'>): boolean {
  if (SUPERUSERS.includes(kind)) return true;
  if (kind === 'PUBLICATION') return / FOR (?:ALL TABLES|TABLES IN SCHEMA)/.test(sql);
  if (kind === 'CAST') return sql.includes(' WITHOUT FUNCTION');
  if (kind === 'TYPE') return /^\s+INPUT = /m.test(sql);
  if (kind === 'FUNCTION' || kind === 'PROCEDURE') return /^\s+LANGUAGE (?:c|internal|\w+u)\b| LEAKPROOF\b/m.test(sql);
  return false;
}

function whyNot(entry: TocEntry, facts: ServerFacts): string | undefined {
  const { kind, tag } = entry;
  if (kind === 'POLICY') {
    const absent = rolesNamed(entry.sql).find((role) => !facts.roles.has(role));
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
  return onlyBySuperuser(entry) ? 'only a superuser may create it' : undefined;
}

/** The dumped database, and the name and the owner of the database that will be replaced, if there is one. */
export interface Replaced {
  readonly name: string;
  readonly database: DumpedDatabase | undefined;
  readonly owner: string | undefined;
}

/** Finds out from a dump's table of contents and the server's facts what a restore will leave out. */
export function expected(entries: readonly TocEntry[], replaced: Replaced, facts: ServerFacts): Expected {
  const leftOut: LeftOut[] = [];
  const missing: LeftOut[] = [];
  const gone = new Map<number, string>();
  const heirs = { facts, dumped: replaced.database, owner: replaced.owner ?? facts.user };
  for (const entry of entries) {
    if (isOfDatabase(entry)) continue;
    const needed = entry.needs.find((id) => gone.has(id));
    const why = needed === undefined ? whyNot(entry, facts) : `it needs ${gone.get(needed)}`;
    if (why === undefined) continue;
    const told = { what: titleOf(entry), why, make: remake(entry, entries, heirOf(entry.owner, heirs)) };
    gone.set(entry.id, told.what);
    if (entry.section === 'rows') missing.push({ ...told, make: makeOf(entry, entries, gone) });
    else if (entry.section !== 'none') leftOut.push(told);
  }
  const absent = absentRoles(entries, replaced, facts);
  return {
    leftOut: [
      ...absent.filter(({ needed }) => !needed).map(({ told }) => told),
      ...leftOut,
      ...lostOwners(entries, replaced, facts),
      ...lostSettings(replaced, facts),
    ],
    missing: [...missing, ...absent.filter(({ needed }) => needed).map(({ told }) => told)],
  };
}

/** The SQL for the first missing object that the rows need. */
function makeOf(entry: TocEntry, entries: readonly TocEntry[], gone: ReadonlyMap<number, string>): string {
  const cause = entries.find(({ id }) => gone.has(id) && entry.needs.includes(id));
  return cause === undefined ? withoutSecrets(entry).trim() : makeOf(cause, entries, gone);
}

/** Whoever owns the database acts as this role, and nobody can be made its member. */
const DATABASE_OWNER = 'pg_database_owner';

const ownersIn = (entries: readonly TocEntry[]): Set<string> => {
  const owned = entries.filter((entry) => entry.owner !== '' && entry.kind !== 'DEFAULT ACL' && !isThereAlready(entry));
  return new Set(owned.map(({ owner }) => owner).filter((owner) => owner !== DATABASE_OWNER));
};

/** Objects that the user will own afterwards: their owner exists, but the user may not act as the owner. */
function lostOwners(entries: readonly TocEntry[], { database }: Replaced, facts: ServerFacts): LeftOut[] {
  if (facts.superuser) return [];
  return [...ownersIn(entries)].flatMap((owner) => {
    const role = facts.roles.get(owner);
    if (role === undefined || role.within) return [];
    if (!role.superuser) return actingMissing(owner, facts);
    // Objects of a superuser who owned the database get the database's new owner.
    if (owner === database?.owner) return [];
    const its = entries.filter((entry) => entry.owner === owner && !isThereAlready(entry));
    const statements = its.flatMap((entry) => withRights(ownerStatements(entry, owner), entry, entries));
    if (statements.length === 0) return [];
    const what = `${owner} as the owner of ${count(statements)}`;
    return [{ what, why: `${facts.user} may not give it to ${owner}`, make: statements.join('\n') }];
  });
}

/** Settings of the database that the user may not give to it. */
function lostSettings({ database, name, owner }: Replaced, facts: ServerFacts): LeftOut[] {
  if (facts.superuser || database === undefined) return [];
  const isAllowed = (statement: string): boolean => {
    const [setting, role] = [settingIn(statement), roleIn(statement)];
    if (setting === undefined || (role !== undefined && !facts.roles.has(role))) return true;
    const ofOthers = role !== undefined && role !== (owner ?? facts.user) && !facts.mayCreateRoles;
    return !ofOthers && facts.settings.has(setting.toLowerCase());
  };
  return database.statements
    .filter((statement) => !isAllowed(statement))
    .map((statement) => ({
      what: titleOfProperty(statement),
      why: `${facts.user} may not set it`,
      make: renamed(statement, database, name),
    }));
}

/**
 * Roles in a dump that the server lacks. If a superuser restores, the owners must exist, because no node runs as a
 * superuser: without its role, the node could not read its tables. If an ordinary user restores, that user becomes the
 * owner.
 */
function absentRoles(entries: readonly TocEntry[], { database, owner }: Replaced, { roles, superuser }: ServerFacts) {
  const owning = ownersIn(entries);
  const rights = entries.filter(({ kind }) => kind.endsWith('ACL')).flatMap(({ sql }) => statementsIn(sql));
  const policies = entries.filter(({ kind }) => kind === 'POLICY').map(({ sql }) => sql.trim());
  const granted = [...rights, ...policies, ...(database?.statements ?? [])].flatMap(rolesNamed);
  const replaced = owner === undefined ? undefined : database?.owner;
  const absent = [...new Set([...owning, ...granted])].filter((role) => !roles.has(role) && role !== replaced);
  return absent.map((role) => {
    const why = `this server does not have it, but it ${owning.has(role) ? 'owns objects' : 'has permissions'} in the database`;
    return { told: roleMissing(role, why), needed: superuser && owning.has(role) };
  });
}
