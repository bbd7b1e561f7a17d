/** How retention, `prune` and the checks learn of an edit of the config of a running `serve`. */

import * as z from 'zod';
import { runBestEffort } from '#core/errors.ts';
import { Instant, toInstant } from '#core/names.ts';
import { ConfigState } from '#core/retention/config-change.ts';
import { isServiceRunning } from '#core/time/heartbeat.ts';
import { isLocalHolderDead } from '#local/holder.ts';
import type { LoadedConfig } from '../config.ts';
import type { Context } from '../context.ts';
import { createStateStore } from '../state.ts';
import { findServiceBeat, readHeartbeat } from './schedules.ts';

/** Reads the config's file again, or fetches the stack's config. */
export async function readCurrentConfigText({ source, stack, configFile, configText }: Context): Promise<string> {
  if (source === undefined) return configText;

  if (stack !== undefined) await (await import('../aws/stack-config.ts')).refreshStackConfig(stack, configFile);
  return source.readText();
}

/** A config that cannot be read counts as changed, because it may now keep more. */
export const hasConfigChanged = (ctx: Context): Promise<boolean> =>
  readCurrentConfigText(ctx).then(
    (text) => text !== ctx.configText,
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- nothing is deleted, and `serve` reports the failure
    () => true,
  );

/** `serve` renews it every minute while it has anything to report. */
const StoredConfigState = ConfigState.extend({ at: Instant, holder: z.string() });

export const openConfigState = (ctx: LoadedConfig) =>
  createStateStore<z.infer<typeof StoredConfigState>>(ctx, 'config-state.json');

/** Undefined unless a running `serve` has an edit or a wait to report. */
export async function readConfigState(ctx: Context): Promise<ConfigState | undefined> {
  // Its own checks must not depend on the state folder.
  if (ctx.follower !== undefined) return ctx.follower.getState();

  const stored = await openConfigState(ctx)
    .read()
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- `checkStateNotes` shows the failure
    .catch(() => undefined);
  const { data: state } = StoredConfigState.safeParse(stored);
  if (state === undefined) return undefined;

  const beat = { at: new Date(state.at), hasEnded: isLocalHolderDead(state.holder) };
  if (!isServiceRunning(beat, ctx.clock.now())) return undefined;

  // `serve` takes some seconds to notice a `prune`.
  const prunes = await readPrunes(ctx);
  const notices = state.notices.filter(({ node, at }) => !wasPrunedSince(prunes[node], new Date(at)));
  return { ...state, notices };
}

/** A node's last `prune`, and the settings that it has applied. */
const Prune = z.object({ at: Instant, settings: z.looseObject({}) });
type Prune = z.infer<typeof Prune>;

const openPrunes = (ctx: LoadedConfig) => createStateStore<unknown>(ctx, 'prunes.json');

export const wasPrunedSince = (prune: Prune | undefined, time: Date): boolean =>
  prune !== undefined && new Date(prune.at) >= time;

/** By node. */
export async function readPrunes(ctx: LoadedConfig): Promise<Readonly<Record<string, Prune>>> {
  const stored = await openPrunes(ctx)
    .read()
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- a wait then lasts its whole day
    .catch(() => undefined);
  return z.record(z.string(), Prune).safeParse(stored).data ?? {};
}

/** Tells this machine's service that a person has applied these settings. A failure only leaves its wait as it is. */
export async function notePrune(ctx: Context, node: string, settings: object): Promise<void> {
  if (findServiceBeat((await readHeartbeat(ctx)).stored) === undefined) return;

  const prunes = { ...(await readPrunes(ctx)), [node]: { at: toInstant(ctx.clock.now()), settings } };
  await runBestEffort(() => openPrunes(ctx).write(prunes));
}
