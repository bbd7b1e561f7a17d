import { formatCount } from '../text/format-count.ts';
import { formatIsoMicroseconds } from '../text/format-counter.ts';
import type { BoundaryCause } from './boundaries.ts';
import type { ComponentHistory, LedgerHistory } from './json.ts';
import type { HistoryUnit, Span } from './range.ts';

/** An offset, or a sequencer's time to the second. */
export const formatHistoryPosition = (position: bigint, unit: HistoryUnit): string =>
  unit === 'offset' ? String(position) : (formatIsoMicroseconds(position)?.replace(/\.\d+/, '') ?? String(position));

/** Such as `offsets 1 to 50`, or `events up to 2026-11-21T04:00:00Z`. A limit that is not known is left out. */
export function formatSpan({ after, to }: { [Limit in keyof Span]: bigint | undefined }, unit: HistoryUnit): string {
  const noun = unit === 'offset' ? 'offsets' : 'events';
  const isOpen = after === undefined || (unit !== 'offset' && after === 0n);
  const first = isOpen ? undefined : formatHistoryPosition(after + 1n, unit);
  const last = to === undefined ? undefined : formatHistoryPosition(to, unit);
  if (first === undefined) return last === undefined ? `all ${noun}` : `${noun} up to ${last}`;
  return last === undefined ? `${noun} from ${first} on` : `${noun} ${first} to ${last}`;
}

export const BOUNDARY_WORDS: Readonly<Record<BoundaryCause, string>> = {
  recovery: 'a recovery',
  identity: 'a change of identity',
  migration: 'a migration',
  rollback: 'a rollback',
  database: 'a replacement of the database',
  synchronizer: 'a change of synchronizer',
};

const toBigInt = (position: string | null): bigint | undefined => (position === null ? undefined : BigInt(position));

/** Like `formatSpan`, for a range in JSON. */
export const formatRange = (range: Record<keyof Span, string | null>, { unit }: ComponentHistory): string =>
  formatSpan({ after: toBigInt(range.after), to: toBigInt(range.to) }, unit);

export function describeHistoryStatus({ node, status, components }: LedgerHistory): string {
  const gaps = components.flatMap(({ stretches }) => stretches.flatMap((stretch) => stretch.gaps));
  if (status === 'unknown') return `It is not known whether the backups of ${node} have its whole history.`;
  if (status === 'gaps')
    return `The history of ${node} has ${formatCount(gaps.filter(({ counts }) => counts).length, 'gap')}.`;
  if (gaps.length === 0) return `The backups of ${node} have its whole history.`;
  const isAtStart = gaps.every(({ cause }) => cause === 'start');
  return `The history of ${node} has no gap ${isAtStart ? 'since its oldest backup' : 'in the part that must be kept'}.`;
}
