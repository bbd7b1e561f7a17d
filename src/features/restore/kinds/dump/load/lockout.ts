import { NodeLockedOut } from '#features/restore/shared/errors.ts';
import { retryUnread } from '#features/restore/shared/unread.ts';
import { isPublicSchema } from '#io/postgres/dumps/entry-sql.ts';
import { chooseActingRole, type OpenedDump } from '#io/postgres/restore.ts';
import { findLostPermissions, queryNodeRoles } from '#io/postgres/restores/permissions.ts';
import { findMissingRoleMembership } from '#io/postgres/restores/preflight.ts';
import { chooseDatabaseOwner } from '#io/postgres/servers/database-server.ts';
import type { ServerFacts } from '#io/postgres/servers/facts.ts';
import type { VerifiedSet } from '#vault/verify/verified-set.ts';
import { queryNextStepOrThrow, type TargetDatabase } from './destination.ts';
import { ignoreLostData } from './lost-data.ts';

export interface LockoutOptions {
  /** The user has accepted that the node may lack permissions afterwards. */
  readonly acceptsLockout?: boolean | undefined;
  /** Called for each lockout that was accepted. */
  readonly onWarning?: (message: string) => void;
}

/** The tables that hold the ledger's positions. The role that writes to them is the node's. */
export const listPositionTables = ({ proof }: VerifiedSet): string[] =>
  proof.protocol?.positions.queries.map(({ table }) => table) ?? [];

/** Undefined if the database to replace is missing, damaged, or has no table. */
async function queryOldRoles({ source, target, tools }: TargetDatabase, tables: readonly string[]) {
  const old = { source, database: target.database, tables, tools };
  const roles = await retryUnread({}, () => queryNodeRoles(old)).catch(ignoreLostData);
  return roles === undefined || roles.owners.length === 0 ? undefined : { old, ...roles };
}

/** The roles that can still use a table which the user cannot give back, because they inherit from the role that creates it. */
async function listCreatorsHeirs({ server, target }: TargetDatabase, dump: OpenedDump, facts: ServerFacts) {
  const entries = dump.archive?.head.entries ?? [];
  const owner = chooseDatabaseOwner(dump.database?.owner, (await server.queryOwnership(target.database))?.owner, facts);
  const foreignPublicOwner = entries.find(isPublicSchema)?.owner;
  const role = chooseActingRole({ facts, owner, inheritsOwner: true, foreignPublicOwner }, entries);
  return server.listHeirs(role ?? facts.user);
}

/** Before the load: rejects with `NodeLockedOut` if the owner of the node's tables would lose them. */
export async function assertOwnersRestorable(
  destination: TargetDatabase,
  dump: OpenedDump,
  tables: readonly string[],
  facts: ServerFacts,
): Promise<void> {
  const dumped = dump.archive?.head.entries.filter(({ kind }) => kind === 'TABLE') ?? [];
  const known = dumped.filter(({ tag }) => tables.includes(tag));
  const owners = new Set((known.length > 0 ? known : dumped).map(({ owner }) => owner));
  const denied = [...owners].filter(
    (role) => facts.roles.has(role) && findMissingRoleMembership(role, facts).length > 0,
  );
  if (denied.length === 0) return;
  // The node may have changed to another role since the backup.
  const { writers = denied } = (await queryOldRoles(destination, tables)) ?? {};
  const heirs = await listCreatorsHeirs(destination, dump, facts);
  const roles = denied.filter((role) => writers.includes(role) && !heirs.includes(role));
  if (roles.length === 0) return;
  const sql = roles.flatMap((role) => findMissingRoleMembership(role, facts)).map(({ make }) => make);
  const why = `${facts.user} may not give the tables back to ${roles.join(', ')}`;
  throw new NodeLockedOut({ component: destination.component.component, why, sql });
}

/** Before the swap: rejects with `NodeLockedOut` if the node's role may do less than in the database that it uses now. */
export async function assertNodeKeepsPermissions(
  destinations: readonly TargetDatabase[],
  set: VerifiedSet,
  { acceptsLockout = false, onWarning }: LockoutOptions,
): Promise<void> {
  for (const destination of destinations) {
    const { next, names } = await queryNextStepOrThrow(destination);
    const found = next === 'switch' ? await queryOldRoles(destination, listPositionTables(set)) : undefined;
    if (found === undefined || found.writers.length === 0) continue;
    const repaired = acceptsLockout ? names.database : names.beside;
    const { roles, statements } = await findLostPermissions(
      found.old,
      { restored: names.beside, repaired },
      found.writers,
    );
    if (statements.length === 0) continue;
    const why = `the restored database lacks permissions that ${roles.join(', ')} had in ${names.database}`;
    const lockout = { component: destination.component.component, why, database: repaired, sql: statements };
    if (!acceptsLockout) throw new NodeLockedOut(lockout);
    onWarning?.(`${why}. Run this in ${repaired} before you start the node: ${statements.join(' ')}`);
  }
}
