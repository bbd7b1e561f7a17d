import { setMaxListeners } from 'node:events';
import { type Assessment } from '../../core/findings.ts';
import type { Clock } from '../../core/ports.ts';
import { isInFuture } from '../../core/time/future.ts';
import { toSlot } from '../../core/time/schedule.ts';
import type { MonitorPorts } from './monitor.ts';
import { assessAndUpdateAlarms, pingIfAllIsWell } from './monitor.ts';
import { chooseDueOrContinuationSlot, readCurrentSchedule, type ServedNode } from './node-schedule.ts';
import {
  copyToSecondVaultAndUpdateAlarms,
  getSlotRun,
  isSealedWithMoreToExport,
  runBackupAndRetention,
  type ServedSlot,
  type SlotPorts,
  type SlotResult,
} from './slot-work.ts';
import { createRunQueue, type RunQueue, waitAtMost } from './turns.ts';

/** The ports that `serve` needs. */
export interface ServePorts extends SlotPorts, MonitorPorts {
  readonly clock: Clock;
  /** Delivers to the members. May be called again while it runs. Rejects only when `signal` aborts. */
  readonly deliver?: (signal: AbortSignal) => Promise<void>;
  /** Seconds between the checks, which also follow each run. Default: 5 minutes. */
  readonly checkSeconds?: number;
  /** Seconds between extra pings while all is well. Without it, pings only follow successful runs. */
  readonly pingSeconds?: number;
}

/** The longest single sleep, so that a changed clock or a laptop's wake-up is noticed within this time. */
const MAX_PAUSE_SECONDS = 30;

const CHECK_SECONDS = 300;

/** Seconds between retries of failed deliveries. Deliveries also start after each sealed run. */
const DELIVER_SECONDS = 3600;

/** Seconds before retrying a slot that another process is working on. */
const RECHECK_SECONDS = 60;

/** Seconds between the deliveries of `serve --once` while runs are still under way. */
const EARLY_DELIVERY_SECONDS = 300;

/**
 * Does the due work of each node once. A long chain gets run after run until it is exported. Resolves in the order of the
 * nodes; rejects when `signal` aborts.
 */
export async function runSchedulerOnce(
  nodes: readonly ServedNode[],
  ports: ServePorts,
  signal: AbortSignal,
): Promise<{ readonly slots: readonly ServedSlot[]; readonly assessment: Assessment }> {
  const queue = createQueueForNodes(nodes, ports);
  const slots: ServedSlot[] = [];
  const runs = nodes.map((node) =>
    queue.run(async () => void slots.push(...(await runDueSlotAndContinuations(node, ports, signal)))),
  );
  const copyAndDeliver = async () => {
    const sealed = slots.filter(({ end }) => getSlotRun(end) !== undefined);
    const [errors] = await Promise.all([
      copyToSecondVaultAndUpdateAlarms(sealed, ports, signal),
      ports.deliver?.(signal),
    ]);
    return errors;
  };
  const ended = Promise.allSettled(runs);
  try {
    // The backups of the other nodes do not wait for a slow one.
    while (!(await waitAtMost(EARLY_DELIVERY_SECONDS, ended, ports.pause))) await copyAndDeliver();
  } finally {
    await ended;
  }
  await Promise.all(runs);
  const copyErrors = await copyAndDeliver();
  const ends = nodes
    .flatMap(({ name }) => slots.filter(({ node }) => node === name))
    .map((served) => ({ ...served, end: addErrorsAfterRun(served.end, copyErrors) }));
  const assessment = await assessAndUpdateAlarms(ports, signal);
  if (ends.some(({ end }) => end.state === 'done')) await pingIfAllIsWell(assessment, ports, signal);
  return { slots: ends, assessment };
}

function addErrorsAfterRun(end: SlotResult, errors: readonly unknown[]): SlotResult {
  const run = getSlotRun(end);
  if (run === undefined || errors.length === 0) return end;
  return { state: 'failed', run, errors: [...(end.state === 'failed' ? end.errors : []), ...errors] };
}

const createQueueForNodes = (nodes: readonly ServedNode[], { pause }: ServePorts): RunQueue =>
  createRunQueue(
    nodes.map(({ schedule }) => schedule.everySeconds),
    pause,
  );

