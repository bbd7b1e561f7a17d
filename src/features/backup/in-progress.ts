import { type Execution, type Executions, isExecutionArn } from '#core/aws/executions.ts';
import type { Lease } from '#core/sets/manifest.ts';
import type { Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { getAttemptPrefix } from '#vault/layout/layout.ts';
import type { NodeBackupStatus } from './node-status.ts';

/** The current step of a node's run. */
export interface RunProgress {
  /** The slot of the run. */
  readonly run: string;
  readonly since: string;
  readonly step: string;
}

/** Running executions, with node and slot from their input. */
export type RunningExecutions = readonly {
  readonly execution: Execution;
  readonly node: string;
  readonly slot: string;
}[];

/** Limits the requests to AWS: each running execution needs one. */
const MAX_EXECUTIONS = 100;

/** Few, because the whole account shares the rate limit of Step Functions. */
const DESCRIBE_CONCURRENCY = 4;

/** The error name of an execution that was stopped from outside. */
export const EXECUTION_GONE = 'ExecutionGone';

export const listRunningExecutions = async (clients: readonly Executions[]): Promise<RunningExecutions> =>
  (await Promise.all(clients.map(fetchRunningExecutionDetails))).flat();

async function fetchRunningExecutionDetails(executions: Executions): Promise<RunningExecutions> {
  const live: { execution: Execution; node: string; slot: string }[] = [];
  const ids = (await executions.listRunning()).slice(0, MAX_EXECUTIONS);

  for (const execution of await mapConcurrent(ids, (id) => executions.describe(id), DESCRIBE_CONCURRENCY)) {
    const { node, slot } = (execution?.input as { run?: { node?: string; slot?: string } } | undefined)?.run ?? {};
    if (execution === undefined || node === undefined || slot === undefined) continue;
    live.push({ execution, node, slot });
  }
  return live;
}

/**
 * Marks a run as failed if its execution was stopped from outside, which leaves its lease valid. Queries each execution
 * that is not in `live`, because that list may miss one that has just started.
 */
export async function markAbortedExecutionsFailed(
  status: NodeBackupStatus,
  live: RunningExecutions,
  executions: Executions,
): Promise<NodeBackupStatus> {
  const ended = new Set<string>();
  for (const { holder } of status.running) {
    if (!isExecutionArn(holder) || live.some(({ execution: { id } }) => id === holder)) continue;
    if ((await executions.describe(holder))?.status !== 'running') ended.add(holder);
  }
  const hasEndedExecution = ({ holder }: Lease) => ended.has(holder);
  const gone = status.running.find(hasEndedExecution);
  if (gone === undefined) return status;
  const message = `its execution was stopped; the next run can take over at ${gone.expiresAt}`;
  const failed: Lease = { ...gone, state: 'failed', error: { name: EXECUTION_GONE, message } };
  return { ...status, running: status.running.filter((lease) => !hasEndedExecution(lease)), failed };
}

/**
 * Reads the step of a node's current run: from Step Functions if it has one, otherwise from the newest valid lease and
 * its receipts. Undefined if nothing is running.
 */
export async function readRunProgress(
  vault: Vault,
  { node, running }: NodeBackupStatus,
  live: RunningExecutions,
  executions: Executions | undefined,
): Promise<RunProgress | undefined> {
  const current = live.find((each) => each.node === node);
  if (current !== undefined && executions !== undefined) {
    const [newest] = await executions.listEnteredStates(current.execution.id, 0, 1);
    const where = newest?.component === undefined ? '' : `${newest.component}: `;
    return {
      run: current.slot,
      since: current.execution.startedAt.toISOString(),
      step: `${where}${newest?.state ?? 'starting'}`,
    };
  }
  const [lease] = running;
  return lease === undefined ? undefined : { run: lease.slot, ...(await readStepFromReceipts(vault, lease)) };
}

/** The current step from the receipts: each capture writes one at its start and one at its end. */
async function readStepFromReceipts(vault: Vault, { node, slot, fence, at }: Lease): Promise<Omit<RunProgress, 'run'>> {
  const started = new Map<string, Date>();
  const ended = new Set<string>();
  for await (const { key, modifiedAt } of vault.list(`${getAttemptPrefix(node, slot, fence)}receipts/`)) {
    const [, component = '', phase] = /([^/]+)\.(start|end)\.json$/.exec(key) ?? [];
    if (phase === 'start') started.set(component, modifiedAt);
    if (phase === 'end') ended.add(component);
  }
  const first = Math.min(...[...started.values()].map((time) => time.getTime()));
  const now = [...started.keys()].filter((component) => !ended.has(component));
  const step =
    now.length > 0 ? `capturing ${now.join(', ')}` : started.size > 0 ? 'between captures, or sealing' : 'claimed';
  return { since: started.size > 0 ? new Date(first).toISOString() : at, step };
}
