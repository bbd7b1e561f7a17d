import type { Facts } from '#core/sets/facts.ts';
import { getReadingIfKnown, type Reading } from '#core/sets/positions.ts';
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
