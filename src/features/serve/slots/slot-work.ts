import type { ServeAlarm } from '#core/alarms/alarms.ts';
import type { HealthFinding } from '#core/checks/findings.ts';
import type { IdentitiesState } from '#core/sets/absent-identities.ts';
import type { ExtraCause } from '#core/sets/extra-backup.ts';
import { ORDER_WORDS } from '#core/sets/order-words.ts';
import { VaultUnavailable } from '#core/vault.ts';
import { formatAlarmReason, getAlarmForRunError, RUN_ALARMS } from '#vault/checks/node-checks.ts';
import type { NodeFailureHandler } from '#vault/copies/copy-vault.ts';
import { BackupDamaged, type RetentionOutcome } from '../../prune/outcome.ts';
import type { AlarmBoard } from '../alarms/alarm-board.ts';
import type { OutageWatch } from '../alarms/outages.ts';
import type { FailureRecorder } from '../failures.ts';

/** The result of a run that did not fail. */
export type RunResult =
  | {
      readonly outcome: 'sealed';
      readonly set: string;
      readonly verdict: 'proven' | 'unknown';
      /** The chain export reached its limit of files per run, so the next run may start at once. */
      readonly unfinished?: boolean;
      /** Whether the set has the node's identities. Absent if the ledger has no identities to back up. */
      readonly identities?: IdentitiesState;
    }
  /** Another run has sealed the slot. */
  | { readonly outcome: 'already' }
  /** Another run works on the slot. */
  | { readonly outcome: 'running' }
  /** The node is in maintenance. Its end starts the backup. */
  | { readonly outcome: 'postponed' };

/** The steps of a slot's work. Each can be repeated, and then does only the remaining work. */
export interface SlotSteps {
  isSealed(node: string, slot: string): Promise<boolean>;
  isInMaintenance?(node: string): Promise<boolean>;
  /** Rejects with the error that ended the run, after all of its steps have stopped. */
  backup(node: string, slot: string, signal: AbortSignal, extra?: ExtraCause): Promise<RunResult>;
  retain(node: string, signal: AbortSignal): Promise<RetentionOutcome>;
  /** Copies missing objects to the second vault. Resolves to lines for the log. Absent without a second vault. */
  copy?(signal: AbortSignal, nodes: readonly string[], onNodeFailure?: NodeFailureHandler): Promise<readonly string[]>;
}

export interface SlotPorts {
  readonly steps: SlotSteps;
  readonly alarms: AlarmBoard;
  readonly outages?: OutageWatch;
  readonly onAttemptEnded?: (node: string) => void;
  readonly log: (line: string) => void;
  /** Collects failures outside the slots' results, for `serve --once`. */
  readonly recordFailure?: FailureRecorder;
}

export type SlotResult =
  | { readonly state: 'done'; readonly run: RunResult }
  | { readonly state: 'running' }
  /** `run` is present if the set was sealed, and only retention or the copy failed. */
  | { readonly state: 'failed'; readonly errors: readonly unknown[]; readonly run?: RunResult };

/** The result of a node's due slot. */
export interface ServedSlot {
  readonly node: string;
  readonly slot: string;
  readonly end: SlotResult;
}

/** Undefined unless the slot has its backup. */
export const getSlotRun = (end: SlotResult): RunResult | undefined =>
  end.state === 'running' || isPostponed(end) ? undefined : end.run;

export const isPostponed = (end: SlotResult): boolean => end.state === 'done' && end.run.outcome === 'postponed';

/** Whether the run failed with this finding's alarm. Their texts may differ, because a running node moves on. */
export const hasRaised = ({ node, end }: ServedSlot, { subject, alarm }: HealthFinding): boolean =>
  node === subject &&
  end.state === 'failed' &&
  end.run === undefined &&
  end.errors.some((error) => error instanceof Error && getAlarmForRunError(error.name) === alarm);

/** `, in order`. Empty for a chain, which has no order: only its runs have `unfinished`. */
export const describeOrder = ({ verdict, unfinished }: Extract<RunResult, { outcome: 'sealed' }>): string =>
  unfinished === undefined ? `, ${ORDER_WORDS[verdict]}` : '';

export const isSealedWithMoreToExport = (slotResult: SlotResult): boolean =>
  slotResult.state === 'done' && slotResult.run.outcome === 'sealed' && slotResult.run.unfinished === true;

