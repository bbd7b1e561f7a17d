import type { ReplicaFacts } from '#protocols/lightning/replica-facts.ts';
import { getVersionDelta } from '../log/decide.ts';
import type { ReplicaStatus } from '../ports.ts';
import { getNewerVersion } from '../restore/decide.ts';

/** What a backup has read. Each part is undefined if it could not be read. */
export interface BackupReadings {
  /** The replica that the plugin's settings name. */
  readonly named: Pick<ReplicaFacts, 'replica' | 'replicaPlace'>;
  readonly localVersion: number | undefined;
  readonly status: ReplicaStatus | undefined;
}

/** A replica that waits for its vault compares itself with it. */
export function getShippedVaultUrl({ vault, waitsFor }: ReplicaStatus): string | undefined {
  if (vault === undefined || vault.url === waitsFor) return undefined;
  // With an endpoint, the replica could have this machine send its credentials anywhere.
  return vault.url.startsWith('file:') ? vault.url : vault.url.replace(/\?.*/s, '');
}

/**
 * Decides what a backup records. It takes over what the previous one knew of the same database, so that a restore needs
 * only the newest backup. A database has no id, but a new one cannot continue the replica's copy of the old one.
 */
export function decideReplicaFacts(
  { named, localVersion, status }: BackupReadings,
  previous: ReplicaFacts,
): ReplicaFacts {
  const isSamePlace =
    named.replica !== undefined && named.replica === previous.replica && named.replicaPlace === previous.replicaPlace;
  const isSameCopy = isSamePlace && (status === undefined || status.copyId === previous.replicaCopy);
  const known: ReplicaFacts = isSameCopy ? previous : {};

  // Unlike its newest version, which a crash may have kept from being committed.
  const onReplica = status?.version === undefined ? undefined : status.committed;
  const versions = [localVersion ?? onReplica, known.databaseVersion].filter((version) => version !== undefined);
  const highest = versions.length === 0 ? undefined : versions.reduce(getNewerVersion);
  const wentBack = localVersion !== undefined && highest !== undefined && getVersionDelta(localVersion, highest) > 0;

  return {
    ...named,
    replicaCopy: status?.copyId ?? known.replicaCopy,
    shipsTo: (status && getShippedVaultUrl(status)) ?? known.shipsTo,
    databaseVersion: highest,
    wentBackTo: wentBack ? localVersion : undefined,
  };
}
