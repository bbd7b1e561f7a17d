import { formatBytes } from '#core/text/format-bytes.ts';
import type { ReplicaStatus } from '#ledgers/lightning/replication/ports.ts';
import { formatLightningdArgsSuffix } from '#ledgers/lightning/replication/use-cases/local-node.ts';
import type { ReplicaHealth } from '#ledgers/lightning/replication/use-cases/status.ts';

export const formatReplicaHealth = (health: ReplicaHealth, lightningdArgs: readonly string[]): string[] => [
  ...formatVerdict(health, `\`ledgerhold lightning check${formatLightningdArgsSuffix(lightningdArgs)}\``),
  ...(health.warnings ?? []).map((warning) => `Warning: ${warning}`),
  ...formatRecentActivity(health.replica),
];

function formatVerdict(health: ReplicaHealth, checkCommand: string): string[] {
  const { node, version, newerVersion } = health.replica;
  switch (health.status) {
    case 'IN_STEP':
      return [`The replica has every change of ${node}: version ${version}.`];
    case 'NOTHING_YET':
      return [`The replica has no change of ${node} yet.`, `  → Run ${checkCommand}, and do what it says.`];
    case 'NODE_AWAY':
      return [
        `${node} is not connected to its replica, which has version ${version}. The node is stopped, waiting, or running without the plugin.`,
        `  → If lightningd is running and does not connect, stop it, and run ${checkCommand}.`,
      ];
    case 'FAULT':
      return [
        `ALARM: ${health.fault.what}`,
        `  → ${health.fault.remedy}`,
        `  version        ${version ?? 'none yet'}${newerVersion === undefined ? '' : `, but the node has reached ${newerVersion}`}`,
      ];
  }
}

function* formatRecentActivity({ changedAt, perWrite, verifiedAt, vault }: ReplicaStatus): Generator<string> {
  if (changedAt !== undefined) yield `  last change    ${changedAt}`;
  if (perWrite !== undefined)
    yield `  time to store  ${formatLatency(perWrite.p50)} per change (median), ${formatLatency(perWrite.p99)} (99th percentile)`;
  yield `  last verified  ${verifiedAt ?? 'not yet'}`;
  if (vault !== undefined) yield `  vault          ${vault.url}, last checked ${vault.checkedAt}`;
  if (vault?.damage?.mendedAt !== undefined)
    yield `  last damage    ${vault.damage.entries.join('; ')}. Everything was shipped again ${vault.damage.mendedAt}. Find out who can write to the vault.`;
}

export const formatReplicaDetails = ({ logSize, snapshotSize, compactedAt }: ReplicaStatus): string[] => [
  `  on disk        a snapshot of ${formatBytes(snapshotSize)}, and ${formatBytes(logSize)} of changes`,
  `  last snapshot  ${compactedAt ?? 'none yet'}`,
];

const formatLatency = (milliseconds: number): string => `${milliseconds.toFixed(2)} ms`;
