import type { LeftOut } from '#core/restore/left-out.ts';
import type { TocEntry } from '../dumps/archive-toc.ts';
import {
  buildCreateLoginRoleSql,
  buildOwnerStatements,
  formatPasswordHintIfLoginRole,
  maskCredentialsInEntrySql,
  parseLargeObjectIds,
  splitStatements,
} from '../dumps/entry-sql.ts';
import type { DumpedDatabase } from '../servers/database-options.ts';
import type { ServerFacts } from '../servers/facts.ts';

interface OwnerContext {
  readonly facts: Pick<ServerFacts, 'roles'>;
  readonly dumped: DumpedDatabase | undefined;
  /** The owner of the restored database. */
  readonly owner: string;
}

/**
 * Chooses the role that owns a restored object: normally its original owner. If that role owned the dumped database,
 * and is missing here or is a superuser, the restored database's owner replaces it.
 */
export function chooseObjectOwner(originalOwner: string, { facts, dumped, owner }: OwnerContext): string {
  const role = facts.roles.get(originalOwner);
  return originalOwner === dumped?.owner && (role === undefined || role.superuser) ? owner : originalOwner;
}

/** SQL with which a superuser creates a left-out object as it was: with its owner, permissions, comment and label. */
export function buildRecreateSql(entry: TocEntry, entries: readonly TocEntry[], owner: string): string {
  // Objects outside any schema can often be owned only by a superuser. An extension brings its own comment.
  const owned = entry.schema === '' ? [] : buildOwnerStatements(entry, owner);
  const kinds = entry.kind === 'EXTENSION' ? [] : ['COMMENT', 'SECURITY LABEL'];
  const annotations = entries.filter(({ kind, needs }) => kinds.includes(kind) && needs.includes(entry.id));
  return [
    maskCredentialsInEntrySql(entry),
    ...owned,
    ...listEntryGrants(entry, entries),
    ...annotations.map(({ sql }) => sql),
  ]
    .map((sql) => sql.trim())
    .join('\n');
}

/** Appends an entry's grants to its ALTER … OWNER statements, because the change removes the old owner's grants. */
export const appendGrantsToLastStatement = (
  alterOwnerStatements: readonly string[],
  entry: TocEntry,
  entries: readonly TocEntry[],
): string[] =>
  alterOwnerStatements.map((statement, at) =>
    at < alterOwnerStatements.length - 1 ? statement : [statement, ...listEntryGrants(entry, entries)].join('\n'),
  );

const listEntryGrants = ({ id }: TocEntry, entries: readonly TocEntry[]): string[] =>
  entries
    .filter(({ kind, needs }) => kind === 'ACL' && needs.includes(id))
    .flatMap((acl) => listGrantStatements(acl, entries));

/**
 * Returns the statements of an ACL entry. From version 17 on, an entry for many large objects has them only for the
 * first object, so they are repeated for the others.
 */
export function listGrantStatements({ tag, needs, sql }: TocEntry, entries: readonly TocEntry[]): string[] {
  const statements = splitStatements(sql);
  if (!tag.startsWith('LARGE OBJECTS ')) return statements;
  const [first = '', ...others] = parseLargeObjectIds(entries.find(({ id }) => id === needs[0])?.sql ?? '');
  const rewriteGrantsForLargeObject = (largeObjectId: string) =>
    statements.map((each) => each.replace(`LARGE OBJECT ${first} `, `LARGE OBJECT ${largeObjectId} `));
  return [first, ...others].flatMap(rewriteGrantsForLargeObject);
}

export function buildMissingRoleOmission(role: string, why: string): LeftOut {
  const make = buildCreateLoginRoleSql(role);
  return { what: `the role ${role}`, why: `${why}${formatPasswordHintIfLoginRole(make)}`, make };
}
