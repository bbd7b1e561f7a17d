/** The input of the third question. It is plain data: `src/vault/retention/gather.ts` reads it from a vault. */

import type { BackupCopy } from '../copies/copy-retention.ts';
import type { HistoryBackup, Recovery } from '../history/facts.ts';
import type { BackupKind } from '../kinds/kind.ts';
import type { Fact } from '../restore/faults.ts';
import type { IdentitiesState } from '../sets/absent-identities.ts';
import type { Reason } from '../sets/manifest.ts';
import type { Verdict } from '../sets/positions.ts';
import type { PruningWindows } from '../sets/pruning-windows.ts';
import type { PeriodNames, PolicyReason, RetentionPolicy } from '../sets/retention-policy.ts';
import type { Condition } from './condition.ts';

/** One backup in one vault. A flag that is absent is false, and a list that is absent is empty. */
export interface Backup {
  /** Its number. A higher number is a newer backup, whatever the dates say. */
  readonly seq: number;
  /** The time of its manifest. ISO 8601, UTC. */
  readonly sealedAt: string;
  /** When its first capture began, if that may be in another month. Default: `sealedAt`. */
  readonly dataTime?: string | undefined;
  /** `monthly` or `yearly` needs its `dataTime`, and its receipt is cold, missing or changed. */
  readonly hasUnknownDataTime?: boolean;
  /** Why it was taken. Any reason but `schedule` and `manual` pins it. */
  readonly reason: Reason;
  /** `proven`: its databases were captured in the order that the ledger needs, so it is "in order". */
  readonly verdict: Verdict['status'];
  /** The scheduler took it between two scheduled backups. */
  readonly isExtra?: boolean;
  /** It has expired in the first vault. */
  readonly hasTombstone?: boolean;
  /** It continues a restore that was undone or replaced. */
  readonly isOfUndoneRestore?: boolean;
  readonly ledger?: LedgerFacts | undefined;
  /** The time that the node's own pruning schedule kept when the backup was taken, in hours. */
  readonly pruningWindowHours?: number | undefined;

  // Its condition.
  readonly condition: Condition;
  /** The first file or snapshot that is missing or has changed. */
  readonly damagedPart?: string | undefined;
  /** A person has accepted all of its damage, with `prune --damaged`. */
  readonly isGivenUp?: boolean;
  /** Whether the other vault has the damaged files whole. `unknown`: that vault cannot be read. */
  readonly isWholeElsewhere?: true | 'unknown' | undefined;
  /** When its newest damage was recorded, in milliseconds. Absent if no recorded damage raises an alarm. */
  readonly alarmSinceMs?: number | undefined;

  // Who needs it.
  /** Pinned whatever its `reason` is, as estimates assume. */
  readonly pinned?: boolean;
  /** A user has ended the pin that its `reason` gives it. */
  readonly isReleased?: boolean;
  /** The statements of the users' holds that are in force. */
  readonly holds?: readonly string[];
  /** The restore, restore test or rollback that uses it. */
  readonly neededBy?: string | undefined;
  /** It has data outside the vault that this retention cannot list, and therefore cannot delete. */
  readonly unlisted?: UnlistedData | undefined;

  // Its keys.
  /** Whether it has the export of the node's identities. `missing`: it should have one. */
  readonly identities?: IdentitiesState['state'] | undefined;
  /** The ledger identities of its components, without those that a person has given up. */
  readonly identityIds?: readonly string[] | undefined;
  /** Names the set of keys for which it is encrypted. */
  readonly recipients?: string | undefined;
  /** An operator's key has opened a backup with these recipients. */
  readonly isKeyConfirmed?: boolean;
  /** A key has failed on it, and no known key opens it. */
  readonly hasNoKey?: boolean;

