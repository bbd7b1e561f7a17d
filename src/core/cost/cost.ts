import type { AllowedMachine } from '../aws/allowed-asl.ts';
import type { DrillTaskSize } from '../drills/task.ts';
import { getPollIntervalSeconds } from '../snapshots/rds.ts';
import { countDownloadRequests } from '../storage/download-ranges.ts';
import { CHAIN_RUNS, type ChainLoad, estimateChainCosts } from './chain-cost.ts';
import { estimateColdStorageCosts, type MovedFiles } from './cold-storage-cost.ts';
import { countMonthlyRuns, formatRounded, GIGABYTE, MONTH_SECONDS, sum } from './month.ts';
import type { CostLine, Prices } from './prices.ts';
import { estimateReadBackCosts } from './read-back-cost.ts';
import { type BackupShape, countVaultRequests, listStatesEnteredByBackup } from './run-calls.ts';
import { estimateSnapshotCopyCosts, estimateSnapshotCosts, type SnapshotLoad } from './snapshot-cost.ts';

/** The inputs of a node's cost estimate. */
export interface NodeLoad extends SnapshotLoad {
  /** Whether Step Functions runs the backups. If not, only vault storage is billed. */
  readonly onAws: boolean;
  readonly waves: readonly number[];
  /** Number of pairs in which one component must be captured before the other. */
  readonly edges: number;
  /** Whether a run reads and writes secrets: the node's identities and its client's. */
  readonly hasSecrets: boolean;
  /** Number of databases that a probe asks for new keys and packages between backups. */
  readonly probedDatabases?: number;
  /** Size of one set in the vault. */
  readonly storedBytes: number;
  /** Number of sets that retention keeps. */
  readonly setsKept: number;
  /** Number of sets in the bucket, with the expired ones that it still has as hidden versions. */
  readonly setsStored: number;
  /** The same for the second vault. */
  readonly second: Pick<NodeLoad, 'setsStored'>;
  /** Days between two drills on AWS. Absent if there are none. */
  readonly drillDays?: number | undefined;
  /** The same for the second account. */
  readonly copyDrillDays?: number | undefined;
  /** For an archive: the number and size of the Fargate tasks of one run. */
  readonly dumpTasks?: Readonly<Record<'count' | 'cpu' | 'memory', number>> | undefined;
}

/** Counts of a network's AWS resources that are billed even when nothing runs. */
export interface Deployed {
  readonly alarms: number;
  /** Upper bound of the number of custom metrics. */
  readonly metrics: number;
  readonly keys: number;
  readonly secrets: number;
}

export interface Load {
  readonly nodes: readonly NodeLoad[];
  readonly chains?: readonly ChainLoad[];
  /** Undefined if nothing is deployed. */
  readonly deployed?: Deployed | undefined;
  /** One for each node and account that has restore tests in Fargate. */
  readonly drillTasks?: readonly { readonly everyDays: number; readonly size: DrillTaskSize }[];
  readonly s3: boolean;
  /** What the second vault has moved to a colder class. */
  readonly moved?: readonly MovedFiles[];
  /** Each node's budget, and how many vaults are read. Absent: the read-back is not priced. */
  readonly readBack?: { readonly bytesPerDay: number; readonly vaults: number };
  /** Where the second vault's bucket is. Absent if there is none. */
  readonly secondVault?: 'same Region' | 'other Region' | undefined;
  /** How long backups have run. Chains grow by that, and keys rotate. */
  readonly days: number;
  /** Where the second vault gets its copies of RDS snapshots. Absent if it gets none. */
  readonly snapshotCopies?: 'same Region' | 'other Region' | undefined;
}

export interface Cost {
  readonly lines: readonly CostLine[];
  /** Step Functions and Lambda: the cost of the runs without storage. */
  readonly orchestration: number;
  readonly total: number;
}

/** Assumptions of the cost estimate. `plan` prints them. */
export const COST_ASSUMPTIONS = {
  /** Duration of a snapshot, which determines how often a run polls it. */
  snapshotSeconds: 600,
  /** Time for which the restored databases of a drill exist. */
  drillHours: 2,
  /** What a dump stores, at the slower rate of docs/sizing.md: 100 MB of the database, which compress to 40. */
  dumpBytesPerSecond: 40e6,
  /** Assumed duration of one Lambda invocation with 512 MiB of memory. */
  lambdaSeconds: 1,
  /** Assumed log volume per Lambda invocation, including the events that the state machine logs. */
  logBytes: 4_000,
} as const;

