import { setMaxListeners } from 'node:events';
import pLimit, { type LimitFunction } from 'p-limit';
import { RPO_FACTOR } from '../../core/alarms/alarms.ts';
import { getErrorMessage } from '../../core/errors.ts';
import type { Clock } from '../../core/ports.ts';
import { toSlot } from '../../core/schedule.ts';
import {
  chooseDueOrContinuationSlot,
  isLaterChainSlotDue,
  readCurrentSchedule,
  type ServedNode,
} from './node-schedule.ts';
import { updateBlocksReplacedAlarm } from './replaced-blocks.ts';
import { type ReplicationPorts, startReplicationWatchLoops, updateReplicationAlarms } from './replication.ts';
import { isSealedWithMoreToExport, runBackupRetentionAndCopy, type SlotPorts, type SlotResult } from './slot-work.ts';

/** The ports that `serve` needs. */
export interface ServePorts extends SlotPorts, Pick<ReplicationPorts, 'replication' | 'replicas'> {
  readonly clock: Clock;
  readonly pause: (seconds: number, signal: AbortSignal) => Promise<void>;
  /** When a node's newest verified set was sealed, or a chain's recovery point. Undefined without a seal after `since`. */
  readonly readLastVerifiedTime: (node: string, since: Date) => Promise<Date | undefined>;
  /** Pings the dead man's switch. */
  readonly ping: (signal: AbortSignal) => Promise<void>;
  /**
   * Delivers to the members, and raises their alarms. May be called again while it runs. Rejects only when `signal` aborts.
   */
  readonly deliver?: (signal: AbortSignal) => Promise<void>;
  /** Seconds between extra pings while no alarm is raised. Without it, pings only follow successful runs. */
  readonly pingSeconds?: number;
}

/** With two runs at a time a slow node does not delay the others. More would only share the same disk. */
const RUN_CONCURRENCY = 2;

/** The longest single sleep, so that a changed clock or a laptop's wake-up is noticed within this time. */
const MAX_PAUSE_SECONDS = 30;

const WATCH_SECONDS = 300;

/** Seconds between retries of failed deliveries. Deliveries also start after each sealed run. */
const DELIVER_SECONDS = 3600;

/** Seconds before retrying a slot that another process is working on. */
const RECHECK_SECONDS = 60;

/**
 * Does the due work of each node once. A long chain gets run after run until it is exported. Resolves in the order of the
 * nodes; rejects when `signal` aborts.
 */
export async function runSchedulerOnce(
  nodes: readonly ServedNode[],
  ports: ServePorts,
  signal: AbortSignal,
): Promise<readonly { readonly node: string; readonly slot: string; readonly end: SlotResult }[]> {
  const limit = pLimit(RUN_CONCURRENCY);
  let isPinging = false;
  // After a failed ping of the dead man's switch, skip further pings, so that a hanging receiver delays only once.
  const pingUnlessPendingOrFailed = async () => {
    if (isPinging) return;
    isPinging = true;
    await ports.ping(signal);
    isPinging = false;
  };
  // Replication is checked before the runs, because a ping after a run reports that no alarm is raised.
  await updateReplicationAlarms(ports, signal);
  const results = await Promise.all(
    nodes.map((node) =>
      limit(() => runDueSlotAndContinuations(node, { ...ports, ping: pingUnlessPendingOrFailed }, signal)),
    ),
  );
  const ends = results.flat();
  await ports.deliver?.(signal);
  await ports.alarms.flush(signal);
  return ends;
}

