import { isUnanswered } from '#core/sets/unanswered.ts';
import { isInFuture } from '#core/time/future.ts';
import { toSlot } from '#core/time/schedule.ts';
import { chooseWorkSlot, readCurrentSchedule, type ServedNode } from '../slots/node-schedule.ts';
import {
  isPostponed,
  isSealedWithMoreToExport,
  runSlotWork,
  type ServedSlot,
  type SlotResult,
} from '../slots/slot-work.ts';
import type { RunQueue } from '../slots/turns.ts';
import type { ServePorts } from './ports.ts';
import { computeBackoffSeconds } from './waiting.ts';

/** The longest single sleep, so that a changed clock or a laptop's wake-up is noticed within this time. */
const MAX_PAUSE_SECONDS = 30;

/** Seconds before retrying a slot that another process is working on. */
const RECHECK_SECONDS = 60;

/** The longest retry delay once a node answers again. With one more pause, its backup starts within 5 minutes. */
const ANSWER_SECONDS = 240;

/** A finished slot is worked on again after a day, because only retention looks for older snapshots and pgBackRest backups. */
const REVISIT_SECONDS = 86_400;

/** Works on one node, slot after slot. Retries a slot until its work is done or the next slot is due. */
export async function runNodeLoop(
  node: ServedNode,
  ports: ServePorts,
  queue: RunQueue,
  signal: AbortSignal,
  onSlotEnded: (served: ServedSlot) => void,
) {
  let failures = 0;
  let current = '';
  for (;;) {
    const done = await queue.runAfterReaders(node, signal, () => runNewestDueSlot(node, ports, signal));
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
      end.state === 'done' ? REVISIT_SECONDS : computeRetryDelaySeconds(end, failures, schedule.everySeconds);
    await sleepWhileSlotIsDue(node, due, retrySeconds, createWakeCheck(node, due, end, ports), ports, signal);
  }
}

/** Creates the question, asked during the sleep after a slot's work, whether there is a reason to work again at once. */
function createWakeCheck(node: ServedNode, due: Date, end: SlotResult, { steps }: ServePorts): WakeCheck {
  // If the vault does not answer, the run reports that.
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the run reads it again
  if (isPostponed(end)) return async () => !(await steps.isInMaintenance?.(node.name).catch(() => false));
  if (end.state === 'done') return async () => (await node.findExtraSlot?.(due)) !== undefined;
  if (end.state === 'running' || end.run !== undefined) return async () => false;
  let wasDown = end.errors.some((error) => error instanceof Error && isUnanswered(error.name));
  return async (sleptSeconds) => {
    const answers = (await node.answers?.()) ?? true;
    wasDown ||= !answers;
    return wasDown && answers && sleptSeconds >= ANSWER_SECONDS;
  };
}

type WakeCheck = (sleptSeconds: number) => Promise<boolean>;

/** The retry delay: 1, 2, 4, 8, 16, 30, 30 … minutes, at most a quarter of the period. A 4-hour slot gets 12 attempts. */
function computeRetryDelaySeconds(slotResult: SlotResult, failureCount: number, everySeconds: number): number {
  const longest = everySeconds / 4;
  if (slotResult.state === 'running') return Math.min(RECHECK_SECONDS, longest);
  return Math.min(computeBackoffSeconds(failureCount), longest);
}

/**
 * Works on the newest slot that is due. Older missed slots are skipped, because their state is gone. Undefined: no slot is
 * due.
 */
export async function runNewestDueSlot(node: ServedNode, ports: ServePorts, signal: AbortSignal) {
  signal.throwIfAborted();
  const { slot: due, schedule } = await readCurrentSchedule(node, ports.clock.now(), ports.log, ports.recordFailure);
  if (due === undefined) return undefined;
  const work = await chooseWorkSlot(node, due, ports.clock.now(), ports.log);
  const slot = toSlot(work.slot);
  const end = await runSlotWork(node.name, slot, ports, signal, work.cause);
  return { node: node.name, due, slot, end, schedule };
}

/**
 * Sleeps until a slot other than `due` is due, until `shouldWake` says so, or for `maxSeconds`. It waits for no fixed time, because the clock may step in
 * either direction, and a chain's settings may change.
 */
async function sleepWhileSlotIsDue(
  node: ServedNode,
  due: Date,
  maxSeconds: number,
  shouldWake: WakeCheck,
  { clock, pause, log }: ServePorts,
  signal: AbortSignal,
): Promise<void> {
  for (let slept = 0; slept < maxSeconds;) {
    const now = clock.now();
    const { slot, schedule } = await readCurrentSchedule(node, now, log);
    if (slot !== undefined && slot.getTime() !== due.getTime()) return;
    const seconds = Math.min(
      maxSeconds - slept,
      MAX_PAUSE_SECONDS,
      (schedule.next(now).getTime() - now.getTime()) / 1000,
    );
    await pause(seconds, signal);
    // After a step back within the slot, its backup is dated in the future, and another one is needed.
    if (isInFuture(now, clock.now())) return;
    slept += seconds;
    if (slept < maxSeconds && schedule.next(now) > clock.now() && (await shouldWake(slept))) return;
  }
}