const LAMBDA_GIBIBYTES = 0.5;

/** The deployed workflows. `chain`: needed only for chains. */
export interface Definitions {
  readonly backup: AllowedMachine;
  readonly chain?: AllowedMachine;
}

/** The cost of a month of 30 days. */
export function estimateMonthlyCost({ backup, chain }: Definitions, load: Load, prices: Prices): Cost {
  const onAws = load.nodes.filter((node) => node.onAws);
  const lines = [
    ...(load.deployed === undefined ? [] : estimateOperatingCosts(backup, onAws, load.deployed, load.days, prices)),
    ...(load.deployed === undefined ? [] : estimateSnapshotCopyCosts(onAws, load.snapshotCopies, prices)),
    ...(load.s3 ? estimateStorageCosts(load, prices) : []),
    ...(chain === undefined ? [] : estimateChainCosts(chain, load.chains ?? [], load, prices)),
    ...estimateReadBackCosts(load, prices),
    ...estimateColdStorageCosts(load.moved ?? [], load.readBack?.bytesPerDay !== 0, prices),
    ...estimateArchiveTaskCosts(load, prices),
    ...estimateDrillTaskCosts(load, prices),
  ];
  const orchestration = sum(
    lines.filter(({ what }) => ORCHESTRATION.includes(what)),
    ({ dollars }) => dollars,
  );
  return { lines, orchestration, total: sum(lines, ({ dollars }) => dollars) };
}

const ORCHESTRATION: readonly string[] = ['Step Functions', 'Lambda', CHAIN_RUNS];

/** Estimates all costs except those of the vault. */
function estimateOperatingCosts(
  definition: AllowedMachine,
  nodes: readonly NodeLoad[],
  { alarms, metrics, keys, secrets }: Deployed,
  days: number,
  prices: Prices,
): CostLine[] {
  const sumOverMonthlyRuns = (getAmountPerRun: (node: NodeLoad) => number) =>
    sum(nodes, (node) => countMonthlyRuns(node) * getAmountPerRun(node));
  const listEnteredStates = (node: NodeLoad) => listStatesEnteredByBackup(definition, estimateRunShape(node));
  const transitions = sumOverMonthlyRuns((node) => listEnteredStates(node).length);
  const calls = sumOverMonthlyRuns((node) => listEnteredStates(node).filter(({ Type }) => Type === 'Task').length);
  const seconds = calls * COST_ASSUMPTIONS.lambdaSeconds * LAMBDA_GIBIBYTES;
  const runs = sumOverMonthlyRuns(() => 1);
  const runLines = [
    createCostLine(
      'Step Functions',
      `${formatRounded(transitions)} transitions of ${formatRounded(runs)} runs`,
      (transitions / 1000) * prices.stepFunctionsPer1000Transitions,
    ),
    createCostLine(
      'Lambda',
      `${formatRounded(calls)} calls of ${COST_ASSUMPTIONS.lambdaSeconds} s`,
      (calls / 1e6) * prices.lambdaPerMillionCalls + seconds * prices.lambdaPerGibibyteSecond,
    ),
  ];
  return [
    ...(nodes.length === 0 ? [] : runLines),
    estimateKeyCost(keys, runs, days, prices),
    // Four calls: read the OAuth client's secret, then describe, write and promote the node's identities secret.
    createCostLine(
      'Secrets Manager',
      `${secrets} secrets of the stacks; 4 calls a run of a node that has them`,
      secrets * prices.secretPerMonth +
        (sumOverMonthlyRuns((node) => (node.hasSecrets ? 4 : 0)) / 1e4) * prices.secretsPer10000Calls,
    ),
    createCostLine(
      'CloudWatch',
      `${alarms} alarms, ${metrics} metrics, a dashboard, logs of ${formatRounded(calls)} calls`,
      alarms * prices.alarmPerMonth +
        metrics * prices.metricPerMonth +
        prices.dashboardPerMonth +
        ((calls * COST_ASSUMPTIONS.logBytes) / GIGABYTE) * prices.logsPerGigabyte,
    ),
    ...estimateProbeCosts(nodes, prices),
    ...estimateSnapshotCosts(nodes, prices),
    ...estimateDrillCosts(nodes, prices),
  ];
}

