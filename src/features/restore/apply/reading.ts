import type { Facts } from '../../../core/sets/facts.ts';
import {
  type ComponentReading,
  evaluateInvariants,
  matchesRecordedReading,
  type Reading,
} from '../../../core/sets/positions.ts';
import type { SetVerification } from '../../../vault/sets/verify-set.ts';
import { RestoredDiffers, SetNotProven } from './errors.ts';

/** The parts of a protocol that a restore needs: how to read positions, and their invariants. */
export type RestoreProtocol = Pick<
  NonNullable<SetVerification['protocol']>,
  'laws' | 'sameIdentity' | 'positions' | 'contents'
>;

/** A restored component, with its readings at the capture and now. */
export interface RestoredReading extends ComponentReading {
  readonly attested: Reading | undefined;
}

/** The reading of a restored database. Throws `RestoredDiffers` if it is certainly not a database of that role. */
export function parseReadingOrThrow(
  component: string,
  role: string,
  facts: Facts,
  { positions }: RestoreProtocol,
): Reading {
  const reading = positions.read(role, facts);
  if (reading.status === 'refused') throw new RestoredDiffers(component, reading.reason);
  return reading;
}

/**
 * Compares the readings with those at the capture, and checks the ledger's invariants again. Throws `RestoredDiffers`,
 * or `SetNotProven` if the verdict is unknown and that is not accepted.
 */
export function assertReadingsMatchCaptureAndInvariants(
  set: string,
  restored: readonly RestoredReading[],
  { laws, sameIdentity }: RestoreProtocol,
  acceptsUnproven: boolean,
): void {
  for (const { component, attested, reading } of restored) {
    if (attested === undefined || (reading !== undefined && matchesRecordedReading(attested, reading))) continue;
    throw new RestoredDiffers(
      component,
      `it says ${formatReading(reading)}, and said ${formatReading(attested)} when it was captured`,
    );
  }
  const verdict = evaluateInvariants({ laws, sameIdentity, readings: restored });
  if (verdict.status === 'violated') throw new RestoredDiffers(`backup ${set}`, verdict.violations.join('; '));
  if (verdict.status === 'unknown' && !acceptsUnproven) throw new SetNotProven(set, verdict.reasons);
}

export function formatReading(reading: Reading | undefined): string {
  if (reading === undefined) return 'nothing';
  if (reading.status === 'unknown') return `"${reading.reason}"`;
  const counters = reading.counters.map(
    ({ name, scope, value }) => `${name}${scope === undefined ? '' : ` of ${scope}`} ${value}`,
  );
  return [reading.identity ?? 'no identity', ...counters].join(', ');
}
