import { defineError } from '#core/errors.ts';
import type { LeftOut } from '#core/restore/left-out.ts';
import type { FenceEvidence, Statement } from '#core/restore/takeover.ts';
import { CHOOSE_ANOTHER_CLASS } from '#core/snapshots/rds.ts';
import type { Ownership } from '#io/postgres/servers/database-properties.ts';

export {
  assertKnownSigner,
  RestoredDiffers,
  SetNotProven,
  SetNotSound,
  SignerUnknown,
} from '#vault/sets/restorable.ts';

/** Nobody has confirmed that the node is stopped. */
export const FenceMissing = defineError('FenceMissing', 'refused', (node: string, unproved: readonly string[] = []) => [
  ['nobody has confirmed that ', node, ' is stopped and stays so', ...unproved.map((why) => `; ${why}`)].join(''),
  'Run the plan’s stop commands on every host where a copy of the node may run. Then repeat with --fenced.',
]);

/** The old node is known to be running. A person's confirmation does not override this. */
export const OldNodeActive = defineError('OldNodeActive', 'refused', (node: string, seen: readonly string[]) => [
  `another node can still act with the keys of ${node}, so that two could spend the same assets: ${seen.join('; ')}`,
  'Stop it, make sure that nothing starts it again, and wait a minute. Then run this again. Nothing was restored.',
]);

export function findFenceError(
  node: string,
  { state, seen, missing }: FenceEvidence,
  statement: Statement | undefined,
) {
  if (state === 'active') return new OldNodeActive(node, seen);
  return state === 'unproved' && statement === undefined ? new FenceMissing(node, missing) : undefined;
}

/** Something has changed since the plan was made. */
export const PlanOutdated = defineError(
  'PlanOutdated',
  'refused',
  (why: string, remedy = 'Make a new one with `ledgerhold restore plan`.') => [
    `the plan no longer fits: ${why}`,
    remedy,
  ],
);

/** The restore needs a name that another database has. */
export const DatabaseNameTaken = defineError('DatabaseNameTaken', 'refused', (database: string, why: string) => [
  `there is a database ${database} already: ${why}`,
  '`ledgerhold status` lists databases of earlier restores, with the command that removes them. Then run this again.',
]);

/** The database was not left by a restore, or is still needed. */
export const NotLeftOver = defineError('NotLeftOver', 'refused', (database: string, why: string) => [
  `database ${database} was not removed: ${why}`,
  '`ledgerhold status` lists the databases that you may remove, and when. Nothing was removed.',
]);

/** The undo is refused: only some of the restore's databases could be switched back to their old versions. */
export const PartialUndo = defineError('PartialUndo', 'refused', (component: string, staying: string) => [
  `${component} alone would go back, and ${staying} would stay: the node would fork`,
  'If a later restore is in place, undo that one first, with its own plan. If an old database was removed, restore a whole backup: `ledgerhold restore plan`. Nothing was changed.',
]);

/** The user is not the owner of the database to replace, and may not act as its owner. */
export const NotTheOwner = defineError(
  'NotTheOwner',
  'refused',
  (database: string, { owner, user, allow = '' }: Ownership) => [
    `database ${database} belongs to ${owner}, and ${user} may not act as ${owner}`,
    `Name a superuser as \`superuser\` next to \`url\` in the config, or have one run this on the server: ${allow} Then run this again. Nothing was changed.`,
  ],
);

/** Only a superuser may drop a database with a superuser's subscription. */
export const ForeignSubscription = defineError(
  'ForeignSubscription',
  'refused',
  (database: string, { subscription, owner }: { readonly subscription: string; readonly owner: string }) => [
    `database ${database} was not removed: it has the subscription ${subscription} of ${owner}`,
    'Name a superuser as `superuser` next to `url` in the config, then run this again. Nothing was removed.',
  ],
);

/** A restore needs permissions, roles or disk space that are missing. */
export const NotReadyToRestore = defineError(
  'NotReadyToRestore',
  'refused',
  (component: string, missing: readonly LeftOut[], otherRemedy?: string) => [
    `${component} cannot be restored yet: ${missing.map(({ what, why }) => `${what} is missing: ${why}`).join('; ')}`,
    `${otherRemedy === undefined ? '' : `${otherRemedy} `}Repeat this command after a superuser has run this on the server: ${missing.map(({ make }) => make).join(' ')}`,
  ],
);

/** What `--accept` names to continue despite `NodeLockedOut`. */
export const LOCKED_OUT = 'locked-out';

/** Why the node's role could not use a restored database, and the SQL that fixes it. */
export interface Lockout {
  readonly component: string;
  readonly why: string;
  /** Where the SQL must be run. Default: in any database of the server. */
  readonly database?: string;
  readonly sql: readonly string[];
}

export const NodeLockedOut = defineError('NodeLockedOut', 'refused', ({ component, why, database, sql }: Lockout) => [
  `the restore of ${component} would lock the node out: ${why}. Its database was not replaced`,
  `To continue despite this, add \`--accept ${LOCKED_OUT}\`. Otherwise repeat this command after an administrator has run this ${database === undefined ? 'on the server' : `in the database ${database}`}: ${sql.join(' ')}`,
]);

/** Another process is restoring onto the same server. */
export const RestoreRunning = defineError('RestoreRunning', 'refused', (node: string) => [
  `another restore of ${node} is running`,
  'Wait until it ends, or stop it.',
]);

/** The snapshot of a set is missing or has changed. */
export const SnapshotGone = defineError('SnapshotGone', 'violation', (id: string, why: string) => [
  `snapshot ${id} cannot be restored: ${why}`,
  'Restore another backup, or copy the snapshot back from the second vault. Nothing was created.',
]);

/** The restore needs a name that another instance or cluster has. */
export const InstanceNameTaken = defineError('InstanceNameTaken', 'refused', (identifier: string) => [
  `${identifier} exists in RDS and does not belong to this restore`,
  'If nobody needs it, delete it and run this again. It has not changed.',
]);

/** RDS failed to restore the snapshot. */
export const CopyFailed = defineError(
  'CopyFailed',
  'external',
  (component: string, identifier: string, status: string) => [
    `${component} was not restored: ${identifier} is ${status}`,
    `Look at its events (\`aws rds describe-events --source-identifier ${identifier} --source-type db-instance\`), delete it, and run this again.${status === 'insufficient-capacity' ? ` Its class has no capacity. ${CHOOSE_ANOTHER_CLASS}` : ''}`,
  ],
);

export const RestoreTooSlow = defineError(
  'RestoreTooSlow',
  'external',
  (identifiers: readonly string[], hours: number) => [
    `${identifiers.join(', ')} did not become available within ${hours} hours`,
    'Look at their events in RDS. Run this again to wait longer.',
  ],
);

/** The volume has not been created from the snapshot yet, or a client has written to the volume since. */
export const VolumeNotBack = defineError('VolumeNotBack', 'refused', (component: string, set: string, why: string) => [
  `${component} does not have what backup ${set} has: ${why}`,
  'Run the commands of the plan that restore its server, and start only PostgreSQL. If they were run, something has written since: make a new plan, and run its commands; for pgBackRest, first move the restored folder away. Do not start the node. Before a new plan, give up an unfinished run with `ledgerhold restore run --abandon`.',
]);

/** Only the node's cluster can create a volume from the snapshot, so a drill on this machine cannot restore it. */
export const VolumeNotDrilled = defineError('VolumeNotDrilled', 'external', (component: string) => [
  `${component} is in a snapshot of a volume, which a restore test cannot restore`,
  'Make a second volume from it where the first one is, and start a PostgreSQL on it that the node does not use.',
]);
