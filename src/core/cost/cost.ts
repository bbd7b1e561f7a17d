import type { AllowedMachine } from '../allowed-asl.ts';
import { pauseSeconds } from '../snapshots/rds.ts';
import { CHAIN_RUNS, type ChainLoad, chainLines } from './chain-cost.ts';
import { count, MONTH_SECONDS, runsAMonth, sum } from './month.ts';
import type { Prices } from './prices.ts';
import { type BackupShape, statesOfBackup, vaultRequests } from './run-calls.ts';

/** What decides the cost of a node. */
export interface NodeLoad {
  /** Whether Step Functions runs its backups. Otherwise only its vault costs. */
  readonly onAws: boolean;
  readonly everySeconds: number;
  readonly waves: readonly number[];
  /** Number of pairs in which one component must be captured before the other. */
  readonly edges: number;
  /** Whether a run reads and writes secrets: the node's identities and its client's. */
  readonly hasSecrets: boolean;
  /** Size of one set in the vault. */
  readonly storedBytes: number;
  /** Sizes of the databases that are captured as snapshots. */
  readonly snapshotGibibytes: readonly number[];
  /** Sizes of those among them that Aurora has. Its backups cost less than those of RDS. */
  readonly auroraGibibytes?: readonly number[];
  /** Number of sets that retention keeps. */
  readonly setsKept: number;
  /** Days between two drills on AWS. Absent if there are none. */
  readonly drillDays?: number | undefined;
}

/** What a network has on AWS, whether anything runs or not. */
export interface Deployed {
  readonly alarms: number;
  /** Alarms over other alarms, which page. */
  readonly composites: number;
  /** At most. */
  readonly metrics: number;
  readonly keys: number;
  readonly secrets: number;
}

export interface Load {
  readonly nodes: readonly NodeLoad[];
  readonly chains?: readonly ChainLoad[];
  /** Undefined if nothing is deployed. */
  readonly deployed?: Deployed | undefined;
  readonly s3: boolean;
  readonly secondRegion: boolean;
}

export interface CostLine {
  readonly what: string;
  /** How it is calculated. */
  readonly how: string;
  readonly dollars: number;
}

export interface Cost {
  readonly lines: readonly CostLine[];
  /** Step Functions and Lambda: the cost of the runs without storage. */
  readonly orchestration: number;
  readonly total: number;
}

/** Assumptions. `plan` prints them. */
export const ASSUMED = {
  /** Duration of a snapshot. It decides how often a run looks at it. */
  snapshotSeconds: 600,
  /** Part of a database that has changed since the last snapshot. */
  changedShare: 0.05,
  /** Time for which the restored databases of a drill exist. */
  drillHours: 2,
  /** Duration of one call, at 512 MiB. */
  lambdaSeconds: 1,
  /** Log of one call, with the events of the execution. */
  logBytes: 4_000,
} as const;

const LAMBDA_GIBIBYTES = 0.5;
const GIGABYTE = 1e9;

/** The deployed workflows. `chain`: needed only for chains. */
export interface Definitions {
  readonly backup: AllowedMachine;
  readonly chain?: AllowedMachine;
}

/** The cost of a month of 30 days. */
export function monthlyCost({ backup, chain }: Definitions, load: Load, prices: Prices): Cost {
  const onAws = load.nodes.filter((node) => node.onAws);
  const lines = [
    ...(load.deployed === undefined ? [] : running(backup, onAws, load.deployed, prices)),
    ...(load.s3 ? storing(load, prices) : []),
    ...(chain === undefined ? [] : chainLines(chain, load.chains ?? [], load, prices)),
  ];
  const orchestration = sum(
    lines.filter(({ what }) => ORCHESTRATION.includes(what)),
    ({ dollars }) => dollars,
  );
  return { lines, orchestration, total: sum(lines, ({ dollars }) => dollars) };
}

const ORCHESTRATION: readonly string[] = ['Step Functions', 'Lambda', CHAIN_RUNS];

/** Everything but the vault. */
function running(
  definition: AllowedMachine,
  nodes: readonly NodeLoad[],
  { alarms, composites, metrics, keys, secrets }: Deployed,
  prices: Prices,
): CostLine[] {
  const month = (of: (node: NodeLoad) => number) => sum(nodes, (node) => runsAMonth(node) * of(node));
  const statesOf = (node: NodeLoad) => statesOfBackup(definition, shapeOf(node));
  const transitions = month((node) => statesOf(node).length);
  const calls = month((node) => statesOf(node).filter(({ Type }) => Type === 'Task').length);
  const seconds = calls * ASSUMED.lambdaSeconds * LAMBDA_GIBIBYTES;
  const runs = month(() => 1);
  const ofRuns = [
    line(
      'Step Functions',
      `${count(transitions)} transitions of ${count(runs)} runs`,
      (transitions / 1000) * prices.stepFunctionsPer1000Transitions,
    ),
    line(
      'Lambda',
      `${count(calls)} calls of ${ASSUMED.lambdaSeconds} s`,
      (calls / 1e6) * prices.lambdaPerMillionCalls + seconds * prices.lambdaPerGibibyteSecond,
    ),
  ];
  return [
    ...(nodes.length === 0 ? [] : ofRuns),
    line(
      'KMS',
      `${keys} keys; a signature and a data key a run`,
      keys * prices.kmsPerKeyMonth + (runs / 1e4) * (prices.kmsPer10000Signatures + prices.kmsPer10000Calls),
    ),
    // The client's secret is read once. The node's own one is described, written and promoted.
    line(
      'Secrets Manager',
      `${secrets} secrets of the stacks; 4 calls a run of a node that has them`,
      secrets * prices.secretPerMonth +
        (month((node) => (node.hasSecrets ? 4 : 0)) / 1e4) * prices.secretsPer10000Calls,
    ),
    line(
      'CloudWatch',
      `${alarms} alarms and ${composites} over them, ${metrics} metrics, a dashboard, logs of ${count(calls)} calls`,
      alarms * prices.alarmPerMonth +
        composites * prices.compositeAlarmPerMonth +
        metrics * prices.metricPerMonth +
        prices.dashboardPerMonth +
        ((calls * ASSUMED.logBytes) / GIGABYTE) * prices.logsPerGigabyte,
    ),
    ...snapshots(nodes, prices),
    ...drills(nodes, prices),
  ];
}

