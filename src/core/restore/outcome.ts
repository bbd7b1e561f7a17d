import * as z from 'zod';
import type { Instant } from '../names.ts';
import { tryParseJson } from '../parsing/json.ts';
import { findOutcome, type RunRecord } from './run-record.ts';
import { getAnsweredDoubt } from './step-states.ts';
import type { RecoveryStep } from './steps.ts';

/** What a recovery rests on. Results have these fields, and the record has them in a note, which earlier releases ignore. */
export const RecoveryOutcome = z.object({
  /** `observed`: Ledgerhold has made every check. `confirmed`: it has not made those in `unchecked`. */
  outcome: z.enum(['observed', 'confirmed']),
  /** The checks that a person has confirmed or skipped, or that could not be made. */
  unchecked: z.array(z.object({ id: z.string(), title: z.string() })),
  /** The commits that were seen to be only in the old databases. */
  lost: z.array(z.string()),
});
export type RecoveryOutcome = z.infer<typeof RecoveryOutcome>;

type Progress = Pick<RunRecord, 'steps' | 'notes'>;
type Steps = readonly RecoveryStep<never>[];

const OUTCOME_NOTE = 'outcome';
const UNCHECKED_PREFIX = 'unchecked ';
const LOST_PREFIX = 'lost ';

/** For a check that lets the run continue although it could not be made. An empty title withdraws that. */
export function noteUnchecked(notes: RunRecord['notes'], id: string, title: string): void {
  notes[UNCHECKED_PREFIX + id] = title;
}

export function noteLoss(notes: RunRecord['notes'], id: string, text: string): void {
  notes[LOST_PREFIX + id] = text;
}

export const hasNotedLoss = (notes: RunRecord['notes'], id: string): boolean => LOST_PREFIX + id in notes;

const listNoted = (notes: RunRecord['notes'], prefix: string) =>
  Object.entries(notes).flatMap(([key, title]) =>
    key.startsWith(prefix) && title !== '' ? { id: key.slice(prefix.length), title } : [],
  );

const isUnobserved = (record: Progress, id: string): boolean =>
  ['confirmed', 'skipped'].includes(findOutcome(record, id) ?? '');

/** The outcome of the steps so far. A conditional step is only a reminder, and no check. */
export function assessOutcome(steps: Steps, record: Progress): RecoveryOutcome {
  const ofSteps = steps.filter(({ id, isConditional }) => isConditional !== true && isUnobserved(record, id));
  const ofConditions = steps
    .flatMap(({ requires = [] }) => requires)
    .filter(({ id, answeredBy = id }) => getAnsweredDoubt(record.notes, id) && !isUnobserved(record, answeredBy))
    .map(({ id, title }) => ({ id, title: `Make sure that ${title}` }));
  const all = [...ofSteps, ...ofConditions, ...listNoted(record.notes, UNCHECKED_PREFIX)];
  const unchecked = [...new Map(all.map(({ id, title }) => [id, { id, title }])).values()];
  const lost = listNoted(record.notes, LOST_PREFIX).map(({ title }) => title);
  return { outcome: unchecked.length === 0 ? 'observed' : 'confirmed', unchecked, lost };
}

/** The change that finishes a record. It has a `recoveredAt` only if every wait for the ledger has ended by its check. */
export function concludeRun(steps: Steps, record: Progress): Partial<RunRecord> {
  record.notes[OUTCOME_NOTE] = JSON.stringify(assessOutcome(steps, record));
  const waits = record.steps.filter(({ id }) => steps.some((step) => step.id === id && step.endsOutage === true));
  const last = waits.at(-1);
  const isObserved = last !== undefined && !waits.some(({ id }) => isUnobserved(record, id));
  return { state: 'finished', ...(isObserved && { recoveredAt: last.at }) };
}

/**
 * Reads the outcome from a record. `resumedAt`: when the ledger was seen to advance. An open run, and one of an earlier
 * release, has only the ids of its steps, and its `recoveredAt` may rest on a confirmation.
 */
export function readRecoveryOutcome(
  record: Progress & Pick<RunRecord, 'recoveredAt'>,
): RecoveryOutcome & { readonly resumedAt: Instant | undefined } {
  const stored = RecoveryOutcome.safeParse(tryParseJson(record.notes[OUTCOME_NOTE])).data;
  if (stored !== undefined) return { ...stored, resumedAt: record.recoveredAt };
  const steps = record.steps.map(({ id }) => ({ id, title: id, action: 'person' as const }));
  const derived = assessOutcome(steps, record);
  return { ...derived, resumedAt: derived.outcome === 'observed' ? record.recoveredAt : undefined };
}

/** The first sentence of a result, without its period. It claims no start and no recovery that nobody has seen. */
export function describeEnd(
  nodes: readonly string[],
  { unchecked }: { readonly unchecked: Readonly<RecoveryOutcome['unchecked']> },
  { hasResumed, isUndo }: { readonly hasResumed: boolean; readonly isUndo: boolean },
): string {
  const names = nodes.join(', ');
  if (isUndo) return `Returned ${names} to the old databases`;
  if (hasResumed || unchecked.length === 0) return `Recovered ${names}`;
  const isStartUnseen = unchecked.some(({ id }) => /^(start|up)\b/.test(id));
  return `${isStartUnseen ? 'Restored' : 'Restored and started'} ${names}`;
}

export const UNCHECKED_TITLE = 'Nobody has checked these, so the outcome is confirmed, and not observed:';