/** The schedule of the step that starts missing backups. */
const PROBE_EVERY_SECONDS = 240;

export function estimateProbeCosts(nodes: readonly Pick<NodeLoad, 'probedDatabases'>[], prices: Prices): CostLine[] {
  const logins = (sum(nodes, ({ probedDatabases = 0 }) => probedDatabases) * MONTH_SECONDS) / PROBE_EVERY_SECONDS;
  if (logins === 0) return [];

  // The step that calls the probe is billed while it waits.
  const gibibyteSeconds = 2 * COST_ASSUMPTIONS.lambdaSeconds * LAMBDA_GIBIBYTES;
  const lambda = prices.lambdaPerMillionCalls / 1e6 + gibibyteSeconds * prices.lambdaPerGibibyteSecond;
  const secret = prices.secretsPer10000Calls / 1e4;
  const logs = (COST_ASSUMPTIONS.logBytes / GIGABYTE) * prices.logsPerGigabyte;
  const how = `${formatRounded(logins)} logins of ${COST_ASSUMPTIONS.lambdaSeconds} s that look for new keys and packages`;
  return [createCostLine('Probe', how, logins * (lambda + secret + logs))];
}

/** KMS rotates a key each year, and bills each of its first two rotations like another key. */
const MAX_BILLED_ROTATIONS = 2;

function estimateKeyCost(keys: number, runs: number, days: number, prices: Prices): CostLine {
  // The signing key does not rotate.
  const rotating = keys - 1;
  const rotations = Math.min(MAX_BILLED_ROTATIONS, Math.floor(days / 365));

  const storage = (keys + rotating * rotations) * prices.kmsPerKeyMonth;
  const calls = (runs / 1e4) * (prices.kmsPer10000Signatures + prices.kmsPer10000Calls);
  const how = `${keys} keys, of which ${rotating} rotate, and cost double after a year and triple after two; a signature and a data key a run`;
  return createCostLine('KMS', how, storage + calls);
}

/** A drill restores each database once. The other parts of a drill cost a few cents. */
export function estimateDrillCosts(
  nodes: readonly Pick<NodeLoad, 'drillDays' | 'copyDrillDays' | 'snapshotGibibytes'>[],
  prices: Prices,
): CostLine[] {
  const drilled = nodes.flatMap(({ drillDays, copyDrillDays, snapshotGibibytes: sizes }) =>
    [drillDays ?? [], copyDrillDays ?? []].flat().map((days) => ({ times: MONTH_SECONDS / 86_400 / days, sizes })),
  );
  const databases = sum(drilled, ({ times, sizes }) => times * sizes.length);
  if (databases === 0) return [];
  const gibibytes = sum(drilled, ({ times, sizes }) => times * sum(sizes, (size) => size));
  const hours = COST_ASSUMPTIONS.drillHours;
  const storage = (gibibytes * prices.rdsStoragePerGibibyteMonth * hours * 3600) / MONTH_SECONDS;
  const how = `${formatRounded(databases)} databases restored for ${hours} hours, as db.r6g.large`;
  return [createCostLine('Drills', how, databases * hours * prices.rdsInstancePerHour + storage)];
}

/** Each task is assumed to take at least an hour. The dumps themselves are part of the vault's storage. */
function estimateArchiveTaskCosts({ nodes }: Load, prices: Prices): CostLine[] {
  const archives = nodes.flatMap(({ dumpTasks, everySeconds, storedBytes }) => {
    if (dumpTasks === undefined) return [];

    const hoursPerRun = Math.max(dumpTasks.count, storedBytes / COST_ASSUMPTIONS.dumpBytesPerSecond / 3600);
    return { ...dumpTasks, hours: (hoursPerRun * 30 * 86_400) / everySeconds };
  });

  const dollars = sum(
    archives,
    ({ hours, cpu, memory }) =>
      (hours * (cpu * prices.fargatePerCpuHour + memory * prices.fargatePerGibibyteHour)) / 1024,
  );
  const how = `${formatRounded(sum(archives, ({ hours }) => hours))} hours: a dump stores ${COST_ASSUMPTIONS.dumpBytesPerSecond / 1e6} MB/s, and takes at least an hour`;
  return archives.length === 0 ? [] : [createCostLine('Archive tasks in Fargate', how, dollars)];
}

