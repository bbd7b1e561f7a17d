import type { ServeAlarm } from '../../core/alarms/alarms.ts';
import type { IdentitiesState } from '../../core/sets/absent-identities.ts';
import type { AlarmBoard } from './alarm-board.ts';

/** How a run ended that did not fail. */
export type RunEnd =
  | {
      readonly outcome: 'sealed';
      readonly set: string;
      readonly verdict: 'proven' | 'unknown';
      /** The run reached its limit: the next one may start at once. */
      readonly unfinished?: boolean;
      /** Absent if the ledger has none. */
      readonly identities?: IdentitiesState;
    }
  /** Another run has sealed the slot. */
  | { readonly outcome: 'already' }
  /** Another run works on the slot. */
  | { readonly outcome: 'running' };

/** The result of retention: lines for the log, and damaged sets. */
export interface RetentionEnd {
  readonly done: readonly string[];
  readonly damaged: readonly string[];
}

/** The steps of a slot's work. A repeated step does only what is left. */
export interface SlotSteps {
  isSealed(node: string, slot: string): Promise<boolean>;
  /** Rejects with the error that ended the run, after all of its steps have stopped. */
  backup(node: string, slot: string, signal: AbortSignal): Promise<RunEnd>;
  retain(node: string, signal: AbortSignal): Promise<RetentionEnd>;
  /** Copies what the second vault lacks. Resolves to lines for the log. Absent: there is no second vault. */
  copy?(signal: AbortSignal): Promise<readonly string[]>;
}

export interface SlotPorts {
  readonly steps: SlotSteps;
  readonly alarms: AlarmBoard;
  readonly log: (line: string) => void;
}

export type SlotEnd =
  | { readonly state: 'done'; readonly run: RunEnd }
  | { readonly state: 'running' }
  /** `run`: the set itself is sealed; what comes after it failed. */
  | { readonly state: 'failed'; readonly errors: readonly unknown[]; readonly run?: RunEnd };

export const isUnfinished = (end: SlotEnd): boolean =>
  end.state === 'done' && end.run.outcome === 'sealed' && end.run.unfinished === true;

/** Does the rest of a slot's work: the run, retention, the second vault. Rejects only when `signal` aborts. */
export async function workOff(node: string, slot: string, ports: SlotPorts, signal: AbortSignal): Promise<SlotEnd> {
  const at = { node, slot, ports, signal };
  const run = await attempt(at, alarmOfRun, () => runSlot(at));
  if ('error' in run) return { state: 'failed', errors: [run.error] };
  if (run.value.outcome === 'running') {
    ports.log(`${node}: another process works on slot ${slot}`);
    return { state: 'running' };
  }
  await settleRun(at, run.value);
  const errors = [...(await retainNode(at)), ...(await copyVault(at))];
  return errors.length === 0 ? { state: 'done', run: run.value } : { state: 'failed', errors, run: run.value };
}

interface At {
  readonly node: string;
  readonly slot: string;
  readonly ports: SlotPorts;
  readonly signal: AbortSignal;
}

/** Failures with an alarm of their own, because a person must do something else about them. */
const RUN_ALARMS: Readonly<Record<string, ServeAlarm>> = {
  OrderViolated: 'ORDER_VIOLATED',
  ConsensusStalled: 'CONSENSUS_STALLED',
  DiskTooFull: 'DISK_TOO_FULL',
};

export const alarmOfRun = (errorName: string): ServeAlarm => RUN_ALARMS[errorName] ?? 'RUN_FAILED';

/** The reason of an alarm: there is one notice for each slot and kind of error. */
export const reasonOf = (slot: string, errorName: string): string => `${slot} ${errorName}`;

async function runSlot({ node, slot, ports: { steps, log }, signal }: At): Promise<RunEnd> {
  if (await steps.isSealed(node, slot)) return { outcome: 'already' };
  log(`${node}: slot ${slot} starts`);
  return steps.backup(node, slot, signal);
}

/** Updates the alarms after a run that did not fail. */
async function settleRun({ node, slot, ports: { alarms, log }, signal }: At, run: RunEnd): Promise<void> {
  const what = `slot ${slot} is sealed`;
  for (const alarm of ['RUN_FAILED', ...Object.values(RUN_ALARMS)] as const) {
    await alarms.clear(alarm, node, what, signal);
  }
  if (run.outcome !== 'sealed') return;
  log(`${node}: slot ${slot} is sealed as ${run.set}, order ${run.verdict}`);
  await settleIdentities({ node, slot, alarms, signal }, run);
  if (run.verdict === 'proven') return alarms.clear('SET_UNPROVEN', node, `${run.set} is proven`, signal);
  await alarms.raise('SET_UNPROVEN', node, 'unproven', { what: `${run.set} is sealed, but not proven`, slot }, signal);
}

/** Raises or clears the alarm for missing identities. */
async function settleIdentities(
  { node, slot, alarms, signal }: Pick<At, 'node' | 'slot' | 'signal'> & { readonly alarms: AlarmBoard },
  { set, identities }: Extract<RunEnd, { outcome: 'sealed' }>,
): Promise<void> {
  if (identities?.state !== 'missing') {
    const what = identities?.state === 'held' ? `${set} has the identities` : 'the identities are kept elsewhere';
    return alarms.clear('IDENTITIES_MISSING', node, what, signal);
  }
  const { error = '', why = '', remedy = '' } = identities;
  const what = `${set} is sealed without the node’s identities: ${why}. ${remedy}`;
  await alarms.raise('IDENTITIES_MISSING', node, error, { what, slot }, signal);
}

async function retainNode(at: At): Promise<unknown[]> {
  const { node, slot, ports, signal } = at;
  const end = await attempt(
    at,
    () => 'RETENTION_FAILED',
    () => ports.steps.retain(node, signal),
  );
  if ('error' in end) return [end.error];
  await ports.alarms.clear('RETENTION_FAILED', node, 'retention is done', signal);
  for (const line of end.value.done) ports.log(`${node}: ${line}`);
  const damaged = end.value.damaged.join('; ');
  if (damaged === '') await ports.alarms.clear('SET_DAMAGED', node, 'every kept set is whole', signal);
  else await ports.alarms.raise('SET_DAMAGED', node, damaged, { what: damaged, slot }, signal);
  return [];
}

async function copyVault(at: At): Promise<unknown[]> {
  const { node, ports, signal } = at;
  const { copy } = ports.steps;
  if (copy === undefined) return [];
  const end = await attempt(
    at,
    () => 'SECOND_VAULT_BEHIND',
    () => copy(signal),
  );
  if ('error' in end) return [end.error];
  await ports.alarms.clear('SECOND_VAULT_BEHIND', node, 'the second vault has everything', signal);
  for (const line of end.value) ports.log(`second vault: ${line}`);
  return [];
}

/** Raises an alarm if `act` fails, but not after an abort. */
async function attempt<T>(
  { node, slot, ports: { alarms }, signal }: At,
  alarmOf: (errorName: string) => ServeAlarm,
  act: () => Promise<T>,
): Promise<{ readonly value: T } | { readonly error: unknown }> {
  try {
    return { value: await act() };
  } catch (error) {
    signal.throwIfAborted();
    const { name, message } = error instanceof Error ? error : new Error(String(error));
    await alarms.raise(alarmOf(name), node, reasonOf(slot, name), { what: message, slot, error }, signal);
    return { error };
  }
}
