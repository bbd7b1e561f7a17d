import { Instant } from '../../src/core/names.ts';
import type { Clock, Journal } from '../../src/core/ports.ts';
import type { InputOf, OutputOf } from '../../src/core/step.ts';
import type { Vault } from '../../src/core/vault.ts';
import { copyVault as copyAll, type LargeCopy } from '../../src/vault/copies/copy-vault.ts';
import { lackingCopies } from '../../src/vault/copies/lacking.ts';
import type { copyVault } from './contract.ts';

export interface CopyVaultPorts {
  readonly vault: Vault;
  readonly second: Vault;
  readonly large: LargeCopy;
  readonly clock: Clock;
  readonly journal: Journal;
  /** Milliseconds after which no new object begins. */
  readonly turn: number;
}

/** Most objects of one call, so that progress is logged. */
const OBJECTS = 10_000;

/** RDS's default quota. A hundred names take 10 KiB of the 256 KiB that a state may have. */
const SNAPSHOTS = 100;

/** A run has one hour, and copies objects first. */
const LOOK_MINUTES = 20;

const later = (now: Date, minutes: number): Instant =>
  Instant.parse(new Date(now.getTime() + minutes * 60_000).toISOString());

/**
 * One turn. It finishes the object that it has begun when its time ends, so every turn makes progress. If it is killed,
 * the next one repeats the rest.
 */
export async function run(
  _: InputOf<typeof copyVault>,
  { vault, second, large, clock, journal, turn }: CopyVaultPorts,
): Promise<OutputOf<typeof copyVault>> {
  const [copied, over] = [{ objects: 0, bytes: 0 }, new AbortController()];
  const end = clock.now().getTime() + turn;
  const onObject = (_key: string, size: number): void => {
    copied.objects += 1;
    copied.bytes += size;
    if (copied.objects >= OBJECTS || clock.now().getTime() >= end) over.abort(OVER);
  };
  const done = await isComplete(copyAll(vault, second, { signal: over.signal, onObject, large }));
  journal.note('copied', { done, ...copied });
  const snapshots = done ? await lackingCopies(vault, second, SNAPSHOTS) : [];
  return { done, ...copied, snapshots, lookUntil: later(clock.now(), LOOK_MINUTES) };
}

/** Reason of the signal: the turn ends, and that is no error. */
const OVER = Symbol('the turn is over');

async function isComplete(copying: Promise<unknown>): Promise<boolean> {
  try {
    await copying;
    return true;
  } catch (reason) {
    if (reason === OVER) return false;
    throw reason;
  }
}
