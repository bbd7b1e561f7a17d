import * as z from 'zod';
import { DAY_MS } from '../time/day.ts';

/** How long S3 Object Lock protects an object version from deletion and change, counted from its creation. */
export const LockPolicy = z.strictObject({
  /** With GOVERNANCE, people with a special permission can remove a lock. With COMPLIANCE nobody can. */
  mode: z.enum(['GOVERNANCE', 'COMPLIANCE']),
  /** For manifests, tombstones, receipts, keys, drills, restores and chain histories: verification needs them. */
  recordDays: z.int().min(1).max(36_500),
  /** For dumps, identities and snapshot references. S3 deletes an expired version after its lock ends. */
  artifactDays: z.int().min(1).max(36_500),
  /** Also locks what only a recovery needs, such as configs and holds. */
  coversRecovery: z.literal(true).optional(),
  /** Each lock is extended at half of its period, for as long as the vault keeps the object. */
  renew: z.literal(true).optional(),
});
export type LockPolicy = z.infer<typeof LockPolicy>;

export const DEFAULT_LOCK: LockPolicy = {
  mode: 'GOVERNANCE',
  recordDays: 365,
  artifactDays: 14,
  coversRecovery: true,
  renew: true,
};

/** The config's `objectLock`, in days. */
export interface LockSettings {
  readonly mode: 'governance' | 'compliance';
  readonly records: number;
  readonly artifacts: number;
  readonly renew?: boolean | undefined;
}

/**
 * The policy for the config's `objectLock`, or the default. Nobody can lift a compliance lock, so only `renew: true`
 * extends one, or lets a deployment set one on the records of a recovery.
 */
export function toLockPolicy(settings: LockSettings | undefined, place: 'deployed' | 'self-hosted'): LockPolicy {
  if (settings === undefined) return DEFAULT_LOCK;

  const mode = settings.mode === 'compliance' ? 'COMPLIANCE' : 'GOVERNANCE';
  const policy: LockPolicy = { mode, recordDays: settings.records, artifactDays: settings.artifacts };
  if (settings.renew ?? mode === 'GOVERNANCE') return { ...policy, coversRecovery: true, renew: true };
  return place === 'self-hosted' ? { ...policy, coversRecovery: true } : policy;
}

/**
 * Whether a vault without `objectLock` gets our locks: only if `on`. `off` and `default retention` are the bucket's
 * setting, `denied` means that it may not be read, and `refused` that the server takes no lock from this login.
 */
export type DefaultLocking = 'on' | 'off' | 'default retention' | 'denied' | 'refused';

/** How often a vault is searched for locks that are due: daily, or eight times in the shorter period. */
export const getRenewalIntervalMs = ({ recordDays, artifactDays }: LockPolicy): number =>
  Math.min(DAY_MS, (Math.min(recordDays, artifactDays) * DAY_MS) / 8);

/** Differs if the locks that an earlier renewal has set may not be those of this policy. */
export const formatLockPolicy = ({ mode, recordDays, artifactDays }: LockPolicy): string =>
  `${mode.toLowerCase()}-${recordDays}-${artifactDays}`;

export interface RenewalRequest {
  /** When the last complete renewal with this policy began, by the store's clock. */
  readonly last: Date | undefined;
  readonly signal?: AbortSignal | undefined;
  /** Continues a renewal that has stopped after this key. */
  readonly startAfter?: string | undefined;
  /** It stops at this time, by the store's clock. */
  readonly deadline?: Date;
  /** Writes may have gone without their locks, so a new file that has none gets one. */
  readonly mayLackLocks?: boolean;
}

export interface Renewal {
  /** When it began, by the store's clock. */
  readonly at: Date;
  /** The number of objects whose lock was extended. */
  readonly renewed: number;
  /** A compliance lock was due, but the policy is governance. It stays due, so that it is replaced when it has ended. */
  readonly isWaiting?: boolean;
  /** The files of kept backups that have no lock, and are not due. */
  readonly unlocked?: readonly string[];
  /** Set if it has reached its deadline. */
  readonly stoppedAfter?: string;
}

/** Another policy makes every lock due. */
export const UNLOCKED_REMEDY =
  'Find out who stored them without a lock, or lifted it. To lock every file now, lengthen `objectLock.records` by a day.';

export const describeUnlocked = ([first, ...more]: readonly string[]): string =>
  `files of kept backups have no lock: ${first}${more.length === 0 ? '' : `, and ${more.length} more`}`;

/** Extends the locks that are due. Rejects with `VaultUnavailable` if one of them could not be extended. */
export type RenewLocks = (request: RenewalRequest) => Promise<Renewal>;
