import { MAX_SNAPSHOTS_PER_RUN } from '#core/copies/copies.ts';
import type { LedgerholdError } from '#core/errors.ts';
import { type Instant, toInstant } from '#core/names.ts';
import type { Clock, Journal } from '#core/ports.ts';
import type { InputOf, OutputOf } from '#core/step.ts';
import type { Vault } from '#core/vault.ts';
import { copyMissingVaultObjects as copyAll, type LargeCopy } from '#vault/copies/copy-vault.ts';
import { listUncopiedSnapshots } from '#vault/copies/missing-copies.ts';
import type { copyVault } from './contract.ts';

export interface CopyVaultPorts {
  readonly vault: Vault;
  readonly second: Vault;
  readonly large: LargeCopy;
  readonly clock: Clock;
  readonly journal: Journal;
  /** Milliseconds after which no new object copy starts. */
  readonly timeBudgetMs: number;
  /** Milliseconds after which a copy in progress is interrupted. Default: never. */
  readonly timeLimitMs?: number;
}

/** Limits the objects per call, so that progress is logged regularly. */
const MAX_OBJECTS = 10_000;

/** A run times out after an hour, when the next one begins. The rest of the hour is left for the last poll. */
const WORK_MINUTES = 57;

/** One of each day's runs also goes through all that was copied before. */
const RECHECK_HOUR_UTC = 3;

const addMinutes = (now: Date, minutes: number): Instant => toInstant(new Date(now.getTime() + minutes * 60_000));

/**
 * Copies objects until the time budget is used up. A copy in progress goes on until the time limit, so every call makes
 * progress. The next call copies what remains, also of a very large object.
 */
export async function run(
  { startedAt }: InputOf<typeof copyVault>,
  { vault, second, large, clock, journal, timeBudgetMs, timeLimitMs }: CopyVaultPorts,
): Promise<OutputOf<typeof copyVault>> {
  const copied = { objects: 0, bytes: 0 };
  const controller = new AbortController();
  const end = clock.now().getTime() + timeBudgetMs;
  const onObject = (_key: string, sizeBytes: number): void => {
    copied.objects += 1;
    copied.bytes += sizeBytes;
    if (copied.objects >= MAX_OBJECTS || clock.now().getTime() >= end) controller.abort(BUDGET_EXHAUSTED);
  };
  const recheck = clock.now().getUTCHours() === RECHECK_HOUR_UTC ? ({ recheck: 'sizes' } as const) : {};
  const failed = new Map<string, LedgerholdError>();
  const onNodeFailure = (node: string, error: LedgerholdError) => void failed.set(node, error);
  const options = {
    signal: controller.signal,
    onObject,
    onNodeFailure,
    large,
    tracking: 'complete',
    ...recheck,
  } as const;
  const timer =
    timeLimitMs === undefined ? undefined : setTimeout(() => controller.abort(BUDGET_EXHAUSTED), timeLimitMs);
  const done = await didCopyFinishWithinBudget(copyAll(vault, second, options).finally(() => clearTimeout(timer)));
  journal.note('copied', { done, ...copied });
  const snapshots = done ? await listUncopiedSnapshots(vault, second, MAX_SNAPSHOTS_PER_RUN, failed) : [];

  // The snapshots of the other nodes are copied before the run fails.
  for (const [node, error] of failed) journal.failure('not copied', { node }, error);
  const [firstError] = failed.values();
  if (firstError !== undefined && snapshots.length === 0) throw firstError;

  const lookUntil = addMinutes(new Date(startedAt ?? clock.now()), WORK_MINUTES);
  return { done, ...copied, snapshots, lookUntil, failedNodes: [...failed.keys()] };
}

/** Abort reason for a call that has used up its time or object budget. Not an error. */
const BUDGET_EXHAUSTED = Symbol('the turn is over');

async function didCopyFinishWithinBudget(copying: Promise<unknown>): Promise<boolean> {
  try {
    await copying;
    return true;
  } catch (reason) {
    if (reason === BUDGET_EXHAUSTED) return false;
    throw reason;
  }
}
