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

/** The names of the markers count down from this time, so that a listing starts with the newest. */
const MAX_TIME_MS = 9_999_999_999_999;

/** A complete renewal leaves an empty marker, whose name has its start and its policy. */
export async function run(
  _: InputOf<typeof renewLocks>,
  { vault, clock, policy, renew }: RenewLocksPorts,
): Promise<OutputOf<typeof renewLocks>> {
  const now = clock.now();
  const suffix = `.${formatLockPolicy(policy)}`;
  const toStem = (time: Date) => `renewals/${String(MAX_TIME_MS - time.getTime()).padStart(13, '0')}`;
  let last: Date | undefined;
  // A marker from the future must not postpone the renewals.
  for await (const { key } of vault.list('renewals/', toStem(now), 1)) {
    if (key.endsWith(suffix)) last = new Date(MAX_TIME_MS - Number.parseInt(key.slice('renewals/'.length), 10));
    break;
  }
  if (last !== undefined && now.getTime() - last.getTime() < getRenewalIntervalMs(policy)) return { renewed: 0 };
  const { at, renewed } = await renew({ last });
  await vault.putOnce(`${toStem(at)}${suffix}`, new Uint8Array());
  return { renewed };
}
