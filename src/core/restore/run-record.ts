import * as z from 'zod';
import { Instant, NodeName } from '../names.ts';
import { openNotes } from './notes/notes.ts';
import { UNDONE_PLAN } from './notes/run.ts';
import { PointChoice } from './point-choice.ts';

/** The options of `restore run` that its plan does not have. A run that continues uses them again. */
export const RecoveryOptions = z.strictObject({
  datadir: z.string().optional(),
  binary: z.string().optional(),
  genesis: z.string().optional(),
  accept: z.array(z.string()).optional(),
  /** The corrections of `--use`: classes, groups and keys. */
  classes: z.array(z.string()).optional(),
  /** Absent for a saved plan, whose points never change. */
  points: PointChoice.optional(),
});
export type RecoveryOptions = z.infer<typeof RecoveryOptions>;

/** `ran`: by our action. `seen`: by its check. `confirmed`: a person has said so, and no check could tell. */
export const StepOutcome = z.enum(['ran', 'seen', 'confirmed', 'skipped']);
export type StepOutcome = z.infer<typeof StepOutcome>;

/** The progress of `restore run`. Each record replaces the one before. */
export const RunRecord = z.strictObject({
  /** Counts a node's records. Of two with one number the first counts, so only one process can continue a run. */
  turn: z.int().min(1),
  state: z.enum(['running', 'stopped', 'finished', 'abandoned']),
  holder: z.string(),
  nodes: z.array(NodeName).min(1),
  startedAt: Instant,
  /** When the ledger moved again. */
  recoveredAt: Instant.optional(),
  /** Where the plan was last read. */
  file: z.string(),
  options: RecoveryOptions,
  steps: z.array(z.strictObject({ id: z.string(), how: StepOutcome, at: Instant })),
  /** What a step has noted for later ones. Never a secret. Read and change them only through `openNotes`. */
  notes: z.record(z.string(), z.string()),
  /** In a run's first record: the plan's files, for another machine. Base64 of gzipped JSON. */
  files: z.strictObject({ isEncrypted: z.boolean(), data: z.string() }).optional(),
});
export type RunRecord = z.infer<typeof RunRecord>;

export const findOutcome = ({ steps }: Pick<RunRecord, 'steps'>, step: string): StepOutcome | undefined =>
  steps.find(({ id }) => id === step)?.how;

export const isUndoRun = (record: Pick<RunRecord, 'notes'>): boolean => openNotes(record).has(UNDONE_PLAN);

export const PAUSE_STEP = 'pause-backups';
export const RESUME_STEP = 'resume-backups';

/** The `begun` entry in each node's log repeats this for its backups, which read only that log. */
export const isPausingBackups = (record: Pick<RunRecord, 'steps'>): boolean =>
  findOutcome(record, PAUSE_STEP) !== undefined && findOutcome(record, RESUME_STEP) === undefined;
