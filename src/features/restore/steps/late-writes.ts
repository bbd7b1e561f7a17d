import { tryRead } from '#core/errors.ts';
import { formatIsoSeconds } from '#core/names.ts';
import { listReaderSourcePairs, listRestoredDatabases } from '#core/restore/network-plan.ts';
import type { WriteMark } from '#core/restore/notes/databases.ts';
import {
  LAST_COMMITS_LOGGED,
  POINTS_CHOSEN,
  POINTS_REVIEWED,
  READ_AFTER_SWITCH,
  RESTARTED_AT,
  RESTORE_REPEATS,
  RESTORE_STATUS,
  RESTORED_AT,
  STOPPED_AT_MS,
  WRITE_MARK,
} from '#core/restore/notes/databases.ts';
import { SHOWN_FAILURE } from '#core/restore/notes/loop.ts';
import type { RunNotes } from '#core/restore/notes/notes.ts';
import { KNOWN_LOSS, UNMADE_CHECK } from '#core/restore/notes/run.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import { listRdsTargets, type RdsTarget } from '#core/restore/rds.ts';
import { cannotTell, DONE, notDone, type StepCheck } from '#core/restore/steps.ts';
import { DOWN_STATUSES } from '#core/snapshots/rds.ts';
import { findConfiguredContext } from '../../shared/context.ts';
import { findInRds } from '../../shared/databases/rds-database.ts';
import { DatabaseSilent } from '../../shared/logins/database-access.ts';
import type { Recovering } from '../contracts/kind.ts';
import type { RunCondition, RunState } from '../contracts/recovery.ts';
import { digestText, isWaived, takeShownFailure } from '../shared/confirmations.ts';
import { getSetName } from '../shared/step-ids.ts';
import { type ConfiguredPart, listConfiguredDatabasesWithInvariants, listInvariants } from '../survey/parts.ts';
import { describeReview, PlanSuperseded } from './points.ts';
import { isWrittenSince, readWriteMark } from './write-marks.ts';

/*
 * A restore in RDS takes hours, and the old database stays writable meanwhile. A restore to the end of the log promises
 * every commit, so the old database is read again before each step that gives it up.
 */

const ID = 'late-writes';
const TITLE = 'the old databases have no commit that the restore lacks';

/** A writer that comes back a third time has a cause that a person must remove. */
const MAX_REPEATS = 2;

const REMEDY = `To keep those commits, stop every writer, run \`ledgerhold restore run --abandon\` if the recovery has begun, and start again after five minutes, when the log has them. To give them up, add --done ${ID}.`;

interface OldDatabase {
  readonly part: ConfiguredPart;
  readonly plan: RestorePlan;
  readonly target: RdsTarget;
  /** The point in time of its restore, in milliseconds since 1970. */
  readonly at: number;
  /** Its point is before its source's on purpose, and it catches up from there. */
  readonly isReader: boolean;
}

interface LateWrite {
  readonly text: string;
  /** The wait for the log would cover it. */
  readonly isRecoverable: boolean;
}

/** The conditions before the first change, before the data steps and the switch, and before the start. */
export function listLateWriteConditions(
  recovering: Recovering,
): Record<'first' | 'unswitched' | 'switched', RunCondition[]> {
  const all = listOldDatabases(recovering);
  const define = (read: RunCondition['read']) =>
    all.length === 0 ? [] : [{ id: ID, title: TITLE, remedy: REMEDY, read }];
  const unswitched = define((run) => checkOldDatabases(run, recovering, all));
  return {
    // The points of a saved or approved plan never move, so the loss is known before the stop.
    first: recovering.source.options?.points === undefined ? unswitched : [],
    unswitched,
    switched: define((run) => noteWritesDuringSwitch(run, all)).map((each) => ({ ...each, id: `${ID}-noted` })),
  };
}

/** Empty unless the plan was made for the end of the logs: an explicit time keeps its point. */
export function listLogEndTargets({ source, sets }: Recovering) {
  const plans = sets.map(({ plan }) => plan);
  if (source.options?.points?.at !== 'latest' && !plans.some(({ isToLogEnd }) => isToLogEnd)) return [];

  return plans.flatMap((plan) =>
    listRdsTargets(plan).flatMap(([component, target]) =>
      target.log === undefined ? [] : { plan, component, target, at: Date.parse(target.log.to) },
    ),
  );
}

