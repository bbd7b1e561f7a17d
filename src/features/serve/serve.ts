import { setMaxListeners } from 'node:events';
import pLimit, { type LimitFunction } from 'p-limit';
import { RPO_FACTOR } from '../../core/alarms/alarms.ts';
import { getErrorMessage } from '../../core/errors.ts';
import type { Clock } from '../../core/ports.ts';
import { toSlot } from '../../core/schedule.ts';
import { expectationOf, isAnotherDue, type ServedNode, slotMeant } from './expectation.ts';
import { checkReplaced } from './replaced-blocks.ts';
import { checkReplication, type ReplicationPorts, watchReplication } from './replication.ts';
import { isUnfinished, type SlotEnd, type SlotPorts, workOff } from './slot-work.ts';

/** The ports that `serve` needs. */
export interface ServePorts extends SlotPorts, Pick<ReplicationPorts, 'replication' | 'replicas'> {
  readonly clock: Clock;
  readonly pause: (seconds: number, signal: AbortSignal) => Promise<void>;
  /** When a node's newest proven set was sealed, or a chain's recovery point. Undefined without a seal after `since`. */
  readonly provenSince: (node: string, since: Date) => Promise<Date | undefined>;
  /** Pings the dead man's switch. */
  readonly ping: (signal: AbortSignal) => Promise<void>;
  /**
   * Delivers to the members, and raises their alarms. May be called again while it runs. Rejects only when `signal` aborts.
   */
  readonly deliver?: (signal: AbortSignal) => Promise<void>;
  /** Also pings this often while no alarm is raised. Absent: only after successful runs. */
  readonly pingSeconds?: number;
}

/** With two runs at a time a slow node does not delay the others. More would only share the same disk. */
const RUNS_AT_ONCE = 2;

/** Seconds after which a changed clock, or the wake-up of a laptop, is noticed. */
const LONGEST_PAUSE = 30;

const WATCH_SECONDS = 300;

/** Deliveries also start after each sealed run. This retries what failed. */
const DELIVER_SECONDS = 3600;

/** Seconds until a slot is tried again that another process works on. */
const LOOK_AGAIN_SECONDS = 60;

/**
 * Does the due work of each node once. A long chain gets run after run until it is exported. Resolves in the order of the
 * nodes; rejects when `signal` aborts.
 */
export async function serveOnce(
  nodes: readonly ServedNode[],
  ports: ServePorts,
  signal: AbortSignal,
): Promise<readonly { readonly node: string; readonly slot: string; readonly end: SlotEnd }[]> {
  const limit = pLimit(RUNS_AT_ONCE);
  let isPinging = false;
  // After a failure no other node pings: a hanging receiver delays the end only once.
  const ping = async () => {
    if (isPinging) return;
    isPinging = true;
    await ports.ping(signal);
    isPinging = false;
  };
  // First, because a ping says that no alarm is raised.
  await checkReplication(ports, signal);
  const turns = await Promise.all(nodes.map((node) => limit(() => turnsOf(node, { ...ports, ping }, signal))));
  const ends = turns.flat();
  await ports.deliver?.(signal);
  await ports.alarms.flush(signal);
  return ends;
}

async function turnsOf(node: ServedNode, ports: ServePorts, signal: AbortSignal) {
  const turns: NonNullable<Awaited<ReturnType<typeof turn>>>[] = [];
  for (;;) {
    const done = await turn(node, undefined, ports, signal);
    if (done !== undefined) turns.push(done);
    if (done === undefined || !isUnfinished(done.end)) return turns;
  }
}

