import type { LeftOut } from '../../../core/restore/left-out.ts';
import type { TocEntry } from '../dumps/archive-toc.ts';
import {
  createRole,
  largeObjects,
  ownerStatements,
  passwordHint,
  statementsIn,
  withoutSecrets,
} from '../dumps/entry-sql.ts';
import type { DumpedDatabase } from '../servers/database-form.ts';
import type { ServerFacts } from '../servers/facts.ts';

interface Heirs {
  readonly facts: Pick<ServerFacts, 'roles'>;
  readonly dumped: DumpedDatabase | undefined;
  /** The owner of the restored database. */
  readonly owner: string;
}

/**
 * The new owner for objects of `name`. Objects of the database's owner get the database's new owner, unless the old
 * owner exists and is not a superuser.
 */
export function heirOf(name: string, { facts, dumped, owner }: Heirs): string {
  const role = facts.roles.get(name);
  return name === dumped?.owner && (role === undefined || role.superuser) ? owner : name;
}

/** SQL with which a superuser creates a left-out object as it was: with its owner, permissions, comment and label. */
export function remake(entry: TocEntry, entries: readonly TocEntry[], owner: string): string {
  // What is in no schema often may belong only to a superuser. An extension comes with its comment.
  const owned = entry.schema === '' ? [] : ownerStatements(entry, owner);
  const kinds = entry.kind === 'EXTENSION' ? [] : ['COMMENT', 'SECURITY LABEL'];
  const asides = entries.filter(({ kind, needs }) => kinds.includes(kind) && needs.includes(entry.id));
  return [withoutSecrets(entry), ...owned, ...rightsOf(entry, entries), ...asides.map(({ sql }) => sql)]
    .map((sql) => sql.trim())
    .join('\n');
}

/** Adds an entry's permissions to statements that change its owner: the owner until then would lose its own. */
export const withRights = (owners: readonly string[], entry: TocEntry, entries: readonly TocEntry[]): string[] =>
  owners.map((statement, at) =>
    at < owners.length - 1 ? statement : [statement, ...rightsOf(entry, entries)].join('\n'),
  );

const rightsOf = ({ id }: TocEntry, entries: readonly TocEntry[]): string[] =>
  entries.filter(({ kind, needs }) => kind === 'ACL' && needs.includes(id)).flatMap((acl) => grantsIn(acl, entries));

/**
 * The statements of an entry for permissions. From version 17 on, those of many large objects are written only for the
 * first one.
 */
export function grantsIn({ tag, needs, sql }: TocEntry, entries: readonly TocEntry[]): string[] {
  const statements = statementsIn(sql);
  if (!tag.startsWith('LARGE OBJECTS ')) return statements;
  const [first = '', ...others] = largeObjects(entries.find(({ id }) => id === needs[0])?.sql ?? '');
  const of = (number: string) =>
    statements.map((each) => each.replace(`LARGE OBJECT ${first} `, `LARGE OBJECT ${number} `));
  return [first, ...others].flatMap(of);
}

export function roleMissing(role: string, why: string): LeftOut {
  const make = createRole(role);
  return { what: `the role ${role}`, why: `${why}${passwordHint(make)}`, make };
}