async function runDueSlotAndContinuations(node: ServedNode, ports: ServePorts, signal: AbortSignal) {
  const results: NonNullable<Awaited<ReturnType<typeof runNewestDueSlot>>>[] = [];
  for (;;) {
    const done = await runNewestDueSlot(node, undefined, ports, signal);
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
  const limit = pLimit(RUN_CONCURRENCY);
  const processStartedAt = ports.clock.now();
  const sealed = createRepeatableEvent();
  const loops = [
    ...nodes.map((node) => runNodeLoop(node, processStartedAt, ports, limit, end.signal, sealed.fire)),
    runDeliveryLoop(ports, sealed, end),
    runPeriodicAlarmChecks(nodes, processStartedAt, ports, end.signal),
    ...startReplicationWatchLoops(ports, end.signal),
    runPingLoop(ports, end.signal),
  ];
  // If one loop ends, all end. Wait for all of them.
  await Promise.allSettled(loops.map((loop) => loop.catch((error: unknown) => end.abort(error))));
  signal.removeEventListener('abort', abortAllLoops);
  throw end.signal.reason;
}

/** Works on one node, slot after slot. Retries a slot until its work is done or the next slot is due. */
async function runNodeLoop(
  node: ServedNode,
  processStartedAt: Date,
  ports: ServePorts,
  limit: LimitFunction,
  signal: AbortSignal,
  onSealed: () => void,
) {
  let failures = 0;
  let current = '';
  for (;;) {
    const done = await limit(() => runNewestDueSlot(node, processStartedAt, ports, signal));
    const recheckAt = new Date(ports.clock.now().getTime() + RECHECK_SECONDS * 1000);
    if (done === undefined) {
      await sleepUntil(recheckAt, ports, signal);
      continue;
    }
    const { slot, end, schedule } = done;
    if (end.state === 'done' && end.run.outcome === 'sealed') onSealed();
    if (isSealedWithMoreToExport(end)) continue;
    failures = end.state !== 'failed' ? 0 : slot === current ? failures + 1 : 1;
    current = slot;
    const next = schedule.next(new Date(slot)).getTime();
    const again = ports.clock.now().getTime() + computeRetryDelaySeconds(end, failures, schedule.everySeconds) * 1000;
    const shouldWakeEarly = () => isLaterChainSlotDue(node, slot, ports.clock.now(), ports.log);
    await sleepUntil(new Date(end.state === 'done' ? next : Math.min(next, again)), ports, signal, shouldWakeEarly);
  }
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
) {
  if (deliver === undefined) return;
  const { signal } = shutdownController;
  const inFlight = new Set<Promise<unknown>>();
  while (!signal.aborted) {
    const next = setSealedEvent.next();
    const delivery = deliver(signal)
      .catch((error: unknown) => shutdownController.abort(error))
      .finally(() => inFlight.delete(delivery));
    inFlight.add(delivery);
    const stop = new AbortController();
    const waited = pause(DELIVER_SECONDS, AbortSignal.any([signal, stop.signal])).catch(() => {});
    await Promise.race([next, waited]);
    stop.abort();
  }
  await Promise.all(inFlight);
}

/** The retry delay: 1, 2, 4, 8, 16, 30, 30 … minutes, at most a quarter of the period. A 4-hour slot gets 12 attempts. */
function computeRetryDelaySeconds(slotResult: SlotResult, failureCount: number, everySeconds: number): number {
  const longest = everySeconds / 4;
  if (slotResult.state === 'running') return Math.min(RECHECK_SECONDS, longest);
  return Math.min(60 * 2 ** (failureCount - 1), 1800, longest);
}

/**
 * Works on the newest slot that is due. Older missed slots are skipped, because their state is gone. Undefined: no slot is
 * due.
 */
async function runNewestDueSlot(
  node: ServedNode,
  processStartedAt: Date | undefined,
  ports: ServePorts,
  signal: AbortSignal,
) {
  signal.throwIfAborted();
  const { slot: due, schedule } = await readCurrentSchedule(node, ports.clock.now(), ports.log);
  if (due === undefined)
    return updateReplacedBlocksAndRpoAlarms(node, processStartedAt, ports, signal).then(() => undefined);
  const slot = toSlot(await chooseDueOrContinuationSlot(node, due, ports.log));
  const end = await runBackupRetentionAndCopy(node.name, slot, ports, signal);
  // If a chain export hit its file limit, the next run follows at once, so skip the backup-age (RPO) alarm for now.
  await (isSealedWithMoreToExport(end)
    ? updateBlocksReplacedAlarm(node, ports, signal)
    : updateReplacedBlocksAndRpoAlarms(node, processStartedAt, ports, signal));
  if (end.state === 'done') await pingIfNoAlarmRaised(ports, signal);
  return { node: node.name, slot, end, schedule };
}

/** Checks the age of each node's sets independently of the runs, so that a hanging run raises the alarm too. */
async function runPeriodicAlarmChecks(
  nodes: readonly ServedNode[],
  processStartedAt: Date,
  ports: ServePorts,
  signal: AbortSignal,
) {
  for (;;) {
    await ports.pause(WATCH_SECONDS, signal);
    for (const node of nodes) await updateReplacedBlocksAndRpoAlarms(node, processStartedAt, ports, signal);
    await ports.alarms.flush(signal);
  }
}

async function updateReplacedBlocksAndRpoAlarms(
  node: ServedNode,
  processStartedAt: Date | undefined,
  ports: ServePorts,
  signal: AbortSignal,
) {
  await updateBlocksReplacedAlarm(node, ports, signal);
  await updateRpoAlarm(node, processStartedAt, ports, signal);
}

/** Raises or clears RPO_EXCEEDED. `processStartedAt` is undefined with `serve --once`. */
async function updateRpoAlarm(
  node: ServedNode,
  processStartedAt: Date | undefined,
  ports: ServePorts,
  signal: AbortSignal,
) {
  const { alarms, clock, readLastVerifiedTime } = ports;
  const { name } = node;
  const { enabled, schedule, since: setAt } = await readCurrentSchedule(node, clock.now(), ports.log);
  if (!enabled) return alarms.clear('RPO_EXCEEDED', name, 'it is switched off', signal);
  const seconds = schedule.everySeconds * RPO_FACTOR;
  const since = new Date(clock.now().getTime() - seconds * 1000);
  const once = processStartedAt === undefined;
  const verifiedAt = await readOrLogAgeFailure(ports, name, () =>
    readLastVerifiedTime(name, once ? new Date(0) : since),
  );
  if (verifiedAt !== undefined && verifiedAt >= since) {
    return alarms.clear('RPO_EXCEEDED', name, `a set of ${verifiedAt.toISOString()} is proven`, signal);
  }
  // After a start or a change of settings, the first run gets the full time before the alarm. If each run has its own
  // process, only an older set shows that this run is not the first.
  if ((once ? verifiedAt === undefined : processStartedAt > since) || (setAt !== undefined && setAt > since)) return;
  const what = `no proven set is younger than ${seconds} s, one and a half times \`every\``;
  await alarms.raise('RPO_EXCEEDED', name, '', { what }, signal);
}

/** Logs a failed read and returns undefined, so that the node counts as one without a verified set. */
async function readOrLogAgeFailure<T>(ports: ServePorts, node: string, read: () => Promise<T>): Promise<T | undefined> {
  try {
    return await read();
  } catch (error) {
    ports.log(`${node}: the age of its sets cannot be read: ${getErrorMessage(error)}`);
    return undefined;
  }
}

async function runPingLoop(ports: ServePorts, signal: AbortSignal) {
  const { pingSeconds } = ports;
  if (pingSeconds === undefined) return;
  for (;;) {
    await ports.pause(pingSeconds, signal);
    await pingIfNoAlarmRaised(ports, signal);
  }
}

/** Pings the dead man's switch unless an alarm is raised. A failed ping is only logged: its absence is the alarm. */
async function pingIfNoAlarmRaised({ alarms, ping, log }: ServePorts, signal: AbortSignal): Promise<void> {
  if (!alarms.isQuiet()) return;
  try {
    await ping(signal);
  } catch (error) {
    signal.throwIfAborted();
    log(`the dead man's switch was not pinged: ${getErrorMessage(error)}`);
  }
}

async function sleepUntil(
  instant: Date,
  { clock, pause }: ServePorts,
  signal: AbortSignal,
  shouldWakeEarly: () => Promise<boolean> = async () => false,
): Promise<void> {
  for (;;) {
    const remaining = (instant.getTime() - clock.now().getTime()) / 1000;
    if (remaining <= 0 || (await shouldWakeEarly())) return;
    await pause(Math.min(remaining, MAX_PAUSE_SECONDS), signal);
  }
}
