import type { Gauges, Journal } from '../../src/core/ports.ts';
import { foundInRds, type RdsNature } from '../../src/core/replication/in-rds.ts';
import { concernsOf, type Replicated } from '../../src/core/replication/posture.ts';
import { rdsNamed, type SnapshotKind } from '../../src/core/snapshots/snapshots.ts';
import type { Protocol } from '../../src/protocols/protocol.ts';
import type { WatchedNode } from './contract.ts';

export interface ReplicationPorts {
  readonly gauges: Gauges;
  readonly journal: Journal;
  readonly protocolNamed: (name: string) => Protocol;
  /** How RDS keeps a database. Absent: nothing is measured. */
  readonly natureInRds?: (source: { readonly kind: SnapshotKind; readonly id: string }) => Promise<RdsNature>;
}

/** Counts the databases of a node that RDS does not replicate as the config declares. */
export async function measureReplication(
  network: string,
  { node, replication }: WatchedNode,
  { gauges, journal, protocolNamed, natureInRds }: ReplicationPorts,
): Promise<void> {
  if (replication === undefined || natureInRds === undefined) return;
  const { laws } = protocolNamed(replication.protocol);
  const parts: Replicated[] = [];
  for (const { component, role, rds, mode: declared } of replication.databases) {
    const source = rdsNamed(rds);
    const found = foundInRds(source, await natureInRds(source), declared);
    if (found !== undefined) parts.push({ id: `${node}/${component}`, role, laws, declared, found });
  }
  const wrong = parts.flatMap((part) => concernsOf(part, parts)).filter(({ level }) => level === 'fail');
  for (const { text, remedy } of wrong) journal.note('replication fault', { node, text, remedy });
  gauges.set('ReplicationFaults', wrong.length, { network, node });
}