/** A drill restores each database once. The other parts of a drill cost a few cents. */
function drills(nodes: readonly NodeLoad[], prices: Prices): CostLine[] {
  const drilled = nodes.flatMap(({ drillDays, snapshotGibibytes: sizes }) =>
    drillDays === undefined ? [] : [{ times: MONTH_SECONDS / 86_400 / drillDays, sizes }],
  );
  const databases = sum(drilled, ({ times, sizes }) => times * sizes.length);
  if (databases === 0) return [];
  const gibibytes = sum(drilled, ({ times, sizes }) => times * sum(sizes, (size) => size));
  const hours = ASSUMED.drillHours;
  const storage = (gibibytes * prices.rdsStoragePerGibibyteMonth * hours * 3600) / MONTH_SECONDS;
  const how = `${count(databases)} databases restored for ${hours} hours, as db.r6g.large`;
  return [line('Drills', how, databases * hours * prices.rdsInstancePerHour + storage)];
}

/** The first snapshot of a database is complete. Each further one adds only what has changed. */
function snapshots(nodes: readonly NodeLoad[], prices: Prices): CostLine[] {
  const kept = (sizesOf: (node: NodeLoad) => readonly number[]) =>
    sum(
      nodes,
      (node) => sum(sizesOf(node), (size) => size) * (1 + ASSUMED.changedShare * Math.max(0, node.setsKept - 1)),
    );
  const gibibytes = kept((node) => node.snapshotGibibytes);
  if (gibibytes === 0) return [];
  const ofAurora = kept(({ auroraGibibytes = [] }) => auroraGibibytes);
  const how = `${count(gibibytes)} GiB: each database once, plus ${ASSUMED.changedShare * 100} % of it for each further set kept`;
  const dollars =
    (gibibytes - ofAurora) * prices.rdsSnapshotPerGibibyteMonth + ofAurora * prices.auroraBackupPerGibibyteMonth;
  return [line('RDS snapshots', how, dollars)];
}

function storing({ nodes, secondRegion }: Load, prices: Prices): CostLine[] {
  const requests = nodes.map((node) => ({ runs: runsAMonth(node), ...vaultRequests(shapeOf(node), node.edges) }));
  const [reads, writes] = [
    sum(requests, (each) => each.runs * each.reads),
    sum(requests, (each) => each.runs * each.writes),
  ];
  const kept = sum(nodes, ({ storedBytes, setsKept }) => storedBytes * setsKept) / GIGABYTE;
  const added = sum(nodes, (node) => runsAMonth(node) * node.storedBytes) / GIGABYTE;
  const stored = kept * prices.s3PerGigabyteMonth;
  const written = (writes / 1000) * prices.s3Per1000Writes;
  const copied = secondRegion ? added * prices.transferPerGigabyteToAnotherRegion : 0;
  return [
    line('S3 storage', `${kept.toFixed(1)} GB in the sets that are kept`, stored),
    line(
      'S3 requests',
      `${count(writes)} writes and lists, ${count(reads)} reads`,
      written + (reads / 1000) * prices.s3Per1000Reads,
    ),
    ...(secondRegion
      ? [
          line(
            'Second vault',
            `${kept.toFixed(1)} GB again, with its requests, and ${added.toFixed(1)} GB sent to it`,
            stored + written + copied,
          ),
        ]
      : []),
  ];
}

/** Assumes that a run looks at each capture as often as at a snapshot. For identities that is too often. */
function shapeOf({ waves, snapshotGibibytes: databases }: NodeLoad): BackupShape {
  return { waves, polls: databases.length === 0 ? 1 : looksAt(ASSUMED.snapshotSeconds) };
}

/** How often a run looks at a capture that takes so long. */
export function looksAt(seconds: number): number {
  let looks = 1;
  for (let elapsed = 0; elapsed < seconds; looks++) elapsed += pauseSeconds(elapsed);
  return looks;
}

const line = (what: string, how: string, dollars: number): CostLine => ({ what, how, dollars });