/** A task also starts on each of the 30 days for 2 minutes, to see whether a test is due. That is one more hour. */
function estimateDrillTaskCosts({ drillTasks = [] }: Load, prices: Prices): CostLine[] {
  const { fargatePerCpuHour: perCpu, fargatePerGibibyteHour: perMemory, fargateDiskPerGibibyteHour: perDisk } = prices;
  const { drillHours } = COST_ASSUMPTIONS;
  const dollars = sum(drillTasks, ({ everyDays, size: { cpu, memory, disk } }) => {
    const perHour = (cpu * perCpu + memory * perMemory) / 1024 + (disk - 20) * perDisk;
    return ((30 / everyDays) * drillHours + 1) * perHour;
  });
  const tests = formatRounded(sum(drillTasks, ({ everyDays }) => 30 / everyDays));
  const how = `${tests} × ${drillHours} hours, and 2 minutes a day for each node`;
  return drillTasks.length === 0 ? [] : [createCostLine('Tests in Fargate', how, dollars)];
}

function estimateStorageCosts({ nodes, secondVault }: Load, prices: Prices): CostLine[] {
  const requests = nodes.map((node) => ({
    runs: countMonthlyRuns(node),
    ...countVaultRequests(estimateRunShape(node), node.edges),
  }));
  const reads = sum(requests, (each) => each.runs * each.reads);
  const writes = sum(requests, (each) => each.runs * each.writes);
  const kept = sum(nodes, ({ storedBytes, setsKept }) => storedBytes * setsKept) / GIGABYTE;
  const held = sum(nodes, ({ storedBytes, setsStored }) => storedBytes * setsStored) / GIGABYTE;
  const copies = sum(nodes, ({ storedBytes, second }) => storedBytes * second.setsStored) / GIGABYTE;
  const added = sum(nodes, (node) => countMonthlyRuns(node) * node.storedBytes) / GIGABYTE;
  const hidden = held > kept ? `, and ${(held - kept).toFixed(1)} GB of expired ones that the bucket still has` : '';
  const written = (writes / 1000) * prices.s3Per1000Writes;
  // A backup is downloaded once, to copy it or to verify its copy.
  const downloads = sum(nodes, (node) => countMonthlyRuns(node) * countDownloadRequests(node.storedBytes));
  const copied = secondVault === 'other Region' ? added * prices.transferPerGigabyteToAnotherRegion : 0;
  return [
    createCostLine(
      'S3 storage',
      `${kept.toFixed(1)} GB in the backups that are kept${hidden}`,
      held * prices.s3PerGigabyteMonth,
    ),
    createCostLine(
      'S3 requests',
      `${formatRounded(writes)} writes and lists, ${formatRounded(reads)} reads`,
      written + (reads / 1000) * prices.s3Per1000Reads,
    ),
    ...(secondVault !== undefined
      ? [
          createCostLine(
            'Second vault',
            `${copies.toFixed(1)} GB, with its requests, and ${added.toFixed(1)} GB sent to it`,
            copies * prices.s3PerGigabyteMonth + written + (downloads / 1000) * prices.s3Per1000Reads + copied,
          ),
        ]
      : []),
  ];
}

/** Assumes that every capture is polled as often as a snapshot, which overestimates identity captures. */
function estimateRunShape({ waves, snapshotGibibytes: databases }: NodeLoad): BackupShape {
  return { waves, polls: databases.length === 0 ? 1 : countPolls(COST_ASSUMPTIONS.snapshotSeconds) };
}

/** Counts how often a run polls a capture that takes `captureSeconds`. */
export function countPolls(captureSeconds: number): number {
  let pollCount = 1;
  for (let elapsed = 0; elapsed < captureSeconds; pollCount++) elapsed += getPollIntervalSeconds(elapsed);
  return pollCount;
}

const createCostLine = (label: string, calculation: string, dollars: number): CostLine => ({
  what: label,
  how: calculation,
  dollars,
});
