import { LedgerholdError } from '../../core/errors.ts';
import { type Execution, type Executions, isExecution } from '../../core/executions.ts';
import type { Lease } from '../../core/sets/manifest.ts';
import type { Vault } from '../../core/vault.ts';
import { getRunPrefix } from '../../vault/layout.ts';
import type { Standing } from './standing.ts';

/** The current step of a node's run. */
export interface InProgress {
  /** Its slot. */
  readonly run: string;
  readonly since: string;
  readonly step: string;
}

/** Running executions, with node and slot from their input. */
export type Live = readonly { readonly execution: Execution; readonly node: string; readonly slot: string }[];

/** Limits the calls: there is one for each execution. */
const MOST = 100;

/** The error name of an execution that was stopped from outside. */
export const EXECUTION_GONE = 'ExecutionGone';

export const liveExecutions = async (all: readonly Executions[]): Promise<Live> =>
  (await Promise.all(all.map(liveOf))).flat();

async function liveOf(executions: Executions): Promise<Live> {
  const live: { execution: Execution; node: string; slot: string }[] = [];
  for (const id of (await executions.listRunning()).slice(0, MOST)) {
    const execution = await executions.describe(id);
    const { node, slot } = (execution?.input as { run?: { node?: string; slot?: string } } | undefined)?.run ?? {};
    if (execution === undefined || node === undefined || slot === undefined) continue;
    live.push({ execution, node, slot });
  }
  return live;
}

/**
 * Corrects the state after an execution was stopped from outside: its lease is still valid, but the run has failed. Asks
 * for each of these, because the list of running executions may lack one that has just begun.
 */
export async function withoutGone(standing: Standing, live: Live, executions: Executions): Promise<Standing> {
  const ended = new Set<string>();
  for (const { holder } of standing.running) {
    if (!isExecution(holder) || live.some(({ execution: { id } }) => id === holder)) continue;
    if ((await executions.describe(holder))?.status !== 'running') ended.add(holder);
  }
  const isGone = ({ holder }: Lease) => ended.has(holder);
  const gone = standing.running.find(isGone);
  if (gone === undefined) return standing;
  const message = `its execution was stopped; the next run takes the slot over when the lease ends, at ${gone.expiresAt}`;
  const failed: Lease = { ...gone, state: 'failed', error: { name: EXECUTION_GONE, message } };
  return { ...standing, running: standing.running.filter((lease) => !isGone(lease)), failed };
}

/** From Step Functions if it has a run of the node, else from the newest valid lease and its receipts. */
export async function inProgressOf(
  vault: Vault,
  { node, running }: Standing,
  live: Live,
  executions: Executions | undefined,
): Promise<InProgress | undefined> {
  const own = live.find((each) => each.node === node);
  if (own !== undefined && executions !== undefined) {
    const [newest] = await executions.listEnteredStates(own.execution.id, 0, 1);
    const where = newest?.component === undefined ? '' : `${newest.component}: `;
    return {
      run: own.slot,
      since: own.execution.startedAt.toISOString(),
      step: `${where}${newest?.state ?? 'starting'}`,
    };
  }
  const [lease] = running;
  return lease === undefined ? undefined : { run: lease.slot, ...(await fromReceipts(vault, lease)) };
}

/** The current step from the receipts: each capture writes one at its start and one at its end. */
async function fromReceipts(vault: Vault, { node, slot, fence, at }: Lease): Promise<Omit<InProgress, 'run'>> {
  const begun = new Map<string, Date>();
  const ended = new Set<string>();
  for await (const { key, modifiedAt } of vault.list(`${getRunPrefix(node, slot, fence)}receipts/`)) {
    const [, component = '', half] = /([^/]+)\.(start|end)\.json$/.exec(key) ?? [];
    if (half === 'start') begun.set(component, modifiedAt);
    if (half === 'end') ended.add(component);
  }
  const first = Math.min(...[...begun.values()].map((time) => time.getTime()));
  const now = [...begun.keys()].filter((component) => !ended.has(component));
  const step =
    now.length > 0 ? `capturing ${now.join(', ')}` : begun.size > 0 ? 'between captures, or sealing' : 'claimed';
  return { since: begun.size > 0 ? new Date(first).toISOString() : at, step };
}

/** The answer of `ask`. After a `LedgerholdError`: `otherwise`, and the error's message. */
export async function askedOr<T>(ask: () => Promise<T>, otherwise: T): Promise<{ answer: T; unasked?: string }> {
  try {
    return { answer: await ask() };
  } catch (error) {
    if (error instanceof LedgerholdError) return { answer: otherwise, unasked: error.message };
    throw error;
  }
}
