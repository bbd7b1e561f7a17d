import type { LeftOut } from '../../../core/restore/left-out.ts';
import { createdRole, passwordHint, rolesAbout } from '../dumps/entry-sql.ts';
import { unquoted } from '../dumps/table-shape.ts';
import { identifier } from '../quote.ts';
import { formIn, formWithin } from '../servers/database-form.ts';
import type { Ownership } from '../servers/database-properties.ts';
import { actingGrant, type ServerFacts } from '../servers/facts.ts';

/** `before`: it must exist when the restore begins. `after`: it can be created in the restored database. */
export type Foreseen = LeftOut & { readonly when: 'before' | 'after' };

const NO_ANSWER = 'the server could not be asked when the plan was made';

/**
 * What a person must do before a restore or accept as missing, from the notes in a receipt. Older receipts have no
 * notes. `facts` is undefined if the target server does not answer.
 */
export function foreseen(
  notes: Readonly<Record<string, string>>,
  facts: ServerFacts | undefined,
  database: string,
): Foreseen[] {
  const lines = (note: string) => (notes[note] ?? '').split('\n').filter((line) => line !== '');
  const isAbsent = (role: string) => facts?.roles.has(role) !== true;
  const roles = lines('roles').flatMap((make) => {
    const made = createdRole(make);
    const absent = (made === undefined ? rolesAbout(make) : [made]).find(isAbsent);
    if (absent === undefined) return [];
    const what = made === undefined ? `what belongs to the role ${absent}` : `the role ${absent}`;
    const why = facts === undefined ? NO_ANSWER : 'this server does not have it';
    return [{ what, why: `${why}${passwordHint(make)}`, make }];
  });
  const why = `only a superuser may make it${facts === undefined ? '' : `, and ${facts.user} is not one`}`;
  const superuser = facts?.superuser === true ? [] : lines('superuser');
  const form = facts === undefined ? [] : formWithin(formIn(notes['database'] ?? ''), facts, database).leftOut;
  const owner = /^CREATE DATABASE (?:"(?:[^"]|"")+"|\S+) OWNER ("(?:[^"]|"")+"|\S+)/.exec(notes['database'] ?? '')?.[1];
  const heir = facts === undefined || owner === undefined ? [] : actingMissing(unquoted(owner), facts);
  const before = [...(facts === undefined ? [] : rightsMissing(facts)), ...roles, ...heir, ...form];
  return [
    ...before.map((each) => ({ ...each, when: 'before' as const })),
    ...superuser.map((make) => ({ what: titleIn(make), why, make, when: 'after' as const })),
    ...undumped(notes).map((each) => ({ ...each, when: 'after' as const })),
  ];
}

/** Objects of the database that are not in its dump. */
export const undumped = ({ undumped: lines = '' }: Readonly<Record<string, string>> = {}): LeftOut[] =>
  lines
    .split('\n')
    .filter((line) => line !== '')
    .map((make) => ({
      what: titleIn(make),
      why: 'the set does not have it, because it was not captured by a superuser',
      make,
    }));

/** Such as `EVENT TRIGGER noted`. */
const titleIn = (make: string): string => /^CREATE ((?:[A-Z]+ )+(?:"(?:[^"]|"")+"|[^\s;]+))/.exec(make)?.[1] ?? make;

/** The missing permission to give objects back to their owner. Empty if the user has it. */
export function actingMissing(owner: string, { user, superuser, roles, version }: ServerFacts): LeftOut[] {
  const role = roles.get(owner);
  if (superuser || role?.within === true || role?.superuser === true || owner === user) return [];
  const why = `the tables belong to ${owner}, but ${user} may not give them back`;
  return [{ what: `the permission to act as ${owner}`, why, make: actingGrant(owner, user, version) }];
}

/** The missing permission to replace another owner's database. Empty if the user has it. */
export const ownershipMissing = (database: string, { owner, user, allow }: Ownership): LeftOut[] =>
  allow === undefined
    ? []
    : [
        {
          what: `the permission to replace ${database}`,
          why: `it belongs to ${owner}, but ${user} may not act as ${owner}`,
          make: allow,
        },
      ];

/** Missing permissions that every restore needs. */
export function rightsMissing({ user, mayCreateDatabases }: ServerFacts): LeftOut[] {
  if (mayCreateDatabases) return [];
  const why = `${user} may not create databases, but a restore needs a new one next to the old one`;
  return [{ what: 'the permission CREATEDB', why, make: `ALTER ROLE ${identifier(user)} CREATEDB;` }];
}
