import type { Instant } from '../names.ts';
import type { NoteFamily } from './notes/define.ts';
import { ANSWERED_DOUBT } from './notes/loop.ts';
import { openNotes, type RunNotes } from './notes/notes.ts';
import { FINAL_OUTCOME, KNOWN_LOSS, type RecoveryOutcome, UNMADE_CHECK } from './notes/run.ts';
import { findOutcome, type RunRecord } from './run-record.ts';
import type { RecoveryStep } from './steps.ts';

type Progress = Pick<RunRecord, 'steps' | 'notes'>;
type Steps = readonly RecoveryStep<never>[];

/** Leaves out the notes that were withdrawn. */
const listNoted = (notes: RunNotes, family: NoteFamily<string>) =>
  notes.listSubjects(family).flatMap((id) => {
    const title = notes.get(family, id) ?? '';
    return title === '' ? [] : { id, title };
  });

const isUnobserved = (record: Progress, id: string): boolean =>
  ['confirmed', 'skipped'].includes(findOutcome(record, id) ?? '');

/** The outcome of the steps so far. A conditional step is only a reminder, and no check. */
export function assessOutcome(steps: Steps, record: Progress): RecoveryOutcome {
  const notes = openNotes(record);
  const ofSteps = steps.filter(({ id, isConditional }) => isConditional !== true && isUnobserved(record, id));
  const ofConditions = steps
    .flatMap(({ requires = [] }) => requires)
    .filter(({ id, answeredBy = id }) => notes.get(ANSWERED_DOUBT, id) && !isUnobserved(record, answeredBy))
    .map(({ id, title }) => ({ id, title: `Make sure that ${title}` }));
  const all = [...ofSteps, ...ofConditions, ...listNoted(notes, UNMADE_CHECK)];
  const unchecked = [...new Map(all.map(({ id, title }) => [id, { id, title }])).values()];
  const lost = listNoted(notes, KNOWN_LOSS).map(({ title }) => title);
  return { outcome: unchecked.length === 0 ? 'observed' : 'confirmed', unchecked, lost };
}

/** The change that finishes a record. It has a `recoveredAt` only if every wait for the ledger has ended by its check. */
export function concludeRun(steps: Steps, record: Progress): Partial<RunRecord> {
  openNotes(record).set(FINAL_OUTCOME, assessOutcome(steps, record));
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
  const stored = openNotes(record).get(FINAL_OUTCOME);
  if (stored !== undefined) return { ...stored, resumedAt: record.recoveredAt };
  const steps = record.steps.map(({ id }) => ({ id, title: id, action: 'person' as const }));
  const derived = assessOutcome(steps, record);
  return { ...derived, resumedAt: derived.outcome === 'observed' ? record.recoveredAt : undefined };
}

/** Begins the id of the step that waits until a node's apps read the ledger, and of its check for each app. */
export const APP_READING_STEP = 'reads-';

/** The first sentence of a result, without its period. It claims no start and no recovery that nobody has seen. */
export function describeEnd(
  nodes: readonly string[],
  { unchecked }: { readonly unchecked: Readonly<RecoveryOutcome['unchecked']> },
  { hasResumed, isUndo }: { readonly hasResumed: boolean; readonly isUndo: boolean },
): string {
  const names = nodes.join(', ');
  if (isUndo) return `Returned ${names} to the old databases`;

  const isAppUnseen = unchecked.some(({ id }) => id.startsWith(APP_READING_STEP));
  if (hasResumed && isAppUnseen) return `Recovered ${names}, but an app was not seen to read the ledger`;
  if (hasResumed || unchecked.length === 0) return `Recovered ${names}`;

  const isStartUnseen = unchecked.some(({ id }) => /^(start|up)\b/.test(id));
  return `${isStartUnseen ? 'Restored' : 'Restored and started'} ${names}`;
}

export const UNCHECKED_TITLE = 'Nobody has checked these, so the outcome is confirmed, and not observed:';