/** Serves until `signal` aborts. Rejects with its reason after everything has stopped. */
export async function serve(nodes: readonly ServedNode[], ports: ServePorts, signal: AbortSignal): Promise<never> {
  const end = new AbortController();
  // Each node adds listeners.
  setMaxListeners(0, end.signal);
  const stop = () => end.abort(signal.reason);
  if (signal.aborted) stop();
  signal.addEventListener('abort', stop, { once: true });
  const limit = pLimit(RUNS_AT_ONCE);
  const began = ports.clock.now();
  const sealed = bell();
  const loops = [
    ...nodes.map((node) => tend(node, began, ports, limit, end.signal, sealed.ring)),
    keepDelivering(ports, sealed, end),
    watch(nodes, began, ports, end.signal),
    ...watchReplication(ports, end.signal),
    keepPinging(ports, end.signal),
  ];
  // If one loop ends, all end. Wait for all of them.
  await Promise.allSettled(loops.map((loop) => loop.catch((error: unknown) => end.abort(error))));
  signal.removeEventListener('abort', stop);
  throw end.signal.reason;
}

/** Works on one node, slot after slot. Retries a slot until its work is done or the next slot is due. */
async function tend(
  node: ServedNode,
  began: Date,
  ports: ServePorts,
  limit: LimitFunction,
  signal: AbortSignal,
  onSealed: () => void,
) {
  let failures = 0;
  let current = '';
  for (;;) {
    const done = await limit(() => turn(node, began, ports, signal));
    const lookAgain = new Date(ports.clock.now().getTime() + LOOK_AGAIN_SECONDS * 1000);
    if (done === undefined) {
      await until(lookAgain, ports, signal);
      continue;
    }
    const { slot, end, schedule } = done;
    if (end.state === 'done' && end.run.outcome === 'sealed') onSealed();
    if (isUnfinished(end)) continue;
    failures = end.state !== 'failed' ? 0 : slot === current ? failures + 1 : 1;
    current = slot;
    const next = schedule.next(new Date(slot)).getTime();
    const again = ports.clock.now().getTime() + waitSeconds(end, failures, schedule.everySeconds) * 1000;
    const sooner = () => isAnotherDue(node, slot, ports.clock.now(), ports.log);
    await until(new Date(end.state === 'done' ? next : Math.min(next, again)), ports, signal, sooner);
  }
}

/** `ring` resolves the promise of `next`, and starts a new one. */
function bell() {
  let rung = Promise.withResolvers<void>();
  const ring = () => {
    rung.resolve();
    rung = Promise.withResolvers();
  };
  return { ring, next: () => rung.promise };
}

/**
 * Starts deliveries that run beside the backups and beside each other, so that a slow member delays nobody. Resolves after
 * all of them have ended. An error of one ends `serve`.
 */
async function keepDelivering({ deliver, pause }: ServePorts, sealed: ReturnType<typeof bell>, end: AbortController) {
  if (deliver === undefined) return;
  const { signal } = end;
  const underWay = new Set<Promise<unknown>>();
  while (!signal.aborted) {
    const next = sealed.next();
    const turn = deliver(signal)
      .catch((error: unknown) => end.abort(error))
      .finally(() => underWay.delete(turn));
    underWay.add(turn);
    const stop = new AbortController();
    const waited = pause(DELIVER_SECONDS, AbortSignal.any([signal, stop.signal])).catch(() => {});
    await Promise.race([next, waited]);
    stop.abort();
  }
  await Promise.all(underWay);
}

/** 1, 2, 4, 8, 16, 30, 30 … minutes, but at most a quarter of the period. So a slot of 4 hours gets 12 attempts. */
function waitSeconds(end: SlotEnd, failures: number, everySeconds: number): number {
  const longest = everySeconds / 4;
  if (end.state === 'running') return Math.min(LOOK_AGAIN_SECONDS, longest);
  return Math.min(60 * 2 ** (failures - 1), 1800, longest);
}

/**
 * Works on the newest slot that is due. Older missed slots are skipped, because their state is gone. Undefined: no slot is
 * due.
 */
