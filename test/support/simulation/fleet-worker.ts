import { parentPort } from 'node:worker_threads';
import { parseConfigForCdkDeploy } from '#config/for-deployment.ts';
import { type Config } from '#config/schema.ts';
import { awsAlarms, getCloudWatchAlarmRule, RPO_FACTOR } from '#core/alarms/alarms.ts';
import { type Gauges, type Journal } from '#core/ports.ts';
import { type RetentionPolicy } from '#core/sets/retention-policy.ts';
import { getQuotaWithRoom } from '#core/snapshots/quota.ts';
import { findLastCronStart } from '#core/time/cron.ts';
import { type Vault } from '#core/vault.ts';
import { computeRdsSnapshotBudgets } from '#features/backup/snapshot-budget.ts';
import { readManifestsNewestFirst } from '#vault/sets/newest.ts';
import { createSeededRandom } from '../seeded-random.ts';
import { createFleetRds } from './fleet-rds.ts';
import { deployFleet } from './fleet-stack.ts';
import { FleetTime } from './fleet-time.ts';
import { replaceFunction } from './replace-function.ts';
import { installShortcuts } from './shortcuts.ts';

/** Nodes with an app and a participant in RDS, and a backup every 4 hours. */
export interface Fleet {
  readonly seed: number;
  readonly nodes: number;
  /** How many of them have their participants on one server. */
  readonly sharing: number;
  readonly days: number;
  readonly snapshotMinutes: number;
  readonly testEveryDays: number;
  readonly retention?: RetentionPolicy;
  /** The first node's participant cannot be backed up for this long, so its runs fail after the app's snapshot. */
  readonly failingHours?: number;
}

const MINUTE = 60;
const HOUR = 3600;
const DAY = 86_400;
const INTERVAL = 4 * HOUR;

const listComponents = ({ nodes, sharing }: Fleet) =>
  Array.from({ length: nodes }, (_, n) => ({
    wallet: { role: 'app', rds: `wallet-${n}` },
    participant: { rds: n < sharing ? 'shared' : `participant-${n}` },
  }));

function buildConfig(fleet: Fleet, snapshotQuota?: number): Config {
  const drills = { every: `${fleet.testEveryDays} days` };
  const aws = { account: '111111111111', region: 'eu-central-1', drills, snapshotQuota };
  const nodes = listComponents(fleet).map((components, n) => ({
    name: `node-${n}`,
    protocol: 'canton',
    every: '4 hours',
    components,
  }));
  return parseConfigForCdkDeploy(
    'ledgerhold.yaml',
    JSON.stringify({ network: 'fleet', aws, retention: fleet.retention, nodes }),
  );
}

const ALARM_RULES = awsAlarms.map((alarm) => ({ alarm, ...getCloudWatchAlarmRule(alarm) }));

/** Stricter than CloudWatch: one value beyond a threshold counts as an alarm. */
const createAlarmingGauges = (alarms: Set<string>): Gauges => ({
  set: (name, value, dimensions) => {
    for (const { alarm, metric, threshold, breaches } of ALARM_RULES) {
      if (!('name' in metric) || metric.name !== name || threshold === 'drills') continue;

      const limit = threshold === 'rpo' ? INTERVAL * RPO_FACTOR : threshold;
      if (breaches === 'above' ? value > limit : value < limit)
        alarms.add(`${alarm} ${Object(dimensions).node ?? 'fleet'}`);
    }
  },
});

/** The number of a node's backups, and the longest time between two of them. */
async function measureBackups(vault: Vault, node: string) {
  const times = await Array.fromAsync(readManifestsNewestFirst(vault, node), ({ value }) => Date.parse(value.sealedAt));
  const gapsMs = times.map((at, n) => at - (times[n + 1] ?? at));
  return { count: times.length, longestGapHours: Math.max(...gapsMs) / 1000 / HOUR };
}

async function playFleet(fleet: Fleet) {
  const random = createSeededRandom(fleet.seed);
  // For the jitter of retries.
  Math.random = random.next;
  const time = new FleetTime();

  // A small fleet would fit the default quota, so it gets as little room as a large one.
  const [budget] = computeRdsSnapshotBudgets(buildConfig(fleet));
  const planned = budget?.most ?? 0;
  const quota = budget?.request?.quota ?? getQuotaWithRoom(planned);
  const servers = listComponents(fleet).flatMap(({ wallet, participant }) => [wallet.rds, participant.rds]);
  const rds = createFleetRds(time, random, servers, fleet.snapshotMinutes * MINUTE);
  rds.state.quota = quota;

  if (fleet.failingHours !== undefined) {
    Object.assign(rds.state.instances.get('participant-0')?.shape ?? {}, { KmsKeyId: 'disabled' });
    rds.state.disabledKeys.add('disabled');
    void time.sleep(fleet.failingHours * HOUR).then(() => rds.state.disabledKeys.clear());
  }

  const alarms = new Set<string>();
  const failures = new Set<string>();
  const tests: string[] = [];
  const journal: Journal = {
    note: () => {},
    failure: (what, _, error) => void failures.add(`${what}: ${String(error)}`),
  };
  const onStep = (step: string, output: unknown) => {
    const { outcome, text } = Object(output);
    if (step === 'drillCheck') tests.push(outcome === 'passed' ? outcome : text);
  };
  const stack = await deployFleet(buildConfig(fleet, quota), { clock: time, rds, journal, onStep });

  for (const [n, { run }] of stack.scheduled.entries()) {
    time.repeat(0, INTERVAL, async () => {
      const slot = time.now().toISOString();
      // EventBridge starts the nodes in any order, within their minute.
      await time.sleep(random.below(MINUTE));
      await stack.backUp({ run: { ...run, slot, reason: 'schedule' } });
    });
    time.repeat((HOUR + (n * DAY) / fleet.nodes) % DAY, DAY, () =>
      stack.testRestore({ asked: { node: run.node, by: 'schedule' } }),
    );
  }
  time.repeat(MINUTE + random.below(HOUR), HOUR, () => stack.retain({}));
  time.repeat(MINUTE + random.below(HOUR), HOUR, stack.readBack);
  // These two run less often than on AWS, at periods that drift through the minutes of a round.
  time.repeat(5 * MINUTE, 115 * MINUTE, () => stack.watch(createAlarmingGauges(alarms)));
  time.repeat(4 * MINUTE, 68 * MINUTE, stack.startMissing);

  await time.pass(fleet.days * DAY - 1);

  const backups = await Promise.all(stack.scheduled.map(({ run }) => measureBackups(stack.vault, run.node)));
  return {
    ...rds.counts,
    planned,
    quota,
    tests,
    backups: backups.map(({ count }) => count),
    longestGapHours: Math.max(...backups.map((each) => each.longestGapHours)),
    alarms: [...alarms],
    failures: [...failures],
  };
}

export type FleetOutcome = Awaited<ReturnType<typeof playFleet>>;

await installShortcuts();
// Stack traces and the calendar would take a fifth of the time. Every fleet is in UTC.
Error.stackTraceLimit = 0;
replaceFunction(
  findLastCronStart,
  () => (everySeconds, _, now) => new Date(now.getTime() - (now.getTime() % (everySeconds * 1000))),
);

parentPort?.on('message', (fleet: Fleet) => void playFleet(fleet).then((outcome) => parentPort?.postMessage(outcome)));