  // Its reads and tests.
  /** Who can read its components' data: `vault` for dumps, `repository` for pgBackRest, `nobody` for snapshots. */
  readonly readers?: readonly BackupKind['readBy'][];
  /** Its files in this vault were read back. */
  readonly wereFilesRead?: boolean;
  /** pgBackRest has verified its data. */
  readonly wasRepositoryRead?: boolean;
  readonly passedRestoreTest?: boolean;
  /** A recorded read or restore test counts against it. */
  readonly hasFailedTest?: boolean;
  /** Its restore test has failed, or it shares pgBackRest data with a backup that has failed or is damaged. */
  readonly isSuspect?: boolean;

  // Only for a node that a stack's machine backs up, or did.
  /** The last time of the node's schedule before the store received its manifest. ISO 8601, UTC. */
  readonly receivedInSlot?: string | undefined;
  /** It arrived while the machine could write. */
  readonly isOfMachine?: boolean;

  // Only in the second account.
  /** Its snapshot copies and files, with the times that AWS reports. */
  readonly copies?: readonly BackupCopy[];
  /** Its manifest has not arrived. */
  readonly hasNoManifest?: boolean;
  /** This account has recorded its removal, and has deleted a part of it. */
  readonly isPartlyRemoved?: boolean;
  /** What `selectCopiesByPolicy` says about it, among the copies of all nodes. */
  readonly keptAmongAllCopies?: PolicyReason | undefined;
}

export type UnlistedData = { readonly code: 'rds-unlisted' } | { readonly code: 'place-unlisted'; readonly id: string };

/** What `retention.history` needs. The manifest has each component's range of the ledger. */
export interface LedgerFacts {
  readonly manifest: HistoryBackup['manifest'];
  readonly opens: Fact<boolean>;
  readonly hasDefect: boolean;
  readonly hasDamagedReceipt: boolean;
  readonly components: readonly {
    readonly component: string;
    readonly isWhole: Fact<boolean>;
    readonly hasFailedRestore: boolean;
    /** Every byte of it was read back within the last week. */
    readonly isRead: boolean;
  }[];
}

/** A participant whose position has not moved since the backup `seq`, whose id is `since`. */
export interface Standstill {
  readonly component: string;
  readonly seq: number;
  readonly since: string;
}

/** One node in one vault. */
export interface NodeFacts<B extends Backup = Backup> {
  /** `second-account` is a second vault that distrusts the first account, which can forge dates and tags. */
  readonly place: 'first-vault' | 'second-vault' | 'second-account';
  /** In any order: all that a trusted key has signed, except those for which the first question says "no". */
  readonly backups: readonly B[];
  readonly policy: RetentionPolicy;
  readonly calendar: PeriodNames;
  readonly now: Date;
  /** The longest time between two kept backups that the ledger's pruning allows. Default: no limit. */
  readonly maxGapHours?: number | undefined;
  /** The age at which a backup is too old to restore. Without it, a standstill keeps nothing. */
  readonly maxAgeHours?: number | undefined;
  readonly standstills?: readonly Standstill[] | undefined;
  /** With those that only a damaged backup shows. Default: `standstills`. */
  readonly standstillsIfWhole?: readonly Standstill[];
  readonly recoveries?: readonly Recovery[];
  readonly pruningWindows?: PruningWindows | undefined;
  /** Some manifests are missing. A repair may bring their backups back, with dates that are not known now. */
  readonly hasAcceptedGap?: boolean;
  /** The newest backup was taken under the node's own policy, and `policy` is the network's. */
  readonly hasLostOwnPolicy?: boolean;
  /** The key of the newest record of reads and tests, if it cannot be used. */
  readonly unreadableEvidence?: string | undefined;
  /** The key of a cold manifest, tombstone or signature, or of a cold receipt that may show a standstill. */
  readonly coldRecord?: string | undefined;
  /** The backups of a retired node that a person removes with `prune --forget`. Then all others stay. */
  readonly forgotten?: ReadonlySet<number> | undefined;
  /** The number of the backup that a restore would choose. It costs requests, so see `Decision.needs`. */
  readonly chosenByRestore?: number | 'not-checked' | undefined;
}
