import type { Clock } from '#core/ports.ts';
import type { InputOf, OutputOf } from '#core/step.ts';
import {
  describeUnlocked,
  formatLockPolicy,
  getRenewalIntervalMs,
  type LockPolicy,
  type RenewLocks,
  UNLOCKED_REMEDY,
} from '#core/storage/object-lock.ts';
import { type Vault, VaultUnavailable } from '#core/vault.ts';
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
  const before = await readProgress(vault, policy, now);
  const { last, began, startAfter } = before;
  const triedAt = before.flags.includes(WAITING) ? before.at : last;
  const isDue = began !== undefined || triedAt === undefined || now - triedAt >= getRenewalIntervalMs(policy);
  // The alarm needs an error in each hour.
  if (!isDue && before.flags.includes(UNLOCKED))
    throw new VaultUnavailable('the last renewal has found files of kept backups without a lock', UNLOCKED_REMEDY);
  if (!isDue) return { renewed: 0 };
  const {
    renewed,
    stoppedAfter,
    isWaiting,
    unlocked = [],
  } = await renew({
    last: last === undefined ? undefined : new Date(last),
    startAfter,
    deadline: new Date(now + WORK_MS),
  });
  const inherited = began === undefined ? '' : before.flags;
  const flags = [...new Set(`${inherited}${isWaiting ? WAITING : ''}${unlocked.length > 0 ? UNLOCKED : ''}`)].join('');
  const fields =
    stoppedAfter === undefined
      ? [flags.includes(WAITING) ? last : (began ?? now), '', '']
      : [last, began ?? now, Buffer.from(stoppedAfter).toString('base64url')];
  const name = [toMarkerStem(now), formatLockPolicy(policy), ...fields, flags].join('.').replace(/\.+$/, '');
  await vault.putOnce(name, new Uint8Array());
  if (unlocked.length > 0) throw new VaultUnavailable(describeUnlocked(unlocked), UNLOCKED_REMEDY);
  return { renewed };
}

/** The letters for `Renewal.isWaiting` and `Renewal.unlocked`. */
const WAITING = 'w';
const UNLOCKED = 'u';

/** Times are in milliseconds. */
interface Progress {
  /** When the last complete renewal began. */
  readonly last?: number;
  /** When the unfinished one began, and the last key that it has passed. */
  readonly began?: number;
  readonly startAfter?: string;
  /** When the marker was written, and what its renewal has found. */
  readonly at?: number;
  readonly flags: string;
}

const PREFIX = 'renewals/';

/** The names count down, so that a listing starts with the newest. */
const MAX_TIME = 9_999_999_999_999;
const toMarkerStem = (time: number): string => `${PREFIX}${MAX_TIME - time}`;

/** Each call leaves an empty marker with its progress in the name, so that this role needs to read no file. */
async function readProgress(vault: Vault, policy: LockPolicy, now: number): Promise<Progress> {
  // A marker from the future must not postpone the renewals.
  for await (const { key } of vault.list(PREFIX, toMarkerStem(now), 1)) {
    const [stem, settings, last, began, after, flags = ''] = key.slice(PREFIX.length).split('.');
    if (settings !== formatLockPolicy(policy) || !(Number(last) <= now)) break;
    return {
      at: MAX_TIME - Number(stem),
      flags,
      ...(last !== '' && { last: Number(last) }),
      ...(after && { began: Number(began), startAfter: Buffer.from(after, 'base64url').toString() }),
    };
  }
  return { flags: '' };
}
