import type { Clock } from '#core/ports.ts';
import type { LoopCheckpoint } from '#core/restore/notes/loop.ts';
import { openNotes, type RunNotes } from '#core/restore/notes/notes.ts';
import { WAIT_BEGAN_AT } from '#core/restore/notes/step-memory.ts';
import { pause } from '#local/timers.ts';

/** One of the short Lambda invocations with which an execution of the recovery workflow runs the recovery loop. */
export interface Invocation {
  /** The execution's ARN. It holds the recovery, also between invocations. */
  readonly execution: string;
  /** From this time on, the next poll or step yields. */
  readonly yieldsAt: Date;
  /** The nodes that have a deployment which a Lambda can neither ask nor stop. */
  readonly unaskedNodes?: readonly string[];
  /** Stored with every record of the recovery. */
  readonly checkpoint: LoopCheckpoint;
  /** The recovery's journal, while the loop runs. */
  journal?: { assertOwn(): Promise<void>; save(): Promise<void> };
}

interface PollContext {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  readonly invocation?: Invocation | undefined;
}

/** Not a failure: it ends an invocation, and the next one continues from the checkpoint. */
export class Yielded extends Error {}

export function yieldIfDue({ clock, invocation }: PollContext): void {
  if (invocation !== undefined && clock.now() >= invocation.yieldsAt) throw new Yielded();
}

/** The pause between two polls of an action. An invocation continues only while its execution holds the recovery. */
export async function pauseOrYield(ctx: PollContext, seconds: number): Promise<void> {
  yieldIfDue(ctx);
  await pause(seconds, ctx.signal);
  await ctx.invocation?.journal?.assertOwn();
}

/** Notes that last until the open step ends. Outside the workflow, they last only as long as the result. */
export const getStepMemory = ({ invocation }: Pick<PollContext, 'invocation'>): RunNotes =>
  openNotes({ notes: invocation?.checkpoint.step ?? {} });

/** When the open step first reached the wait with this name, in milliseconds since 1970. */
export function getWaitStart(ctx: Omit<PollContext, 'signal'>, name: string): number {
  return getStepMemory(ctx).getOrSet(WAIT_BEGAN_AT, name, ctx.clock.now()).getTime();
}
