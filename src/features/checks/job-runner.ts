import type { CheckInfo, CheckResult } from '#core/checks/results.ts';
import { createCache } from '#io/async/cache.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { mapNodes, NODE_CONCURRENCY } from '#vault/access/concurrency.ts';
import { commitmentsCheck } from '#vault/checks/commitments.ts';
import { type CheckJob, runCheckJob } from '#vault/checks/run.ts';
import { schemaCheck } from '#vault/checks/schema.ts';
import type { BaseContext } from '../shared/context.ts';
import { positionsCheck } from './databases/positions.ts';
import { REUSE } from './nodes/live-nodes.ts';

export interface JobRunnerOptions {
  /** The time limit of each check of a running node. */
  readonly timeoutSeconds: number;
  /** Starts all checks at once, and gives them this long. */
  readonly deadlineSeconds?: number;
  /** Runs one check after another, each for its nodes side by side, and calls this before each check. */
  readonly onCheck?: (check: CheckInfo) => void;
}

type RunJob = (job: CheckJob) => Promise<unknown>;

export const VAULT_TIMEOUT_SECONDS = 120;

/** Each may open a connection to a database server, or call an API, that all nodes share. */
const LIVE_CONCURRENCY = 16;

/** Fewer, because a probe opens several connections, and may start programs. */
const PROBE_CONCURRENCY = 4;

/**
 * Creates a function that runs checks within their time limits, and resolves in their order. It reuses the answers of
 * running nodes and of AWS.
 */
export function createJobRunner(
  { clock, signal }: Pick<BaseContext, 'clock' | 'signal'>,
  { timeoutSeconds, deadlineSeconds, onCheck }: JobRunnerOptions,
): (jobs: readonly CheckJob[]) => Promise<CheckResult[]> {
  const cache = createCache(clock);
  const maxAgeMs = ({ findings }: CheckResult) =>
    findings.some(({ level }) => level === 'fail') ? REUSE.failureMs : REUSE.maxAgeMs;

  const runJob = (job: CheckJob): Promise<CheckResult> => {
    const { id, needs } = job.check;
    // The positions are read in turns, each with this limit.
    const isOfNode = needs === 'node' && id !== positionsCheck.id;
    const limit = deadlineSeconds ?? (isOfNode ? timeoutSeconds : Math.max(timeoutSeconds, VAULT_TIMEOUT_SECONDS));
    const run = () => runCheckJob(job, { clock, signal, timeoutSeconds: limit });

    if (needs !== 'node' && needs !== 'aws') return run();
    return cache.read(`${id} ${job.subject}`, { ...REUSE, maxAgeMs }, run);
  };

  return async (jobs) => {
    if (deadlineSeconds !== undefined) return Promise.all(jobs.map(runJob));

    const results = new Map<CheckJob, CheckResult>();
    const run: RunJob = async (job) => results.set(job, await runJob(job));
    await (onCheck === undefined ? runSideBySide(jobs, run) : runByCheck(jobs, run, onCheck));

    return jobs.flatMap((job) => results.get(job) ?? []);
  };
}

/** These checks of the vault also query the node's databases, if they can. */
const MIXED_CHECKS: readonly CheckInfo[] = [commitmentsCheck, schemaCheck];

/** What a check mostly waits for. Each kind has its own slots, so that it does not hold up the others. */
function classifyCheck(check: CheckInfo): 'aws' | 'live' | 'mixed' | 'stored' {
  if (check.needs === 'aws') return 'aws';
  if (check.needs === 'node' || check.needs === 'probe') return 'live';
  return MIXED_CHECKS.includes(check) ? 'mixed' : 'stored';
}

async function runSideBySide(jobs: readonly CheckJob[], run: RunJob): Promise<void> {
  const { aws = [], live = [], mixed = [], stored = [] } = Object.groupBy(jobs, ({ check }) => classifyCheck(check));
  const runLive = (some: readonly CheckJob[]) => mapConcurrent(some, run, LIVE_CONCURRENCY);

  const checkNodes = async () => {
    // These come first, so that their short time limits do not pass in the queue of the vault's requests.
    const mixedByCheck = MIXED_CHECKS.flatMap((check) => mixed.filter((job) => job.check === check));
    await Promise.all([runLive(live), runLive(mixedByCheck)]);

    // The checks of one node mostly wait for the same reads, so together they take one slot.
    await mapNodes(Map.groupBy(stored, ({ subject }) => subject).values(), (ofNode) => mapConcurrent(ofNode, run));
  };

  await Promise.all([runLive(aws), checkNodes()]);
}

/** A later check sees what an earlier one has recorded, such as the test of a key. */
async function runByCheck(jobs: readonly CheckJob[], run: RunJob, onCheck: (check: CheckInfo) => void): Promise<void> {
  for (const [check, ofCheck] of Map.groupBy(jobs, (job) => job.check)) {
    onCheck(check);
    await mapConcurrent(ofCheck, run, classifyCheck(check) === 'stored' ? NODE_CONCURRENCY : PROBE_CONCURRENCY);
  }
}
