import type { Facts } from '#core/sets/facts.ts';
import { getReadingIfKnown, type Reading } from '#core/sets/positions.ts';
import type { ReadingResult } from '#protocols/shared/tables.ts';
import type { SetVerification } from '#vault/sets/verify-set.ts';
import type { VerifiedSet } from '#vault/verify/verified-set.ts';
import { RestoredDiffers } from './errors.ts';

export {
  assertRestoredPositions,
  describePositionMismatch,
  formatReading,
  getAttestedPositions,
  type RestoredReading,
} from '#vault/sets/restored-positions.ts';

/** The parts of a protocol that a restore needs: how to read positions, and their invariants. */
export type RestoreProtocol = Pick<
  NonNullable<SetVerification['protocol']>,
  'name' | 'laws' | 'sameIdentity' | 'positions' | 'contents'
>;

/** The node that a component was captured from. Undefined if its reading has no identity. */
export function findCapturedNode({ proof }: VerifiedSet, component: string) {
  const { start, end } = proof.receipts.get(component) ?? {};
  const identity = getReadingIfKnown(end?.value.reading)?.identity ?? undefined;
  if (start === undefined || end === undefined || identity === undefined) return undefined;
  return { old: { identity, at: start.value.source.at }, endedAt: end.value.endedAt };
}

/** The reading of a restored database. Throws like `requireReading`. */
export function parseReadingOrThrow(
  component: string,
  role: string,
  facts: Facts,
  { positions }: RestoreProtocol,
): Reading {
  return requireReading(component, positions.read(role, facts));
}

/** Throws `RestoredDiffers` if the restored database is certainly not one of its role. */
export function requireReading(component: string, reading: ReadingResult): Reading {
  if (reading.status === 'refused') throw new RestoredDiffers(component, reading.reason);
  return reading;
}
