import { formatBytes } from '../../../core/format-bytes.ts';
import type { ReplicaStatus, VaultCheck } from '../../../features/lightning/ports.ts';
import type { ReplicaHealth } from '../../../features/lightning/use-cases/status.ts';

export const formatReplicaHealth = (health: ReplicaHealth): string[] => [
  ...(health.status === 'FAULT' ? [`ALARM: ${health.fault.what}`, `  → ${health.fault.remedy}`] : []),
  ...formatReplicaStatusLines(health.replica),
];

function* formatVaultCheck({ url, checkedAt, damage }: VaultCheck): Generator<string> {
  yield `  vault          ${url}, last read again ${checkedAt}`;
  if (damage?.mendedAt !== undefined)
    yield `  last damage    ${damage.entries.join('; ')}. Everything was shipped again ${damage.mendedAt}. Find out who can write to the vault.`;
}

function describeReplicaLag({ connected, newerVersion }: ReplicaStatus): string {
  if (newerVersion !== undefined) return `the replica is missing the changes up to version ${newerVersion}`;
  return connected
    ? 'none: the node waits for each change'
    : 'unknown: the node is not connected. It is stopped, waits, or runs without the plugin';
}

function* formatReplicaStatusLines(status: ReplicaStatus): Generator<string> {
  const { node, version, changedAt, perWrite, logSize, snapshotSize, compactedAt, verifiedAt, vault } = status;
  yield version === undefined ? `${node}: the replica has no change yet` : `${node}: version ${version}`;
  yield `  lag            ${describeReplicaLag(status)}`;
  yield `  last change    ${changedAt ?? 'none yet'}`;
  if (perWrite !== undefined)
    yield `  per change     ${formatLatency(perWrite.p50)} (p50), ${formatLatency(perWrite.p99)} (p99)`;
  yield `  log            ${formatBytes(logSize)}, and a snapshot of ${formatBytes(snapshotSize)}`;
  yield `  last snapshot  ${compactedAt ?? 'none yet'}`;
  yield `  last rebuild   ${verifiedAt === undefined ? 'none yet' : `${verifiedAt}, OK`}`;
  if (vault !== undefined) yield* formatVaultCheck(vault);
}

const formatLatency = (milliseconds: number): string => `${milliseconds.toFixed(2)} ms`;