async function runDueSlotAndContinuations(node: ServedNode, ports: ServePorts, signal: AbortSignal) {
  const results: ServedSlot[] = [];
  for (;;) {
    const done = await runNewestDueSlot(node, ports, signal);
    if (done !== undefined) results.push(done);
    if (done === undefined || !isSealedWithMoreToExport(done.end)) return results;
  }
}

/** Serves until `signal` aborts. Rejects with its reason after everything has stopped. */
export async function runScheduler(
  nodes: readonly ServedNode[],
  ports: ServePorts,
  signal: AbortSignal,
): Promise<never> {
  const end = new AbortController();
  // Lift the listener limit, because every node's loop adds abort listeners to this signal.
  setMaxListeners(0, end.signal);
  const abortAllLoops = () => end.abort(signal.reason);
  if (signal.aborted) abortAllLoops();
  signal.addEventListener('abort', abortAllLoops, { once: true });
  const queue = createQueueForNodes(nodes, ports);
  const monitor = createMonitorLoop(ports, queue, end.signal);
  const sealed = createRepeatableEvent();
  const copies = createCopyLoop(ports, queue, end.signal, monitor.request);
  const onSlotEnded = (served: ServedSlot) => {
    if (getSlotRun(served.end) !== undefined) copies.request(served);
    monitor.request(served.end.state === 'done');
    if (getSlotRun(served.end)?.outcome === 'sealed') sealed.fire();
  };
  const loops = [
    ...nodes.map((node) => runNodeLoop(node, ports, queue, end.signal, onSlotEnded)),
    copies.run(),
    runDeliveryLoop(ports, sealed, end, monitor.request),
    monitor.run(),
  ];
  // If one loop ends, all end. Wait for all of them.
  await Promise.allSettled(loops.map((loop) => loop.catch((error: unknown) => end.abort(error))));
  signal.removeEventListener('abort', abortAllLoops);
  throw end.signal.reason;
}

/** Works on one node, slot after slot. Retries a slot until its work is done or the next slot is due. */
async function runNodeLoop(
  node: ServedNode,
  ports: ServePorts,
  queue: RunQueue,
  signal: AbortSignal,
  onSlotEnded: (served: ServedSlot) => void,
) {
  let failures = 0;
  let current = '';
  for (;;) {
    const done = await queue.run(() => runNewestDueSlot(node, ports, signal));
    if (done === undefined) {
      await ports.pause(RECHECK_SECONDS, signal);
      continue;
    }
    const { due, slot, end, schedule } = done;
    if (end.state !== 'running') onSlotEnded(done);
    if (isSealedWithMoreToExport(end)) continue;
    failures = end.state !== 'failed' ? 0 : slot === current ? failures + 1 : 1;
    current = slot;
    const retrySeconds =
      end.state === 'done' ? Infinity : computeRetryDelaySeconds(end, failures, schedule.everySeconds);
    await sleepWhileSlotIsDue(node, due, retrySeconds, ports, signal);
  }
}

/**
 * Copies to the second vault beside the runs, so that a slow or hanging copy delays no backup. One copy serves all nodes
 * whose slots end together.
 */
function createCopyLoop(ports: ServePorts, queue: RunQueue, signal: AbortSignal, onCopied: () => void) {
  const waiting = new Map<string, ServedSlot>();
  const requested = createRepeatableEvent();
  const request = (served: ServedSlot) => {
    waiting.set(served.node, served);
    requested.fire();
  };
  const run = async () => {
    for (let failures = 0; ; ) {
      signal.throwIfAborted();
      const next = requested.next();
      if (waiting.size > 0) {
        await queue.waitUntilIdle();
        const served = [...waiting.values()];
        const errors = await copyToSecondVaultAndUpdateAlarms(served, ports, signal);
        failures = errors.length === 0 ? 0 : failures + 1;
        for (const each of served) if (failures === 0 && waiting.get(each.node) === each) waiting.delete(each.node);
        if (ports.steps.copy !== undefined) onCopied();
      }
      await waitAtMost(computeBackoffSeconds(failures), next, ports.pause, signal);
    }
  };
  return { request, run };
}

/** Creates a repeatable event: `fire` resolves the promise that `next` returned, and starts a new one. */
function createRepeatableEvent() {
  let event = Promise.withResolvers<void>();
  const resolveAndRearmEvent = () => {
    event.resolve();
    event = Promise.withResolvers();
  };
  return { fire: resolveAndRearmEvent, next: () => event.promise };
}

