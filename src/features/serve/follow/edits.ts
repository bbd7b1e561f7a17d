/** Watches the config of one run of the scheduler, until another one is ready to replace it. */

import type { ConfigRefusal } from '#core/retention/config-change.ts';
import type { Pause } from '#io/async/time-limit.ts';
import type { ConfigSource } from '../../shared/config.ts';
import { type Context, createContext } from '../../shared/context.ts';
import { logProgress, logWarning } from '../../shared/log.ts';
import { readCurrentConfigText } from '../../shared/schedules/config-changes.ts';
import { assertUsable, assertWhollySaved, toRefusal } from './judge.ts';

/** The file is read by its path each time, which also follows a rename or the changed link of a ConfigMap. */
const FILE_POLL_SECONDS = 2;
const STACK_POLL_SECONDS = 30;

/** How long a text must stay the same. Editors and deployment tools finish a save within this time. */
const SETTLE_SECONDS = 10;
/** The same for a text that is the start of the running one, as an interrupted copy leaves it. */
const PREFIX_SETTLE_SECONDS = 120;
/** A short outage of CloudFormation raises no alarm. */
const STACK_OUTAGE_SECONDS = 900;
/** A refusal can end without another edit, as when a secret's file is written. */
const RETRY_SECONDS = 60;

/** How long a due backup waits for the new config: a quarter of its interval, within these limits. */
const MIN_HOLD_SECONDS = 30;
const MAX_HOLD_SECONDS = 600;

/** A state of the config that differs from the running one. */
interface Edit {
  /** Undefined if it cannot be read. */
  readonly text: string | undefined;
  readonly failure?: unknown;
  /** Until it is judged. Counted in polls, so that no step of the clock shortens it. */
  secondsLeft: number;
  refusal?: ConfigRefusal | undefined;
  next?: Context | undefined;
}

export interface EditWatch {
  /** Resolves to the edited config when it is usable and no backup runs. Calls `onPoll` between two reads. */
  waitForNext(signal: AbortSignal, onPoll: () => Promise<void>): Promise<Context>;
  /** Keeps the running config, because the scheduler could not start with the edited one. */
  refuse(error: unknown): void;
  /** Runs a backup, which no edit interrupts. If one is about to be taken up, it first waits for that. */
  runBackup<T>(everySeconds: number, signal: AbortSignal, backUp: () => Promise<T>): Promise<T>;
  getState(): { readonly hasChanged: boolean; readonly refusal: ConfigRefusal | undefined };
}

export function watchEdits(ctx: Context, source: ConfigSource, pause: Pause): EditWatch {
  const pollSeconds = ctx.stack === undefined ? FILE_POLL_SECONDS : STACK_POLL_SECONDS;
  let edit: Edit | undefined;
  let runningBackups = 0;

  const look = async (): Promise<void> => {
    const found = await readEdit(ctx);
    if (found === undefined || edit === undefined || found.text !== edit.text) edit = found;
  };

  const judgeWhenSettled = async (found: Edit): Promise<void> => {
    if (found.next !== undefined) return;
    if (found.secondsLeft <= 0) await judgeEdit(ctx, source, found);
    found.secondsLeft -= pollSeconds;
  };

  const isAboutToBeTakenUp = (): boolean => edit?.text !== undefined && edit.refusal === undefined;

  return {
    async waitForNext(signal, onPoll) {
      for (;;) {
        await onPoll();
        await pause(pollSeconds, signal);
        await look();

        // Judging takes time, so its result counts only if the next read finds the same text.
        if (edit?.next !== undefined && runningBackups === 0) return edit.next;
        if (edit !== undefined) await judgeWhenSettled(edit);
      }
    },

    refuse: (error) => edit && refuseEdit(ctx, edit, error),

    async runBackup(everySeconds, signal, backUp) {
      await look();

      // Without this wait, backups that overlap would put the edit off for ever. Its limit keeps them going.
      const holdSeconds = Math.min(Math.max(everySeconds / 4, MIN_HOLD_SECONDS), MAX_HOLD_SECONDS);
      for (let held = 0; held < holdSeconds && isAboutToBeTakenUp(); held += pollSeconds)
        await pause(pollSeconds, signal);

      signal.throwIfAborted();
      runningBackups += 1;
      return backUp().finally(() => (runningBackups -= 1));
    },

    getState: () => ({ hasChanged: edit !== undefined, refusal: edit?.refusal }),
  };
}

/** Undefined if the config is the running one. */
async function readEdit(ctx: Context): Promise<Edit | undefined> {
  const isOfStack = ctx.stack !== undefined;

  try {
    const text = await readCurrentConfigText(ctx);
    if (text === ctx.configText) return undefined;
    if (isOfStack) return { text, secondsLeft: 0 };

    return { text, secondsLeft: ctx.configText.startsWith(text) ? PREFIX_SETTLE_SECONDS : SETTLE_SECONDS };
  } catch (failure) {
    return { text: undefined, failure, secondsLeft: isOfStack ? STACK_OUTAGE_SECONDS : SETTLE_SECONDS };
  }
}

/** No error ends `serve`, because backups must go on. */
async function judgeEdit(ctx: Context, source: ConfigSource, edit: Edit): Promise<void> {
  const { text, failure } = edit;
  if (text === undefined) return refuseEdit(ctx, edit, failure);

  try {
    await assertWhollySaved(ctx, text);
    const next = createContext(ctx, source.parse(text), ctx.access);
    await assertUsable(ctx, next);

    Object.assign(edit, { next, refusal: undefined });
    logProgress(ctx, 'the config has changed, and is taken up when no backup is running');
  } catch (error) {
    refuseEdit(ctx, edit, error);
  }
}

function refuseEdit(ctx: Context, edit: Edit, error: unknown): void {
  const refusal = toRefusal(error);
  if (refusal.message !== edit.refusal?.message)
    logWarning(ctx, `the edited config is not taken up: ${refusal.message}. ${refusal.remedy} Backups go on.`);

  Object.assign(edit, { refusal, next: undefined, secondsLeft: RETRY_SECONDS });
}