function listOldDatabases(recovering: Recovering): OldDatabase[] {
  const ctx = findConfiguredContext(recovering.source.ctx);
  const targets = listLogEndTargets(recovering);
  if (ctx === undefined || targets.length === 0) return [];

  const configured = listConfiguredDatabasesWithInvariants(ctx);
  const restored = targets.flatMap(({ component, ...old }) => {
    const part = configured.find(({ id }) => id === `${old.plan.node}/${component}`);
    return part === undefined ? [] : { ...old, part };
  });
  const parts = restored.map(({ part }) => part);
  const readers = listReaderSourcePairs(parts, listInvariants(parts)).map(([reader]) => reader);
  return restored.map((each) => ({ ...each, isReader: readers.includes(each.part.id) }));
}

async function checkOldDatabases(
  run: RunState,
  recovering: Recovering,
  all: readonly OldDatabase[],
): Promise<StepCheck> {
  const isReviewed = recovering.source.options?.points !== undefined;
  const live: OldDatabase[] = [];
  for (const old of all) if (await isStillLive(run, old)) live.push(old);
  const late: LateWrite[] = [];
  for (const old of live) late.push(...(await findLateWrites(run, old, isReviewed)));
  if (late.length === 0) return DONE;
  const text = late.map((each) => each.text).join('; ');
  // A dry run must still give the input that continues.
  if (run.isDryRun === true) return cannotTell(`${text}. ${REMEDY}`);
  const isRecoverable = live.length === all.length && late.every((each) => each.isRecoverable);
  const superseded = isRecoverable ? supersedePlan(run, recovering, all, text) : undefined;
  if (superseded !== undefined) throw superseded;
  return notDone(text);
}

/** Whether it runs, and has the name by which the node reaches it. */
async function isStillLive({ ctx }: RunState, { part, target: { replaces } }: OldDatabase): Promise<boolean> {
  const { found } = await findInRds(ctx, part);
  if (found === undefined || [...DOWN_STATUSES, 'renaming'].includes(found.status)) return false;
  return replaces === undefined || found.resourceId === replaces.resourceId;
}

const noteUnread = ({ notes }: RunState, { id }: ConfiguredPart, when: string): void =>
  notes.set(UNMADE_CHECK, `${ID}-${id}`, `Make sure that nothing wrote to the old ${id} ${when}`);

const isLossAccepted = ({ done }: RunState): boolean => done?.includes(ID) === true;

/** A `--done` for a silent database does not give up the commits that it then shows, because nobody has seen them yet. */
const areCommitsGivenUp = (run: RunState, { id }: ConfiguredPart): boolean =>
  !takeShownFailure(run, `${ID}-${id}`) && isLossAccepted(run);

const describePoint = ({ at }: OldDatabase): string => `after ${formatIsoSeconds(at)}, to which it is restored`;

/** Leaves out the loss that a person has accepted, and notes it for the result. */
async function findLateWrites(run: RunState, old: OldDatabase, isReviewed: boolean): Promise<LateWrite[]> {
  const { part } = old;
  const mark = await readCurrentMark(run, part);
  const before = run.notes.get(WRITE_MARK, part.id);
  // Only a mark from before the point shows every later write.
  if (mark === undefined || before?.rows === undefined) noteUnread(run, part, 'after its point in time');

  return mark === undefined ? judgeByRestart(run, old) : judgeByMarks(run, old, { before, mark }, isReviewed);
}

/** A database that has stopped answering holds the run up, unless a person has accepted the loss. */
async function readCurrentMark(run: RunState, part: ConfiguredPart): Promise<WriteMark | undefined> {
  try {
    return await readWriteMark(run, part);
  } catch (error) {
    if (!(error instanceof DatabaseSilent)) throw error;
    if (isWaived(run, ID, part.id)) return undefined;

    run.notes.set(SHOWN_FAILURE, `${ID}-${part.id}`, digestText(error.message));
    throw new DatabaseSilent(`${error.message}. To continue without this check, add --done ${ID}`, error.remedy);
  }
}

/** For a database that cannot be read, the only sign of a write is that its node ran again. */
function judgeByRestart(run: RunState, old: OldDatabase): LateWrite[] {
  const { notes } = run;
  const { part, at } = old;
  const restartedAt = notes.get(RESTARTED_AT, part.node);
  const hasRunAgain = restartedAt !== undefined && restartedAt.getTime() > at;
  if (!hasRunAgain || notes.has(KNOWN_LOSS, part.id)) return [];

  const text = `${part.node} ran again, so the old ${part.id} may have commits ${describePoint(old)}`;
  if (!isLossAccepted(run)) return [{ text, isRecoverable: false }];

  notes.set(KNOWN_LOSS, part.id, text);
  return [];
}

