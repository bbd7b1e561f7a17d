import { type SnapshotSource, snapshotSources } from '../backup/snapshot-sources.ts';
import { type Finding, findingsOf, ok, warn } from './check.ts';
import type { DeployCheck } from './deploy/check.ts';

/** A database in RDS that is ready for a snapshot. */
export interface SourceFound {
  readonly engine: string;
  readonly engineVersion: string;
  readonly status: string;
  readonly encrypted: boolean;
}

/** Rejects if no usable snapshot can be taken. `copied`: to another account. */
export type LookAt = (source: Omit<SnapshotSource, 'component'>, copied: boolean) => Promise<SourceFound>;

/** Every database in RDS exists, has the kind in the config, is no replica, is ready, and has a usable key. */
export const rdsCheckWith = (open: (region?: string) => Promise<LookAt>): DeployCheck => ({
  id: 'rds',
  title: 'databases in RDS',
  run: async ({ loaded, nodes }) => {
    const sources = nodes.flatMap(({ node }) => snapshotSources(node));
    if (sources.length === 0) return [];
    const copied = loaded.config.secondVault !== undefined;
    const lookAt = await open(loaded.config.aws?.region);
    const findings: Finding[] = [];
    // One at a time: RDS limits the calls of the whole account.
    for (const source of sources) {
      findings.push(...(await findingsOf(async () => findingsAbout(source, await lookAt(source, copied)))));
    }
    return findings;
  },
});

/** Loads the AWS SDK only for databases in RDS. */
export const rdsCheck = rdsCheckWith(async (region) =>
  (await import('../../aws/snapshots/open.ts')).openSourceInspector(region),
);

function findingsAbout({ component, kind, id }: SnapshotSource, found: SourceFound): Finding[] {
  const about = `${component}: ${kind} ${id}, ${found.engine} ${found.engineVersion}, ${found.status}`;
  if (found.encrypted) return [ok(about)];
  const remedy = 'Copy a snapshot of it with a KMS key of yours, and restore the database from that copy.';
  return [ok(about), warn(`${component}: ${id} is not encrypted, and so are its snapshots`, remedy)];
}
