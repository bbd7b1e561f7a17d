import {
  type ComponentReading,
  evaluateInvariants,
  matchesCapturedPositions,
  OrderViolated,
  type Reading,
} from '#core/sets/positions.ts';
import type { EndReceipt } from '#core/sets/receipts.ts';
import { formatCounterName, formatCounterValue } from '#core/text/format-counter.ts';
import type { Protocol } from '#protocols/protocol.ts';
import { RestoredDiffers, SetNotProven } from './restorable.ts';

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

/** How a restored database's positions differ from those of its backup. Undefined if they match. */
export function describePositionMismatch(reading: Reading | undefined, { attested, attestedAfter }: Attested) {
  if (attested && reading && matchesCapturedPositions(attested, attestedAfter, reading)) return undefined;
  const when = attestedAfter ? `before its backup, and ${formatReading(attestedAfter)} after it` : 'in the backup';
  return `its position is ${formatReading(reading)}, but was ${formatReading(attested)} ${when}`;
}

/**
 * Compares the readings with those at the capture, and checks the ledger's invariants again. Throws `RestoredDiffers`,
 * with the cause `OrderViolated` for a fork, or `SetNotProven` if the verdict is unknown and that is not accepted.
 */
export function assertRestoredPositions(
  set: string,
  restored: readonly RestoredReading[],
  { laws, sameIdentity }: Pick<Protocol, 'laws' | 'sameIdentity'>,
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
    ({ name, scope, value, unit }) =>
      `${formatCounterName(name, unit)}${scope === undefined ? '' : ` of ${scope}`} ${formatCounterValue(value, unit)}`,
  );
  return [reading.identity ?? 'no identity', ...counters].join(', ');
}
