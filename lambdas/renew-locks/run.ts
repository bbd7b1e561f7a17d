import {
  formatLockPolicy,
  getRenewalIntervalMs,
  type LockPolicy,
  type RenewLocks,
} from '../../src/core/object-lock.ts';
import type { Clock } from '../../src/core/ports.ts';
import type { InputOf, OutputOf } from '../../src/core/step.ts';
import type { Vault } from '../../src/core/vault.ts';
import type { renewLocks } from './contract.ts';

export interface RenewLocksPorts {
  readonly vault: Vault;
  readonly clock: Clock;
  readonly policy: LockPolicy;
  readonly renew: RenewLocks;
}

/** Of the call's 15 minutes. The next call continues a renewal that takes longer. */
const WORK_MS = 13 * 60_000;

export async function run(
  _: InputOf<typeof renewLocks>,
  { vault, clock, policy, renew }: RenewLocksPorts,
): Promise<OutputOf<typeof renewLocks>> {
  const now = clock.now().getTime();
  const { last, began, startAfter } = await readProgress(vault, policy, now);
  if (began === undefined && last !== undefined && now - last < getRenewalIntervalMs(policy)) return { renewed: 0 };
  const { renewed, stoppedAfter } = await renew({
    last: last === undefined ? undefined : new Date(last),
    startAfter,
    deadline: new Date(now + WORK_MS),
  });
  const fields =
    stoppedAfter === undefined
      ? [began ?? now]
      : [last ?? '', began ?? now, Buffer.from(stoppedAfter).toString('base64url')];
  await vault.putOnce([toMarkerStem(now), formatLockPolicy(policy), ...fields].join('.'), new Uint8Array());
  return { renewed };
}

/** Times are in milliseconds. */
interface Progress {
  /** When the last complete renewal began. */
  readonly last?: number;
  /** When the unfinished one began, and the last key that it has passed. */
  readonly began?: number;
  readonly startAfter?: string;
}

const PREFIX = 'renewals/';

/** The names count down, so that a listing starts with the newest. */
const toMarkerStem = (time: number): string => `${PREFIX}${9_999_999_999_999 - time}`;

/** Each call leaves an empty marker with its progress in the name, so that this role needs to read no file. */
async function readProgress(vault: Vault, policy: LockPolicy, now: number): Promise<Progress> {
  // A marker from the future must not postpone the renewals.
  for await (const { key } of vault.list(PREFIX, toMarkerStem(now), 1)) {
    const [, settings, last, began, after] = key.split('.');
    if (settings !== formatLockPolicy(policy) || !(Number(last) <= now)) break;
    return {
      ...(last !== '' && { last: Number(last) }),
      ...(after !== undefined && { began: Number(began), startAfter: Buffer.from(after, 'base64url').toString() }),
    };
  }
  return {};
}
