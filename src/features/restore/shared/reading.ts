import type { Facts } from '../../../core/sets/facts.ts';
import {
  type ComponentReading,
  evaluateInvariants,
  getReadingIfKnown,
  matchesCapturedPositions,
  OrderViolated,
  type Reading,
} from '../../../core/sets/positions.ts';
import type { EndReceipt } from '../../../core/sets/receipts.ts';
import type { SetVerification } from '../../../vault/sets/verify-set.ts';
import type { VerifiedSet } from '../../../vault/verify/verified-set.ts';
import { RestoredDiffers, SetNotProven } from './errors.ts';

/** The parts of a protocol that a restore needs: how to read positions, and their invariants. */
export type RestoreProtocol = Pick<
  NonNullable<SetVerification['protocol']>,
  'name' | 'laws' | 'sameIdentity' | 'positions' | 'contents'
>;

/** A restored component, with its readings at the capture and now. */
export interface RestoredReading extends ComponentReading {
  readonly attested: Reading | undefined;
  /** For a physical backup: the reading after it. */
  readonly attestedAfter?: Reading | undefined;
}

type Attested = Pick<RestoredReading, 'attested' | 'attestedAfter'>;

export const getAttestedPositions = (end: EndReceipt | undefined): Attested => ({
  attested: end?.reading,
  attestedAfter: end?.physical?.after,
});

/** The node that a component was captured from. Undefined if its reading has no identity. */
export function findCapturedNode({ proof }: VerifiedSet, component: string) {
  const { start, end } = proof.receipts.get(component) ?? {};
  const identity = getReadingIfKnown(end?.value.reading)?.identity ?? undefined;
  if (start === undefined || end === undefined || identity === undefined) return undefined;
  return { old: { identity, at: start.value.source.at }, endedAt: end.value.endedAt };
}

/** How a restored database's positions differ from those of its backup. Undefined if they match. */
export function describePositionMismatch(reading: Reading | undefined, { attested, attestedAfter }: Attested) {
  if (attested && reading && matchesCapturedPositions(attested, attestedAfter, reading)) return undefined;
  const when = attestedAfter ? `before its backup, and ${formatReading(attestedAfter)} after it` : 'in the backup';
  return `its position is ${formatReading(reading)}, but was ${formatReading(attested)} ${when}`;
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
 * with the cause `OrderViolated` for a fork, or `SetNotProven` if the verdict is unknown and that is not accepted.
 */
export function assertRestoredPositions(
  set: string,
  restored: readonly RestoredReading[],
  { laws, sameIdentity }: RestoreProtocol,
  acceptsUnproven: boolean,
): void {
  for (const each of restored) {
    const mismatch = each.attested && describePositionMismatch(each.reading, each);
    if (mismatch !== undefined) throw new RestoredDiffers(each.component, mismatch);
  }
  const verdict = evaluateInvariants({
    laws,
    sameIdentity,
    readings: restored,
    allowsUnrelated: true,
    allowsLead: true,
  });
  if (verdict.status === 'violated') {
    const cause = new OrderViolated(verdict.violations.join('; '), 'Use another backup.');
    throw new RestoredDiffers(`backup ${set}`, cause.message, cause);
  }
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
