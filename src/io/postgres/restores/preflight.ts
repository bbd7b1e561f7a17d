import type { LeftOut } from '#core/restore/left-out.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import { formatPasswordHintIfLoginRole, parseCreatedRole, parseRolesInGrantOrAlterRole } from '../dumps/entry-sql.ts';
import { unquoteIdentifier } from '../dumps/table-shape.ts';
import { formatLiftTempFileLimit } from '../failures.ts';
import { quoteIdentifier } from '../quote.ts';
import { filterSupportedOptions, parseDatabaseOptions } from '../servers/database-options.ts';
import type { Ownership } from '../servers/database-properties.ts';
import { buildMembershipGrant, type ServerFacts } from '../servers/facts.ts';

/** `before`: it must exist when the restore begins. `after`: it can be created in the restored database. */
export type PreflightItem = LeftOut & { readonly when: 'before' | 'after' };

const NO_ANSWER = 'the server could not be queried when the plan was made';

/**
 * Lists what the operator must do before a restore, or accept as missing, based on a receipt's notes. Older receipts
 * have no notes. `facts` is undefined if the target server is unreachable.
 */
export function listManualRestoreSteps(
  receiptNotes: Readonly<Record<string, string>>,
  facts: ServerFacts | undefined,
  database: string,
): PreflightItem[] {
  const getNoteLines = (noteName: string) => (receiptNotes[noteName] ?? '').split('\n').filter((line) => line !== '');
  const isRoleMissingOrUnknown = (role: string) => facts?.roles.has(role) !== true;
  const roles = getNoteLines('roles').flatMap((make) => {
    const made = parseCreatedRole(make);
    const absent = (made === undefined ? parseRolesInGrantOrAlterRole(make) : [made]).find(isRoleMissingOrUnknown);
    if (absent === undefined) return [];
    const what = made === undefined ? `what belongs to the role ${absent}` : `the role ${absent}`;
    const why = facts === undefined ? NO_ANSWER : 'this server does not have it';
    return [{ what, why: `${why}${formatPasswordHintIfLoginRole(make)}`, make }];
  });
  const why = `only a superuser may make it${facts === undefined ? '' : `, and ${facts.user} is not one`}`;
  const superuser = facts?.superuser === true ? [] : getNoteLines('superuser');
  const form =
    facts === undefined
      ? []
      : filterSupportedOptions(parseDatabaseOptions(receiptNotes['database'] ?? ''), facts, database).leftOut;
  const owner = /^CREATE DATABASE (?:"(?:[^"]|"")+"|\S+) OWNER ("(?:[^"]|"")+"|\S+)/.exec(
    receiptNotes['database'] ?? '',
  )?.[1];
  const membership =
    facts === undefined || owner === undefined ? [] : findMissingRoleMembership(unquoteIdentifier(owner), facts);
  const before = [
    ...(facts === undefined ? [] : listMissingCreateDbPermission(facts)),
    ...roles,
    ...membership,
    ...form,
    ...(facts === undefined ? [] : listMissingSortSpace(Number(receiptNotes['largestIndex'] ?? 0), facts)),
  ];
  return [
    ...before.map((each) => ({ ...each, when: 'before' as const })),
    ...superuser.map((make) => ({ what: parseObjectTitle(make), why, make, when: 'after' as const })),
    ...listUndumpedObjects(receiptNotes).map((each) => ({ ...each, when: 'after' as const })),
  ];
}

/** In memory, the sort of an index takes up to this many times its size. */
const SORT_OVERHEAD = 3;

function listMissingSortSpace(indexBytes: number, { sortLimit, user }: ServerFacts): LeftOut[] {
  if (!sortLimit || indexBytes <= sortLimit.files || indexBytes * SORT_OVERHEAD <= sortLimit.memory) return [];
  const why = `temp_file_limit is ${formatBytes(sortLimit.files)}, and ${user} may not lift it`;
  return [{ what: `room to sort an index of ${formatBytes(indexBytes)}`, why, make: formatLiftTempFileLimit(user) }];
}

/** Objects of the database that are not in its dump. */
export const listUndumpedObjects = ({ undumped: lines = '' }: Readonly<Record<string, string>> = {}): LeftOut[] =>
  lines
    .split('\n')
    .filter((line) => line !== '')
    .map((make) => ({
      what: parseObjectTitle(make),
      why: 'the backup does not have it, because it was not taken by a superuser',
      make,
    }));

/** Extracts a title such as `EVENT TRIGGER noted` from a CREATE statement. */
const parseObjectTitle = (createStatement: string): string =>
  /^CREATE ((?:[A-Z]+ )+(?:"(?:[^"]|"")+"|[^\s;]+))/.exec(createStatement)?.[1] ?? createStatement;

/** Reports that the user may not act as `owner`, and so cannot restore its ownership. Empty if the user may. */
export function findMissingRoleMembership(owner: string, { user, superuser, roles, version }: ServerFacts): LeftOut[] {
  const role = roles.get(owner);
  if (superuser || role?.within === true || role?.superuser === true || owner === user) return [];
  const why = `the tables belong to ${owner}, but ${user} may not give them back`;
  return [{ what: `the permission to act as ${owner}`, why, make: buildMembershipGrant(owner, user, version) }];
}

/** The missing permission to replace another owner's database. Empty if the user has it. */
export const listMissingReplacePermission = (database: string, { owner, user, allow }: Ownership): LeftOut[] =>
  allow === undefined
    ? []
    : [
        {
          what: `the permission to replace ${database}`,
          why: `it belongs to ${owner}, but ${user} may not act as ${owner}`,
          make: allow,
        },
      ];

/** Reports that the user may not create databases, which every restore needs. Empty if the user may. */
export function listMissingCreateDbPermission({ user, mayCreateDatabases }: ServerFacts): LeftOut[] {
  if (mayCreateDatabases) return [];
  const why = `the user ${user} is not allowed to create databases, but a restore needs a new one next to the old one`;
  return [{ what: 'the permission CREATEDB', why, make: `ALTER ROLE ${quoteIdentifier(user)} CREATEDB;` }];
}
