import { DAY_SECONDS } from '../time/schedule.ts';
import { countMonthlyRuns, formatRounded, MONTH_SECONDS, sum } from './month.ts';
import type { CostLine, Prices } from './prices.ts';

/** The snapshots of one node. */
export interface SnapshotLoad {
  readonly everySeconds: number;
  /** Sizes of the databases that are captured as snapshots. */
  readonly snapshotGibibytes: readonly number[];
  /** The subset of `snapshotGibibytes` that is on Aurora, whose snapshots cost less a GiB, but are each complete. */
  readonly auroraGibibytes?: readonly number[];
  /** The ages of the snapshots that retention keeps, in seconds, youngest first. */
  readonly snapshotAges: readonly number[];
  /** The same for their copies in the second vault. */
  readonly copyAges: readonly number[];
  /** Such copies can be incremental, but RDS does not promise it, so the estimate counts each in full. */
  readonly hasIntermediateCopies?: boolean;
}

export const SNAPSHOT_ASSUMPTIONS = {
  /** This share of a database changes in `changeHours`. */
  changedShare: 0.05,
  changeHours: 4,
  /** Aurora does not bill a snapshot within the cluster's backup retention period. This is the default, and the minimum. */
  auroraFreeSeconds: DAY_SECONDS,
  /** How long an intermediate copy is in use. That of an instance is then kept until the next one replaces it. */
  intermediateSeconds: 3600,
} as const;

/** Changes hit blocks at random, so some hit the same block again: 26 % change in a day, and 88 % in a week. */
function estimateChangedShare(seconds: number): number {
  const { changedShare, changeHours } = SNAPSHOT_ASSUMPTIONS;
  return 1 - (1 - changedShare) ** (seconds / 3600 / changeHours);
}

/** The storage of incremental snapshots, in multiples of their database's size. The oldest is complete. */
function estimateIncrementalSize(ages: readonly number[]): number {
  const gaps = ages.map((age, index) => (ages[index + 1] ?? Infinity) - age);
  return sum(gaps, estimateChangedShare);
}

const sumSizes = (sizes: readonly number[] = []): number => sum(sizes, (size) => size);

function estimateStorage(nodes: readonly SnapshotLoad[], kind: 'snapshots' | 'copies', prices: Prices): CostLine[] {
  const areCopies = kind === 'copies';
  const getAges = (node: SnapshotLoad): readonly number[] => (areCopies ? node.copyAges : node.snapshotAges);
  // A copy belongs to no cluster, and so has no free period.
  const isBilledByAurora = (age: number): boolean => areCopies || age >= SNAPSHOT_ASSUMPTIONS.auroraFreeSeconds;

  const aurora = sum(nodes, (node) => sumSizes(node.auroraGibibytes) * getAges(node).filter(isBilledByAurora).length);
  const isFull = (node: SnapshotLoad): boolean => areCopies && node.hasIntermediateCopies === true;
  const instances = sum(nodes, (node) => {
    const size = sumSizes(node.snapshotGibibytes) - sumSizes(node.auroraGibibytes);
    return size * (isFull(node) ? getAges(node).length : estimateIncrementalSize(getAges(node)));
  });

  const parts: string[] = [];
  const counted = nodes.some(isFull)
    ? 'at most each snapshot in full, because it is copied from an intermediate copy'
    : 'each database once, plus its changes between the backups that are kept';
  if (instances > 0) parts.push(`${formatRounded(instances)} GiB: ${counted}`);
  if (nodes.some((node) => sumSizes(node.auroraGibibytes) > 0))
    parts.push(
      `${formatRounded(aurora)} GiB of Aurora: each snapshot in full${areCopies ? '' : ', after its first day'}`,
    );
  if (parts.length === 0) return [];

  const dollars = instances * prices.rdsSnapshotPerGibibyteMonth + aurora * prices.auroraBackupPerGibibyteMonth;
  return [{ what: areCopies ? 'Snapshot copies' : 'RDS snapshots', how: parts.join('; '), dollars }];
}

export const estimateSnapshotCosts = (nodes: readonly SnapshotLoad[], prices: Prices): CostLine[] =>
  estimateStorage(nodes, 'snapshots', prices);

function estimateIntermediateCosts(nodes: readonly SnapshotLoad[], prices: Prices): CostLine[] {
  const copied = nodes.filter((node) => node.hasIntermediateCopies === true);
  const all = sum(copied, (node) => countMonthlyRuns(node) * sumSizes(node.snapshotGibibytes));
  if (all === 0) return [];

  const aurora = sum(copied, (node) => countMonthlyRuns(node) * sumSizes(node.auroraGibibytes));
  const perMonth = (all - aurora) * prices.rdsSnapshotPerGibibyteMonth + aurora * prices.auroraBackupPerGibibyteMonth;
  const { intermediateSeconds } = SNAPSHOT_ASSUMPTIONS;
  const kept = sum(copied, (node) => sumSizes(node.snapshotGibibytes) - sumSizes(node.auroraGibibytes));
  const dollars = (perMonth * intermediateSeconds) / MONTH_SECONDS + kept * prices.rdsSnapshotPerGibibyteMonth;

  const keptText = kept > 0 ? ` and ${formatRounded(kept)} GiB kept` : '';
  const how = `${formatRounded(all)} GiB for ${intermediateSeconds / 60} minutes${keptText}, if every database uses aws/rds`;
  return [{ what: 'Intermediate copies', how, dollars }];
}

/** `location`: undefined if the second vault gets no copies. */
export function estimateSnapshotCopyCosts(
  nodes: readonly SnapshotLoad[],
  location: 'same Region' | 'other Region' | undefined,
  prices: Prices,
): CostLine[] {
  if (location === undefined) return [];

  const stored = [...estimateIntermediateCosts(nodes, prices), ...estimateStorage(nodes, 'copies', prices)];
  if (stored.length === 0 || location === 'same Region') return stored;

  // Aurora stores each copy in full, but it too transfers only the changes.
  const getSentShare = (node: SnapshotLoad): number =>
    node.hasIntermediateCopies === true ? 1 : estimateChangedShare(node.everySeconds);
  const sent = sum(nodes, (node) => countMonthlyRuns(node) * sumSizes(node.snapshotGibibytes) * getSentShare(node));
  const bound = nodes.some((node) => node.hasIntermediateCopies === true) ? 'at most ' : '';
  const how = `${bound}${formatRounded(sent)} GiB sent to the second vault’s Region`;
  return [...stored, { what: 'Snapshot transfer', how, dollars: sent * prices.transferPerGigabyteToAnotherRegion }];
}
