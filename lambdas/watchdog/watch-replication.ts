import type { MessageFinding } from '#core/checks/messages.ts';
import type { WatchedNode } from '#core/checks/watched-node.ts';
import type { Gauges, Journal } from '#core/ports.ts';
import { listReplicationConcerns, type Replicated } from '#core/replication/posture.ts';
import { detectRdsReplication, type RdsReplicationInfo } from '#core/replication/rds-replication.ts';
import { type SnapshotKind, toRdsRef } from '#core/snapshots/snapshots.ts';
import type { Protocol } from '#protocols/protocol.ts';
import { toMeasuredFinding } from './measurer.ts';

export interface ReplicationPorts {
  readonly gauges: Gauges;
  readonly journal: Journal;
  readonly lookupProtocol: (name: string) => Protocol;
  /** Queries how RDS replicates a database. If absent, replication is not measured. */
  readonly fetchRdsReplicationInfo?: (source: {
    readonly kind: SnapshotKind;
    readonly id: string;
  }) => Promise<RdsReplicationInfo>;
}

/** Counts the databases of a node that RDS does not replicate as the config declares. Resolves to their faults. */
export async function emitRdsReplicationFaultCount(
  network: string,
  { node, replication }: WatchedNode,
  { gauges, journal, lookupProtocol, fetchRdsReplicationInfo }: ReplicationPorts,
): Promise<MessageFinding[]> {
  if (replication === undefined || fetchRdsReplicationInfo === undefined) return [];
  const { laws } = lookupProtocol(replication.protocol);
  const parts: Replicated[] = [];
  for (const { component, role, rds, mode: declared } of replication.databases) {
    const source = toRdsRef(rds);
    const found = detectRdsReplication(source, await fetchRdsReplicationInfo(source), declared);
    if (found !== undefined) parts.push({ id: `${node}/${component}`, role, laws, declared, found });
  }
  const failures = parts
    .flatMap((part) => listReplicationConcerns(part, parts))
    .filter(({ level }) => level === 'fail');
  for (const { text, remedy } of failures) journal.note('replication fault', { node, text, remedy });
  gauges.set('ReplicationFaults', failures.length, { network, node });
  return failures.map((failure) => toMeasuredFinding('REPLICATION_UNSAFE', node, failure));
}