/** Unless it finds a write that holds the run up, the next look compares with `mark`. */
function judgeByMarks(
  run: RunState,
  old: OldDatabase,
  { before, mark }: { readonly before: WriteMark | undefined; readonly mark: WriteMark },
  isReviewed: boolean,
): LateWrite[] {
  const { notes } = run;
  const { part, at, target } = old;
  const eventAt = mark.eventAt ?? 0;
  const hasLateEvent = eventAt > at && !old.isReader;
  const isWritten = before !== undefined && isWrittenSince(before, mark);
  const until = hasLateEvent ? `, with ledger events until ${formatIsoSeconds(eventAt)}` : '';
  const text = `the old ${part.id} has commits ${describePoint(old)}${until}`;

  const isCovered = notes.has(LAST_COMMITS_LOGGED) && notes.has(POINTS_CHOSEN);
  // Whoever skips the wait for the log gives up what it lacks at that time.
  const isGivenUp = (isReviewed && !isCovered) || notes.has(KNOWN_LOSS, part.id);
  const isNewLoss = isWritten || (hasLateEvent && !isGivenUp);
  if (isNewLoss && !areCommitsGivenUp(run, part)) {
    const isRecoverable = isCovered && (hasLateEvent || target.snapshot.kind === 'instance');
    return [{ text, isRecoverable }];
  }

  if (isWritten || hasLateEvent) notes.set(KNOWN_LOSS, part.id, text);
  notes.set(WRITE_MARK, part.id, mark);
  return [];
}

/** Undefined unless all that the plan restores are copies that nobody has been told to use. */
function supersedePlan(
  { ctx, notes }: RunState,
  { source, plan }: Recovering,
  all: readonly OldDatabase[],
  why: string,
): PlanSuperseded | undefined {
  const choice = source.options?.points;
  const repeats = notes.get(RESTORE_REPEATS) ?? 0;
  const areCopies = all.length === listRestoredDatabases(plan).length && all.every(({ target }) => target.replaces);
  if (choice === undefined || repeats >= MAX_REPEATS || !areCopies) return undefined;

  const updateNotes = (next: RunNotes): void => {
    forgetRestore(next, all);
    next.set(RESTORE_REPEATS, repeats + 1);
  };
  return new PlanSuperseded(why, describeReview(ctx, plan, choice).request, updateNotes, { discardsCopies: true });
}

/** The new plan waits for the logs, chooses its points and restores as if for the first time. */
function forgetRestore(notes: RunNotes, all: readonly OldDatabase[]): void {
  for (const { part, plan } of all) {
    notes.delete(WRITE_MARK, part.id);
    notes.delete(STOPPED_AT_MS, part.node);
    notes.delete(RESTORE_STATUS, getSetName(plan));
  }

  notes.delete(POINTS_REVIEWED);
  notes.delete(POINTS_CHOSEN);
  notes.delete(LAST_COMMITS_LOGGED);
  notes.delete(RESTORED_AT);
}

/** Between the last look and the rename, a write can only be reported. A rename restarts the server, which may reset its count. */
async function noteWritesDuringSwitch(run: RunState, all: readonly OldDatabase[]): Promise<StepCheck> {
  if (run.notes.has(READ_AFTER_SWITCH)) return DONE;
  for (const { part, target, at } of all) {
    const before = run.notes.get(WRITE_MARK, part.id);
    const keptAs = target.replaces?.keptAs;
    if (before === undefined || keptAs === undefined) continue;
    const read = await tryRead(() => readWriteMark(run, part, keptAs));
    if (read.failure !== undefined) {
      noteUnread(run, part, `while it was renamed (${read.failure.message})`);
      continue;
    }

    const now = read.value;
    if (now === undefined) noteUnread(run, part, 'while it was renamed');
    if (now === undefined || (now.position === before.position && (now.rows ?? 0) <= (before.rows ?? Infinity)))
      continue;
    const message = `the old ${part.id}, now ${keptAs}, has commits after ${formatIsoSeconds(at)}, to which it is restored`;
    run.notes.set(KNOWN_LOSS, part.id, message);
    run.ctx.report({ type: 'warning', message: `${message}. They are lost unless you undo this recovery` });
  }
  run.notes.set(READ_AFTER_SWITCH, true);
  return DONE;
}
