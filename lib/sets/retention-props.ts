/** The released props of `LedgerBackup` for retention and the read-back. A new setting needs no prop here. */

import { DEFAULT_READ_BACK_BYTES_PER_DAY } from '#core/evidence/due.ts';
import { keepsAll } from '#core/sets/retention-policy.ts';
import { pickLongRules } from '#core/sets/retention-state.ts';
import type { ReadBackSettings } from '#lambdas/read-back/contract.ts';
import type { RetainPolicy } from '#lambdas/retain-node/contract.ts';
import type { SecondPlace } from '../storage/second-vault-location.ts';

export interface VaultRetentionProps {
  /** IANA time zone such as Europe/Zurich, in which schedules count days and hours. Default: UTC. */
  readonly timeZone?: string;
  /** Where the vault is copied to. `SecondVaultStack` makes that bucket. Default: no copy. */
  readonly secondVault?: SecondPlace | undefined;
  /** How many sets to keep of each node. Default: all of them. */
  readonly retention?: RetainPolicy['keep'];
  readonly ownRetentions?: RetainPolicy['own'];
  /** The policy of the second vault, which the read-back takes into account. Default: it keeps all backups. */
  readonly secondRetention?: RetainPolicy['keep'] | undefined;
  /** By node: the longest gap that retention may make, in hours. Default: the ledger's. */
  readonly pruningWindows?: RetainPolicy['pruningWindows'];
  /** The longest `maxSetAge` of the network's nodes. Default: the ledger's limit. */
  readonly longestSetAgeHours?: number | undefined;
  /** Fingerprints of earlier signing keys, whose sets expire too. Default: none. */
  readonly earlierKeys?: RetainPolicy['earlierKeys'];
  /** The most bytes that are read back of each node a day. Default: 100 GB. */
  readonly readBackBytesPerDay?: number | undefined;
}

/** The props that `backupsOf` returns for these selected settings, so that an app can read or override them. */
export function toReleasedProps({
  own,
  pruningWindows,
  longestSetAgeHours,
}: Partial<RetainPolicy>): VaultRetentionProps {
  return { ownRetentions: own, pruningWindows, longestSetAgeHours };
}

export function toRetainPolicy(props: VaultRetentionProps): RetainPolicy {
  const { retention: keep = {}, ownRetentions: own, timeZone = 'UTC', secondVault } = props;
  const { pruningWindows, longestSetAgeHours, earlierKeys } = props;

  const secondRules = pickLongRules(props.secondRetention ?? {});
  const waitsForCopies = secondVault !== undefined && !keepsAll(secondRules);
  const second = waitsForCopies
    ? { url: `s3://${secondVault.bucket}/${secondVault.prefix}`, keep: secondRules }
    : undefined;

  return { keep, own, second, timeZone, pruningWindows, longestSetAgeHours, earlierKeys };
}

export function toReadBackSettings(props: VaultRetentionProps): ReadBackSettings {
  const { keep, own, timeZone, pruningWindows, earlierKeys } = toRetainPolicy(props);
  // A policy for snapshots keeps all the backups that can be read.
  const keptFiles = keep.onlyWithSnapshots === true ? {} : keep;

  return {
    bytesPerDay: props.readBackBytesPerDay ?? DEFAULT_READ_BACK_BYTES_PER_DAY,
    earlierKeys,
    retention: { keep: keptFiles, own, timeZone, pruningWindows, second: props.secondRetention },
    second: props.secondVault,
  };
}