async function turn(node: ServedNode, began: Date | undefined, ports: ServePorts, signal: AbortSignal) {
  signal.throwIfAborted();
  const { slot: due, schedule } = await expectationOf(node, ports.clock.now(), ports.log);
  if (due === undefined) return checkVault(node, began, ports, signal).then(() => undefined);
  const slot = toSlot(await slotMeant(node, due, ports.log));
  const end = await workOff(node.name, slot, ports, signal);
  // The next run follows at once, and its end counts.
  await (isUnfinished(end) ? checkReplaced(node, ports, signal) : checkVault(node, began, ports, signal));
  if (end.state === 'done') await pingIfQuiet(ports, signal);
  return { node: node.name, slot, end, schedule };
}

/** Checks the ages beside the runs, so that it also notices a hanging run. */
async function watch(nodes: readonly ServedNode[], began: Date, ports: ServePorts, signal: AbortSignal) {
  for (;;) {
    await ports.pause(WATCH_SECONDS, signal);
    for (const node of nodes) await checkVault(node, began, ports, signal);
    await ports.alarms.flush(signal);
  }
}

async function checkVault(node: ServedNode, began: Date | undefined, ports: ServePorts, signal: AbortSignal) {
  await checkReplaced(node, ports, signal);
  await checkAge(node, began, ports, signal);
}

/** `began`: when this process did. Undefined if each process works only once. */
async function checkAge(node: ServedNode, began: Date | undefined, ports: ServePorts, signal: AbortSignal) {
  const { alarms, clock, provenSince } = ports;
  const { name } = node;
  const { enabled, schedule, since: setAt } = await expectationOf(node, clock.now(), ports.log);
  if (!enabled) return alarms.clear('RPO_EXCEEDED', name, 'it is switched off', signal);
  const seconds = schedule.everySeconds * RPO_FACTOR;
  const since = new Date(clock.now().getTime() - seconds * 1000);
  const once = began === undefined;
  const proven = await unlessUnreadable(ports, name, () => provenSince(name, once ? new Date(0) : since));
  if (proven !== undefined && proven >= since) {
    return alarms.clear('RPO_EXCEEDED', name, `a set of ${proven.toISOString()} is proven`, signal);
  }
  // The first run after a start, or after a change of settings, has the same time. If each run has its own process, only
  // an older set shows that this is not the first one.
  if ((once ? proven === undefined : began > since) || (setAt !== undefined && setAt > since)) return;
  const what = `no proven set is younger than ${seconds} s, one and a half times \`every\``;
  await alarms.raise('RPO_EXCEEDED', name, '', { what }, signal);
}

/** If the vault cannot be read, the node counts as one without a proven set. */
async function unlessUnreadable<T>(ports: ServePorts, node: string, read: () => Promise<T>): Promise<T | undefined> {
  try {
    return await read();
  } catch (error) {
    ports.log(`${node}: the age of its sets cannot be read: ${getErrorMessage(error)}`);
    return undefined;
  }
}

async function keepPinging(ports: ServePorts, signal: AbortSignal) {
  const { pingSeconds } = ports;
  if (pingSeconds === undefined) return;
  for (;;) {
    await ports.pause(pingSeconds, signal);
    await pingIfQuiet(ports, signal);
  }
}

/** A ping says that all is well. A failed ping is only logged: the missing ping is the alarm. */
async function pingIfQuiet({ alarms, ping, log }: ServePorts, signal: AbortSignal): Promise<void> {
  if (!alarms.isQuiet()) return;
  try {
    await ping(signal);
  } catch (error) {
    signal.throwIfAborted();
    log(`the dead man's switch was not pinged: ${getErrorMessage(error)}`);
  }
}

async function until(
  instant: Date,
  { clock, pause }: ServePorts,
  signal: AbortSignal,
  sooner: () => Promise<boolean> = async () => false,
): Promise<void> {
  for (;;) {
    const left = (instant.getTime() - clock.now().getTime()) / 1000;
    if (left <= 0 || (await sooner())) return;
    await pause(Math.min(left, LONGEST_PAUSE), signal);
  }
}
