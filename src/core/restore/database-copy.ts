import * as z from 'zod';
import type { Digest } from '../canonical.ts';
import { defineError } from '../errors.ts';
import { Instant, MULTI_AZ_CLUSTER_LENGTH, NetworkName, NodeName, Sha256 } from '../names.ts';
import { SnapshotKind } from '../snapshots/snapshots.ts';
import { DAY_MS } from '../time/day.ts';
import { COPY_NAME_PATTERN, COPY_NAME_PREFIX } from './copy-names.ts';
import { shortenToDigest } from './rds-names.ts';

// A database copy is what `restore copy` creates: temporary databases in RDS, beside those that the node uses.

/** Below `ledgers/`, where every release copies and accepts records that it does not know. */
export const DATABASE_COPIES_PREFIX = 'ledgers/all/database-copies/';

/** The tag of a copy's databases. Its value is the copy's name. */
export const COPY_TAG = 'ledgerhold:copy';

/** A part of the key of the stack's output that names the function which deletes copies. */
export const COPY_REMOVER_OUTPUT = 'CopyRemover';

export const DEFAULT_COPY_SECONDS = 8 * 3600;
export const MAX_COPY_SECONDS = 30 * 86_400;

/** The start of the names of a network's copies, their databases and their secrets. Permissions are limited to it. */
export const getCopyPrefix = (network: string, digest: Digest): string =>
  `${COPY_NAME_PREFIX}${shortenToDigest(network, digest)}-`;

/** The number keeps two names apart if their components must be cut. */
export const getCopyDatabaseName = (copy: string, index: number, component: string): string =>
  `${copy}-${index + 1}-${component}`.slice(0, MULTI_AZ_CLUSTER_LENGTH).replace(/-$/, '');

export const CopyName = z.string().regex(new RegExp(`^${COPY_NAME_PATTERN}$`));

const commonFields = {
  network: NetworkName,
  node: NodeName,
  /** Also the name of the secret with its master password. */
  name: CopyName,
  by: z.string(),
  at: Instant,
  signer: Sha256,
};

/** `<node>/<name>.created.json`. It is stored before anything is created, so that the stack finds all of it. */
export const DatabaseCopy = z.strictObject({
  format: z.literal('ledgerhold/database-copy/1'),
  ...commonFields,
  /** The restored backup. For a point in time, it supplies only the databases' settings. */
  set: z.string(),
  pointInTime: Instant.optional(),
  /** When the copy expires. */
  until: Instant,
  securityGroups: z.array(z.string()),
  databases: z.array(z.strictObject({ id: z.string(), kind: SnapshotKind, components: z.array(z.string()) })),
});
export type DatabaseCopy = z.infer<typeof DatabaseCopy>;

/** `<node>/<name>.removed.json`: RDS has accepted the deletion of all its databases, and its secret is deleted. */
export const CopyRemoval = z.strictObject({ format: z.literal('ledgerhold/database-copy-removal/1'), ...commonFields });
export type CopyRemoval = z.infer<typeof CopyRemoval>;

/** The fields from which the key of either record follows. */
export const CopyRecord = z.looseObject({ format: z.string(), ...commonFields });
export type CopyRecord = z.infer<typeof CopyRecord>;

/** The `by` of a removal after the expiry. */
export const REMOVED_BY_STACK = 'the stack';

export const hasCopyExpired = ({ until }: Pick<DatabaseCopy, 'until'>, now: Date): boolean =>
  Date.parse(until) <= now.getTime();

/** The stack looks every hour, and RDS may be busy once. */
const OVERDUE_MS = 2 * 3_600_000;

export const isCopyOverdue = ({ until }: Pick<DatabaseCopy, 'until'>, now: Date): boolean =>
  Date.parse(until) + OVERDUE_MS < now.getTime();

/** This outlasts a sleeping laptop, and days on which the stack cannot delete. */
const SWEEP_MS = 7 * DAY_MS;

/** A `restore copy` that has not yet seen the removal may create a database after it, and may then be killed. */
export const mayHaveLateParts = (removedAt: Date, now: Date): boolean => now.getTime() - removedAt.getTime() < SWEEP_MS;

export const CopyNotRemoved = defineError('CopyNotRemoved', 'external', (name: string, why: string) => [
  `the copy ${name} is not removed: ${why}`,
  `Check its databases in RDS, and turn off their deletion protection if it is on. Then run \`ledgerhold restore remove ${name}\`.`,
]);

/** Deletes copies. Rejects with `RdsUnavailable`, `RdsRefused`, or an error of Secrets Manager. */
export interface CopyJanitor {
  /**
   * Starts deleting a copy's databases, and then deletes its secret. Resolves to the databases that remain: those that
   * RDS cannot delete yet, and those that are older than `recordedAt`, which the copy cannot have created.
   */
  remove(name: string, recordedAt: Date): Promise<readonly string[]>;
}
