/** `serve` follows its config by starting the scheduler again, so no setting needs a way to be reloaded. */

import { runBestEffort } from '#core/errors.ts';
import { toInstant } from '#core/names.ts';
import type { ConfigState } from '#core/retention/config-change.ts';
import { createLeaseHolderId } from '#local/holder.ts';
import { pause } from '#local/timers.ts';
import type { ConfigFollower, ConfigSource } from '../../shared/config.ts';
import type { Context } from '../../shared/context.ts';
import { logProgress } from '../../shared/log.ts';
import { openConfigState } from '../../shared/schedules/config-changes.ts';
import type { AlarmBoard } from '../alarms/alarm-board.ts';
import { type EditWatch, watchEdits } from './edits.ts';
import { createPolicyWaits } from './policy-waits.ts';

/** The work of `serve` under one config. */
export interface Service {
  readonly alarms?: AlarmBoard;
  /** Rejects with the signal's reason after everything has stopped. May be called again after that. */
  run(signal: AbortSignal, runBackup?: EditWatch['runBackup']): Promise<never>;
}

export interface FollowPorts {
  prepare(ctx: Context): Promise<Service>;
  /** Called with the first config before `prepare`, and with each later one once it is taken up. */
  onConfig(ctx: Context): Promise<void>;
}

/** Runs a service for each config in turn, until the context's signal aborts. */
export async function followConfig(first: Context, source: ConfigSource, ports: FollowPorts): Promise<never> {
  const waits = createPolicyWaits(first.clock);
  const follower: ConfigFollower = {
    listReplaced: waits.listReplaced,
    getState: () => ({ ...edits.getState(), notices: waits.listNotices() }),
  };

  let ctx: Context = { ...first, follower };
  let edits = watchEdits(ctx, source, pause);
  await ports.onConfig(ctx);
  let service = await ports.prepare(ctx);

  const publish = createStatePublisher(first);
  const onPoll = async (): Promise<void> => {
    await waits.advance(ctx, service.alarms);
    await publish(follower.getState());
  };

  try {
    for (;;) {
      const next = await runUntilEdited(ctx, service, edits, onPoll);
      logProgress(ctx, 'the scheduler starts again with the edited config');

      try {
        service = await ports.prepare(next);
      } catch (error) {
        edits.refuse(error);
        continue;
      }

      waits.replace(ctx.config, next.config);
      ctx = next;
      edits = watchEdits(ctx, source, pause);
      await ports.onConfig(ctx);
    }
  } finally {
    await publish({ hasChanged: false, notices: [] });
  }
}

/** Resolves to the next config, after the service has stopped. */
async function runUntilEdited(
  ctx: Context,
  service: Service,
  edits: EditWatch,
  onPoll: () => Promise<void>,
): Promise<Context> {
  const end = new AbortController();
  const signal = AbortSignal.any([ctx.signal, end.signal]);
  const tasks = [service.run(signal, edits.runBackup), edits.waitForNext(signal, onPoll)];

  try {
    return await Promise.race(tasks);
  } finally {
    end.abort(new Error('the scheduler starts again'));
    await Promise.allSettled(tasks);
    ctx.signal.throwIfAborted();
  }
}

const MINUTE_MS = 60_000;

/** Leaves the state for `status`. Writes when it changes, and every minute while there is anything to report. */
function createStatePublisher(ctx: Context): (state: ConfigState) => Promise<void> {
  const store = openConfigState(ctx);
  const holder = createLeaseHolderId();
  let published: string | undefined;

  return async (state) => {
    const at = toInstant(new Date(Math.floor(ctx.clock.now().getTime() / MINUTE_MS) * MINUTE_MS));
    const stored = state.hasChanged || state.notices.length > 0 ? { ...state, at, holder } : undefined;
    const text = JSON.stringify(stored ?? null);
    if (text === published) return;

    published = text;
    // `serve` has warned already if the state folder cannot be written.
    await runBestEffort(() => store.write(stored));
  };
}
