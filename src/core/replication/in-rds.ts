import type { Found, Mode } from './posture.ts';

/** A database in RDS, by its identifier. */
interface InRds {
  readonly kind: 'instance' | 'cluster';
  readonly id: string;
}

/** What RDS says of a database, as far as its replication depends on it. */
export interface RdsNature {
  readonly engine: string;
  /** RDS keeps a standby of it in another availability zone. */
  readonly multiAz: boolean;
  /** Its read replicas. */
  readonly replicas: readonly string[];
}

/**
 * How a database in RDS replicates. Undefined for an engine that is not PostgreSQL. Read replicas usually serve reports, and
 * count as standbys only if the config says so.
 */
export function foundInRds({ kind, id }: InRds, nature: RdsNature, declared: Mode | undefined): Found | undefined {
  const { engine, multiAz, replicas } = nature;
  if (!engine.includes('postgres')) return undefined;
  if (engine.startsWith('aurora'))
    return { mode: 'synchronous', why: `the storage of Aurora cluster ${id} has every commit` };
  if (multiAz) return { mode: 'synchronous', why: `${id} is a Multi-AZ ${kind}` };
  const toSynchronous = `Make ${id} a Multi-AZ ${kind}.`;
  if (declared === 'asynchronous' && replicas.length > 0) {
    return { mode: 'asynchronous', why: `its read replica is ${replicas.join(', ')}`, toSynchronous };
  }
  return { mode: 'none', why: `${id} is in a single availability zone`, toSynchronous };
}
