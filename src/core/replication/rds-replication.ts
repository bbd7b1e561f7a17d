import type { DetectedReplication, Mode } from './posture.ts';

/** A database in RDS, by its identifier. */
interface RdsDatabaseRef {
  readonly kind: 'instance' | 'cluster';
  readonly id: string;
}

/** The RDS attributes of a database that determine how it replicates. */
export interface RdsReplicationInfo {
  readonly engine: string;
  /** Whether RDS keeps a standby in another availability zone. */
  readonly multiAz: boolean;
  /** Identifiers of the database's read replicas. */
  readonly replicas: readonly string[];
}

/**
 * How a database in RDS replicates. Undefined for an engine that is not PostgreSQL. Read replicas usually serve reports, and
 * count as standbys only if the config says so.
 */
export function detectRdsReplication(
  { kind, id }: RdsDatabaseRef,
  info: RdsReplicationInfo,
  configuredMode: Mode | undefined,
): DetectedReplication | undefined {
  const { engine, multiAz, replicas } = info;
  if (!engine.includes('postgres')) return undefined;
  if (engine.startsWith('aurora'))
    return { mode: 'synchronous', why: `the storage of Aurora cluster ${id} has every commit` };
  if (multiAz) return { mode: 'synchronous', why: `${id} is a Multi-AZ ${kind}` };
  const toSynchronous = `Make ${id} a Multi-AZ ${kind}.`;
  if (configuredMode === 'asynchronous' && replicas.length > 0) {
    return { mode: 'asynchronous', why: `its read replica is ${replicas.join(', ')}`, toSynchronous };
  }
  return { mode: 'none', why: `${id} is in a single availability zone`, toSynchronous };
}