/**
 * Starts deliveries that run in parallel with the backups and each other, so that a slow member delays nobody. Resolves after
 * all of them have ended. An error of one ends `serve`.
 */
async function runDeliveryLoop(
  { deliver, pause }: ServePorts,
  setSealedEvent: ReturnType<typeof createRepeatableEvent>,
  shutdownController: AbortController,
  onDelivered: () => void,
) {
  if (deliver === undefined) return;
  const { signal } = shutdownController;
  const inFlight = new Set<Promise<unknown>>();
  while (!signal.aborted) {
    const next = setSealedEvent.next();
    const delivery = deliver(signal)
      .then(() => onDelivered())
      .catch((error: unknown) => shutdownController.abort(error))
      .finally(() => inFlight.delete(delivery));
    inFlight.add(delivery);
    await waitAtMost(DELIVER_SECONDS, next, pause, signal);
  }
  await Promise.all(inFlight);
}

/** The retry delay: 1, 2, 4, 8, 16, 30, 30 … minutes, at most a quarter of the period. A 4-hour slot gets 12 attempts. */
function computeRetryDelaySeconds(slotResult: SlotResult, failureCount: number, everySeconds: number): number {
  const longest = everySeconds / 4;
  if (slotResult.state === 'running') return Math.min(RECHECK_SECONDS, longest);
  return Math.min(computeBackoffSeconds(failureCount), longest);
}

const computeBackoffSeconds = (failureCount: number): number => Math.min(60 * 2 ** (failureCount - 1), 1800);

/**
 * Works on the newest slot that is due. Older missed slots are skipped, because their state is gone. Undefined: no slot is
 * due.
 */
async function runNewestDueSlot(node: ServedNode, ports: ServePorts, signal: AbortSignal) {
  signal.throwIfAborted();
  const { slot: due, schedule } = await readCurrentSchedule(node, ports.clock.now(), ports.log, ports.recordFailure);
  if (due === undefined) return undefined;
  const slot = toSlot(await chooseDueOrContinuationSlot(node, due, ports.clock.now(), ports.log));
  const end = await runBackupAndRetention(node.name, slot, ports, signal);
  return { node: node.name, due, slot, end, schedule };
}

/**
 * Runs the checks periodically, so that a hanging run raises an alarm too, and after work has ended. Nodes whose runs end
 * together share one pass. The dead man's switch is pinged only right after a pass.
 */
function createMonitorLoop(ports: ServePorts, queue: RunQueue, signal: AbortSignal) {
  const { checkSeconds = CHECK_SECONDS, pingSeconds = Infinity, pause } = ports;
  const requested = createRepeatableEvent();
  let hasSucceeded = false;
  const request = (isSuccess = false) => {
    hasSucceeded ||= isSuccess;
    requested.fire();
  };
  const run = async () => {
    let next = requested.next();
    for (let untilPing = pingSeconds; ; ) {
      const seconds = Math.min(checkSeconds, untilPing);
      if (await waitAtMost(seconds, next, pause, signal)) await queue.waitUntilIdle();
      else untilPing -= seconds;
      signal.throwIfAborted();
      next = requested.next();
      const isPingDue = hasSucceeded || untilPing <= 0;
      hasSucceeded = false;
      if (untilPing <= 0) untilPing = pingSeconds;
      const assessment = await assessAndUpdateAlarms(ports, signal);
      if (isPingDue) await pingIfAllIsWell(assessment, ports, signal);
    }
  };
  return { request, run };
}

/**
 * Sleeps until a slot other than `due` is due, or for `maxSeconds`. It waits for no fixed time, because the clock may step in
 * either direction, and a chain's settings may change.
 */
async function sleepWhileSlotIsDue(
  node: ServedNode,
  due: Date,
  maxSeconds: number,
  { clock, pause, log }: ServePorts,
  signal: AbortSignal,
): Promise<void> {
  for (let remaining = maxSeconds; remaining > 0; ) {
    const now = clock.now();
    const { slot, schedule } = await readCurrentSchedule(node, now, log);
    if (slot !== undefined && slot.getTime() !== due.getTime()) return;
    const seconds = Math.min(remaining, MAX_PAUSE_SECONDS, (schedule.next(now).getTime() - now.getTime()) / 1000);
    await pause(seconds, signal);
    // After a step back within the slot, its backup is dated in the future, and another one is needed.
    if (isInFuture(now, clock.now())) return;
    remaining -= seconds;
  }
}