/** Does a slot's remaining work: the run, then retention. Rejects only when `signal` aborts. */
export async function runSlotWork(
  node: string,
  slot: string,
  ports: SlotPorts,
  signal: AbortSignal,
  extra?: ExtraCause,
): Promise<SlotResult> {
  const job = { node, slot, ports, signal };
  const run = await runOrAlarm(job, () => backUpSlotUnlessSealed(job, extra));
  ports.onAttemptEnded?.(node);
  if ('error' in run) return { state: 'failed', errors: [run.error] };
  if (run.value.outcome === 'running') {
    ports.log(`${node}: another process is taking the backup for ${slot}`);
    return { state: 'running' };
  }
  if (run.value.outcome === 'postponed') {
    ports.log(`${node}: the backup for ${slot} waits until the maintenance has ended`);
    return { state: 'done', run: run.value };
  }
  for (const alarm of ['RUN_FAILED', ...Object.values(RUN_ALARMS)] as const) ports.alarms.release(alarm, node);
  if (run.value.outcome === 'sealed') ports.log(`${node}: backup ${run.value.set} finished${describeOrder(run.value)}`);
  const errors = await runSlotRetention(job);
  return errors.length === 0 ? { state: 'done', run: run.value } : { state: 'failed', errors, run: run.value };
}

interface SlotJob {
  readonly node: string;
  readonly slot: string;
  readonly ports: SlotPorts;
  readonly signal: AbortSignal;
}

async function backUpSlotUnlessSealed(
  { node, slot, ports: { steps, log }, signal }: SlotJob,
  extra: ExtraCause | undefined,
): Promise<RunResult> {
  if (await steps.isSealed(node, slot)) return { outcome: 'already' };
  if (await steps.isInMaintenance?.(node)) return { outcome: 'postponed' };
  log(`${node}: the backup for ${slot} starts`);
  return steps.backup(node, slot, signal, extra);
}

async function runSlotRetention(job: SlotJob): Promise<unknown[]> {
  const { node, ports, signal } = job;
  const end = await runOrAlarm(job, () => ports.steps.retain(node, signal), 'RETENTION_FAILED');
  if ('error' in end) return [end.error];
  ports.alarms.release('RETENTION_FAILED', node);
  for (const line of end.value.done) ports.log(`${node}: ${line}`);
  // Retention has recorded the damage, so the checks raise the alarm.
  if (end.value.damaged.length > 0)
    ports.recordFailure?.({ step: 'retention', subject: node, error: new BackupDamaged(end.value.damaged) });
  return [];
}

/** A node whose backups are to be copied. A failure's alarm names `slot`. */
export type CopyRequest = Pick<ServedSlot, 'node' | 'slot'>;

/** Makes one copy for all these slots, and resolves to its errors by node. Rejects only when `signal` aborts. */
export async function updateSecondVault(
  slots: readonly CopyRequest[],
  ports: SlotPorts,
  signal: AbortSignal,
): Promise<ReadonlyMap<string, unknown>> {
  const errors = new Map<string, unknown>();
  if (slots.length === 0 || ports.steps.copy === undefined) return errors;

  const slotByNode = new Map(slots.map(({ node, slot }) => [node, slot]));
  const copying = ports.steps.copy(signal, [...slotByNode.keys()], (node, error) => void errors.set(node, error));
  for (const [node, slot] of slotByNode) {
    const awaitCopy = async () => {
      await copying;
      if (errors.has(node)) throw errors.get(node);
    };
    const end = await runOrAlarm({ node, slot, ports, signal }, awaitCopy, 'SECOND_VAULT_BEHIND');
    if ('error' in end) errors.set(node, end.error);
    else ports.alarms.release('SECOND_VAULT_BEHIND', node);
  }

  if (errors.size < slotByNode.size) for (const line of await copying) ports.log(`second vault: ${line}`);
  return errors;
}

/** Runs `work`. If it fails, raises an alarm and returns the error. Rejects if `signal` has aborted. */
async function runOrAlarm<T>(
  { node, slot, ports: { alarms, outages, log }, signal }: SlotJob,
  work: () => Promise<T>,
  /** Default: the alarm for a backup that fails with that error. */
  fixedAlarm?: ServeAlarm,
): Promise<{ readonly value: T } | { readonly error: unknown }> {
  try {
    const value = await work();
    outages?.noteSuccess(fixedAlarm ?? getAlarmForRunError(VaultUnavailable.name), node);
    return { value };
  } catch (error) {
    signal.throwIfAborted();
    const { name, message } = error instanceof Error ? error : new Error(String(error));
    const alarm = fixedAlarm ?? getAlarmForRunError(name);
    if (outages?.excuses(alarm, node, error)) log(`${node}: the work for ${slot} is tried again: ${message}`);
    else await alarms.raise(alarm, node, formatAlarmReason(slot, name), { what: message, slot, error }, signal);
    return { error };
  }
}
