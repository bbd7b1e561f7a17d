import type { Facts } from '../../../core/sets/facts.ts';
import {
  areReadingsConsistent,
  type ComponentReading,
  evaluateInvariants,
  type Reading,
} from '../../../core/sets/positions.ts';
import type { SetVerification } from '../../../vault/sets/verify-set.ts';
import { RestoredDiffers, SetNotProven } from './errors.ts';

/** The parts of a protocol that a restore needs: how to read positions, and their invariants. */
export type Meaning = Pick<
  NonNullable<SetVerification['protocol']>,
  'laws' | 'sameIdentity' | 'positions' | 'contents'
>;

/** A restored component, with its readings at the capture and now. */
export interface Restored extends ComponentReading {
  readonly attested: Reading | undefined;
}

/** The reading of a restored database. Throws `RestoredDiffers` if it is certainly not a database of that role. */
export function readingOf(component: string, role: string, facts: Facts, { positions }: Meaning): Reading {
  const reading = positions.read(role, facts);
  if (reading.status === 'refused') throw new RestoredDiffers(component, reading.reason);
  return reading;
}

/**
 * Compares the readings with those at the capture, and checks the ledger's invariants again. Throws `RestoredDiffers`,
 * or `SetNotProven` if the verdict is unknown and that is not accepted.
 */
export function checkMeaning(
  set: string,
  restored: readonly Restored[],
  { laws, sameIdentity }: Meaning,
  doubtAccepted: boolean,
): void {
  for (const { component, attested, reading } of restored) {
    if (attested === undefined || (reading !== undefined && areReadingsConsistent(attested, reading))) continue;
    throw new RestoredDiffers(
      component,
      `it says ${readingText(reading)}, and said ${readingText(attested)} when it was captured`,
    );
  }
  const verdict = evaluateInvariants({ laws, sameIdentity, readings: restored });
  if (verdict.status === 'violated') throw new RestoredDiffers(`set ${set}`, verdict.violations.join('; '));
  if (verdict.status === 'unknown' && !doubtAccepted) throw new SetNotProven(set, verdict.reasons);
}

export function readingText(reading: Reading | undefined): string {
  if (reading === undefined) return 'nothing';
  if (reading.status === 'unknown') return `"${reading.reason}"`;
  const counters = reading.counters.map(
    ({ name, scope, value }) => `${name}${scope === undefined ? '' : ` of ${scope}`} ${value}`,
  );
  return [reading.identity ?? 'no identity', ...counters].join(', ');
}
