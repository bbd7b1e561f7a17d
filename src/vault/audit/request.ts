import type { Audit } from '#core/audit/audit.ts';
import type { Clock } from '#core/ports.ts';
import type { RetentionPolicy } from '#core/sets/retention-policy.ts';
import type { Trust } from '../logs/trust.ts';
import type { AuditPlace } from './records.ts';

export interface AuditTarget extends AuditPlace {
  /** Of a second vault that deletes by a policy. Without one, a lifecycle rule may remove expired backups. */
  readonly retention?: { readonly keep: RetentionPolicy; readonly timeZone: string } | undefined;
  /** Of a second folder without a policy: the first vault's policy for a node, which it follows. */
  readonly getFollowedPolicy?: ((node: string) => RetentionPolicy) | undefined;
  /** Rejects if the vault only looks empty, as on a disk that is not mounted. */
  readonly assertReachable?: () => Promise<void>;
  /** The caller may read only documents. A file of the right size then counts as whole. */
  readonly readsOnlyDocuments?: boolean;
}

export interface AuditPorts extends AuditTarget {
  readonly trust: Trust;
  readonly clock: Clock;
  readonly signal?: AbortSignal | undefined;
}

export interface AuditRequest extends AuditPorts {
  /** The last audit that has completed. */
  readonly previous: Audit | undefined;
  /** Deletions and overwrites up to this time of the store were accepted, in milliseconds. */
  readonly acceptedUntil: number;
}
