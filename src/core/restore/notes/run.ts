import * as z from 'zod';
import { defineNote, defineNoteFamily, FLAG, joinedBy, jsonOf, NUMBER, TEXT } from './define.ts';

// The notes about a run as a whole: its request, its progress and its outcome.

/** The options with which the run began, as one text. It is only compared with that of a later request. */
export const REQUESTED_CHOICE = defineNote('choice', TEXT);

/** In the record of an undo: the digest of the plan that it takes back. */
export const UNDONE_PLAN = defineNote('undoes', TEXT);

/** By the name of a renamed node's backups: its name in the config. */
export const CURRENT_NAME = defineNoteFamily('renamed ', TEXT);

/** The synchronizer's ledger-time tolerance, if the request gave one. */
export const TOLERANCE_SECONDS = defineNote('tolerance', NUMBER);

/** By the description of data with another identity: a person has agreed to set it aside. */
export const SET_ASIDE_ALLOWED = defineNoteFamily('set aside: ', FLAG);

/** By runner: the databases in RDS whose positions it has read. */
export const READABLE_DATABASES = defineNoteFamily('readable by ', joinedBy(','));

export type TitledStep = Readonly<Record<'id' | 'title', string>>;

const STEP_PAIRS = jsonOf(z.array(z.tuple([z.string(), z.string()])));

/** All steps of the run, for a reader that has neither its plan nor its config. */
export const ALL_STEPS = defineNote<readonly TitledStep[]>('steps', {
  write: (steps) => STEP_PAIRS.write(steps.map(({ id, title }) => [id, title])),
  read: (text) => STEP_PAIRS.read(text)?.map(([id, title]) => ({ id, title })),
});

export interface OpenStep extends TitledStep {
  /** `number` counts from 1, and is 0 for a wait that is not in the list of steps. */
  readonly place?: Readonly<Record<'number' | 'of', number>>;
}

const OPEN_STEP_KEY = 'open step';

/** The step at which the run works or waits. */
export const OPEN_STEP = defineNote<OpenStep>(OPEN_STEP_KEY, {
  write: ({ id, title, place }) =>
    place === undefined ? `${id} (${title})` : `${id} (${place.number} of ${place.of}: ${title})`,
  read: (text) => {
    const [, id, number, of, title = ''] = /^(\S+) \((?:(\d+) of (\d+): )?(.*)\)$/s.exec(text) ?? [];
    if (id === undefined) return undefined;
    return number === undefined ? { id, title } : { id, title, place: { number: Number(number), of: Number(of) } };
  },
});

/** The same note as a line for people, in whatever form a release has written it. */
export const OPEN_STEP_LINE = defineNote(OPEN_STEP_KEY, TEXT);

/** The id of the open step, if no check can tell that it is done, so that it needs `--done`. */
export const STEP_TO_CONFIRM = defineNote('open step done', TEXT);

/** By check: its title, if it let the run continue although it could not be made. An empty title withdraws that. */
export const UNMADE_CHECK = defineNoteFamily('unchecked ', TEXT);

/** By check or database: the commits that it has shown to be lost. An empty text withdraws that. */
export const KNOWN_LOSS = defineNoteFamily('lost ', TEXT);

/** What a recovery rests on. Results have these fields too. */
export const RecoveryOutcome = z.object({
  /** `observed`: Ledgerhold has made every check. `confirmed`: it has not made those in `unchecked`. */
  outcome: z.enum(['observed', 'confirmed']),
  /** The checks that a person has confirmed or skipped, or that could not be made. */
  unchecked: z.array(z.object({ id: z.string(), title: z.string() })),
  /** The commits that were seen to be only in the old databases. */
  lost: z.array(z.string()),
});
export type RecoveryOutcome = z.infer<typeof RecoveryOutcome>;

/** Set when the run finishes. */
export const FINAL_OUTCOME = defineNote('outcome', jsonOf(RecoveryOutcome));
