import { GIGABYTE } from '#core/cost/month.ts';
import { formatBytes } from '#core/text/format-bytes.ts';

/** The sizes that an estimate assumes for every node, in bytes. */
export interface GivenSize {
  /** All databases of a node together, or the files of a chain's history. */
  readonly size?: number | undefined;
  /** What one backup adds to the vault: a node's dumps, or a chain's new blocks. */
  readonly backupSize?: number | undefined;
}

export const isSizeGiven = ({ size, backupSize }: GivenSize): boolean => size !== undefined || backupSize !== undefined;

export function describeGivenSize({ size, backupSize }: GivenSize): string[] {
  const texts: string[] = [];
  if (size !== undefined) texts.push(`${formatBytes(size)} in each node’s databases together, or in a chain’s history`);
  if (backupSize !== undefined) texts.push(`${formatBytes(backupSize)} of dumps or new blocks in each backup`);
  return texts;
}

/** The assumed size of a database without a backup. */
const UNKNOWN_DATABASE_GB = 20;
/** The assumed size of a compressed dump with its receipts, as a share of its database. */
const DUMPED_SHARE = 0.1;

interface NodeLayout {
  readonly name: string;
  /** The number of databases that are dumped, and of the instances or clusters in RDS. */
  readonly dumped: number;
  readonly snapshots: number;
}

interface AssumedSize {
  /** Of each instance or cluster. */
  readonly snapshotGibibytes: number;
  /** Of all dumps of one backup. */
  readonly dumpBytes: number;
  readonly assumptions: readonly string[];
}

/** The sizes of a node that no backup has measured. A given size is divided evenly among its databases. */
export function assumeNodeSize({ size, backupSize }: GivenSize, { name, dumped, snapshots }: NodeLayout): AssumedSize {
  const databaseBytes = size === undefined ? UNKNOWN_DATABASE_GB * GIGABYTE : size / Math.max(1, dumped + snapshots);

  const assumptions: string[] = [];
  const needsDatabaseSize = backupSize === undefined || snapshots > 0;
  if (size === undefined && needsDatabaseSize)
    assumptions.push(`${UNKNOWN_DATABASE_GB} GB for each database of ${name}, which has no backup yet`);
  if (size !== undefined && backupSize === undefined && dumped > 0)
    assumptions.push(
      `dumps have ${DUMPED_SHARE * 100} % of that size. They can be far larger: give theirs with --backup-size`,
    );

  return {
    snapshotGibibytes: size === undefined ? UNKNOWN_DATABASE_GB : databaseBytes / 2 ** 30,
    dumpBytes: dumped === 0 ? 0 : (backupSize ?? dumped * databaseBytes * DUMPED_SHARE),
    assumptions,
  };
}
