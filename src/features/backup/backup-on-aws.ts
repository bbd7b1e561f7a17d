import { setTimeout as sleep } from 'node:timers/promises';
import * as z from 'zod';
import type { CliContext } from '../../cli/command.ts';
import { errorPage } from '../../cli/error-pages.ts';
import { Interrupted } from '../../cli/exit-codes.ts';
import type { SetNode } from '../../config/nodes.ts';
import { getComponents } from '../../config/order.ts';
import {
  buildExecutionName,
  type Execution,
  ExecutionAborted,
  type Executions,
  FailedOnAws,
} from '../../core/executions.ts';
import { ComponentName } from '../../core/names.ts';
import { assertBackupAllowed } from '../../core/restore/backup-guard.ts';
import type { Run } from '../../core/sets/run.ts';
import { readManifest } from '../../vault/manifests.ts';
import { readBackupGuard } from '../../vault/sets/backup-guard.ts';
import type { LoadedConfig } from '../shared/config.ts';
import { openVault } from '../shared/vaults.ts';
import { askedOr } from './in-progress.ts';
import { type BackupRequest, type BackupResult, slotRunning } from './run-backup.ts';
import { findOutdatedDeployment, listDeployedAddresses } from './source-addresses.ts';

/** Short at first, to show a refusal at once. Later longer, because of the service's limits. */
const FOLLOW_MS = { first: 200, most: 3_000 };
/** Most states that are shown for one poll. */
const NEWS = 200;
/** The input of a deployed node's schedule. */
const POLL_SECONDS = 30;

/** The part of an execution's result that is shown. */
const Ended = z.object({
  claimSlot: z.object({ outcome: z.enum(['taken', 'sealed', 'running']), fence: z.int(), set: z.string() }),
  sealManifest: z.object({ set: z.string() }).optional(),
});

/**
 * Starts a run on AWS, waits for its end, and reports it like a local one. After an interruption the run continues on AWS.
 * Rejects with the run's error, by its name, or with `DeploymentOutdated` if the set is not of the config's sources.
 */
export async function backupOnAws(
  shell: CliContext,
  loaded: LoadedConfig,
  node: SetNode,
  request: BackupRequest,
  executions: Executions,
): Promise<BackupResult & { readonly execution: string }> {
  const vault = await openVault(loaded.config.vault, loaded.path);
  // The run checks this too, unless an earlier release deployed the stack.
  const addresses = listDeployedAddresses(loaded.config, node);
  const guard = await readOrWarn(shell, 'the log of restores', () => readBackupGuard(vault, node.name));
  if (guard !== undefined) assertBackupAllowed(node.name, guard, (component) => addresses.get(component));
  const { execution, output } = await runExecution(shell, runOf(loaded, node, request), executions);
  const { claimSlot, sealManifest } = Ended.parse(output);
  if (claimSlot.outcome === 'running') throw slotRunning(request.slot, claimSlot.fence);
  const set = sealManifest?.set ?? claimSlot.set;
  const manifest = await readManifest(vault, node.name, Number(set.split('/')[1]));
  if (manifest === undefined) throw new Error(`the set ${set} was sealed, but its manifest is missing`);
  const compare = () => findOutdatedDeployment(vault, loaded.config, node, manifest.value);
  const outdated = sealManifest && (await readOrWarn(shell, `the sources of ${set}`, compare));
  if (outdated !== undefined) throw outdated;
  return { outcome: sealManifest === undefined ? 'already-sealed' : 'sealed', set, manifest, vault, execution };
}

/** Whoever starts a run may have the right to read manifests only. */
async function readOrWarn<T>({ warn }: CliContext, what: string, read: () => Promise<T>): Promise<T | undefined> {
  const { answer, unasked } = await askedOr<T | undefined>(read, undefined);
  if (unasked !== undefined) warn(`could not check ${what}: ${unasked}`);
  return answer;
}

/** Starts an execution for a run, and shows its states until it ends. Rejects with the run's error, by its name. */
export async function runExecution(
  shell: CliContext,
  run: { readonly node: string; readonly slot: string },
  executions: Executions,
): Promise<{ readonly execution: string; readonly output: unknown }> {
  const execution = await executions.start(buildExecutionName(run.node, run.slot, shell.clock.now()), { run });
  return { execution, output: await outputOnAws(shell, execution, executions) };
}

/** What to tell a person about an execution that has no result here. */
export interface Unended {
  /** What an execution that was stopped has not done. */
  readonly missing: string;
  readonly afterStop: string;
  /** `id`: of an execution that goes on, although the command was interrupted. */
  readonly afterInterrupt: (id: string) => string;
}

const BACKUP: Unended = {
  missing: 'the set was sealed',
  afterStop: 'Run the backup again. After at most 15 minutes, when the lease has expired, it takes the slot over.',
  afterInterrupt: (id) =>
    `The run continues on AWS: \`ledgerhold status\` shows it. To stop it: aws stepfunctions stop-execution --execution-arn ${id}`,
};

/** Shows the states of a started execution until it ends. Rejects with its error, by its name. */
export async function outputOnAws(
  shell: CliContext,
  execution: string,
  executions: Executions,
  unended = BACKUP,
): Promise<unknown> {
  shell.note(`started ${execution}`);
  return outputOf(await follow(shell, execution, executions, unended), unended);
}

function runOf({ config }: LoadedConfig, node: SetNode, { slot, reason }: BackupRequest): Run {
  const components = getComponents(node, []).map(({ component, role }) => ({
    component: ComponentName.parse(component),
    role,
  }));
  const { name, protocol, maxSpread } = node;
  return {
    network: config.network,
    node: name,
    protocol,
    components,
    slot,
    reason,
    pollSeconds: POLL_SECONDS,
    maxSpreadSeconds: maxSpread,
  };
}

async function follow(
  { signal, note }: CliContext,
  id: string,
  executions: Executions,
  { afterInterrupt }: Unended,
): Promise<Execution> {
  const told = new Set<string>();
  let last = 0;
  try {
    for (let pause = FOLLOW_MS.first; ; pause = Math.min(pause * 2, FOLLOW_MS.most)) {
      // Read before the history, so that the history of an ended execution is complete.
      const execution = await executions.describe(id);
      for (const { event, state, component } of await executions.listEnteredStates(id, last, NEWS)) {
        last = event;
        const line = component === undefined ? state : `${component}: ${state}`;
        if (!told.has(line)) note(line);
        told.add(line);
      }
      if (execution !== undefined && execution.status !== 'running') return execution;
      await sleep(pause, undefined, { signal });
    }
  } catch (error) {
    if (signal.reason instanceof Interrupted) {
      signal.reason.remedy = afterInterrupt(id);
    }
    throw error;
  }
}

async function outputOf({ id, status, output, error }: Execution, { missing, afterStop }: Unended): Promise<unknown> {
  if (status === 'succeeded') return output;
  if (error === undefined) {
    throw new ExecutionAborted(`${id} was ${status} before ${missing}`, afterStop);
  }
  const { kind, remedy } = await errorPage(error.name);
  const elsewhere = `See the execution's history: aws stepfunctions get-execution-history --execution-arn ${id}`;
  throw new FailedOnAws(error.name, kind, messageOf(error.cause), remedy ?? elsewhere);
}

/** The cause of a Lambda is JSON with a message. The cause of Step Functions is the message itself. */
function messageOf(cause: string): string {
  try {
    return z.object({ errorMessage: z.string() }).parse(JSON.parse(cause)).errorMessage;
  } catch {
    return cause;
  }
}
