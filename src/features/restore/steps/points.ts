import { formatIsoSeconds } from '#core/names.ts';
import { type DatabasePlan } from '#core/restore/database-plan.ts';
import { listPlannedChoices } from '#core/restore/fitting-sets.ts';
import { addTransitiveReaders } from '#core/restore/network-plan.ts';
import {
  LAST_COMMITS_LOGGED,
  POINTS_CHOSEN,
  POINTS_REVIEWED,
  STOPPED_AT_MS,
  SURVIVORS_REVIEWED,
  WRITE_MARK,
} from '#core/restore/notes/databases.ts';
import type { Note } from '#core/restore/notes/define.ts';
import type { RunNotes } from '#core/restore/notes/notes.ts';
import { UNMADE_CHECK } from '#core/restore/notes/run.ts';
import type { PointChoice } from '#core/restore/point-choice.ts';
import { byHand, DONE, notDone, type StepCheck } from '#core/restore/steps.ts';
import { type Context, findConfiguredContext } from '../../shared/context.ts';
import { isRunningInRds } from '../../shared/databases/rds-database.ts';
import type { RunState, Step, StepSource } from '../contracts/recovery.ts';
import type { RestorePlanRequest } from '../contracts/request.ts';
import { findLog } from '../kinds/kinds.ts';
import { findSameRecovery, resolveRestorePoints } from '../kinds/points.ts';
import { formatPartId } from '../shared/wording.ts';
import { omitKeptParts } from '../survey/kept.ts';
import { type ConfiguredPart, listConfiguredDatabasesWithInvariants, listInvariants } from '../survey/parts.ts';
import { isWrittenSince, readWriteMark } from './write-marks.ts';

const POINTS_STEP = 'points';

/** No failure: it makes the run plan again with `request`, and change its notes once it has. */
export class PlanSuperseded extends Error {
  readonly request: RestorePlanRequest;
  /** Called with the notes that the run keeps for the new plan. */
  readonly updateNotes: (notes: RunNotes) => void;
  /** The new plan uses nothing that this one has restored. */
  readonly discardsCopies: boolean;
  constructor(
    why: string,
    request: RestorePlanRequest,
    updateNotes: PlanSuperseded['updateNotes'],
    { discardsCopies = false } = {},
  ) {
    super(why);
    this.request = request;
    this.updateNotes = updateNotes;
    this.discardsCopies = discardsCopies;
  }
}

/**
 * The steps with which a run reviews the points that it has chosen: when the stop has ended the logs, and when the
 * restored servers show their positions. `isBegun`: whether a server is restored already.
 */
export function buildPointSteps(
  source: StepSource,
  plan: DatabasePlan,
  isBegun: (run: RunState) => Promise<boolean>,
): Record<'stopped' | 'restored', Step[]> {
  const ctx = findConfiguredContext(source.ctx);
  const choice = source.options?.points;
  if (ctx === undefined || choice === undefined) return { stopped: [], restored: [] };
  const planned = listPlannedChoices(plan);
  const databases = [...planned.keys()];
  const hasSameDatabases = ({ notes }: RunState, note: Note<readonly string[]>): boolean =>
    notes.get(note)?.join() === databases.join();
  const review = describeReview(ctx, plan, choice);
  const define = (
    id: string,
    title: string,
    reviewed: Note<readonly string[]>,
    mayMove: (run: RunState) => Promise<boolean>,
  ): Step => ({
    id,
    title,
    isSkippable: true,
    action: async (run) => {
      const noteChoice = (notes: RunNotes): void => {
        if (id === POINTS_STEP) notes.set(POINTS_CHOSEN, databases);
      };

      // Once for the same databases, because the log of RDS never stops growing.
      const changes = hasSameDatabases(run, reviewed)
        ? []
        : await listChanges(run.ctx, plan, review, await mayMove(run));
      if (changes.length === 0) return noteChoice(run.notes);

      throw new PlanSuperseded(changes.join(', '), review.request, (notes) => {
        notes.set(reviewed, databases);
        noteChoice(notes);
      });
    },
  });
  const inRds = review.parts.filter(
    (part) => planned.get(part.id)?.kind === 'time' && findLog(part)?.isOfServer === false,
  );
  const wait: Step = {
    id: 'last-commits',
    title: 'Wait until the logs in RDS have the last commits',
    action: 'wait',
    directions: [byHand('RDS takes about five minutes', 'skip this step only to give up what is not logged yet')],
    // A write after the choice must not move the marks with which the run notices it.
    check: async (run) => (hasSameDatabases(run, POINTS_CHOSEN) ? DONE : checkLastCommitsLogged(run, inRds)),
    isSkippable: true,
  };
  const hasSurvivors = plan.recoveries.length > 0 && review.parts.length > review.lost.size;
  return {
    stopped: [
      ...(choice.at === 'latest' && inRds.length > 0 ? [wait] : []),
      define(
        POINTS_STEP,
        'Choose the points in time again, now that nothing writes',
        POINTS_REVIEWED,
        async (run) => !(await isBegun(run)),
      ),
    ],
    restored: hasSurvivors
      ? [define('survivors', 'Take back the survivors that are ahead', SURVIVORS_REVIEWED, async () => false)]
      : [],
  };
}

interface Review {
  /** The restored parts and their readers. */
  readonly parts: readonly ConfiguredPart[];
  readonly lost: ReadonlySet<string>;
  readonly request: RestorePlanRequest;
}

/** What the run has stopped counts as lost, so that the new plan starts it again. */
export function describeReview(ctx: Context, plan: DatabasePlan, choice: PointChoice): Review {
  const all = listConfiguredDatabasesWithInvariants(ctx);
  const request = { ...choice, stage: 'stopped' } as const;
  if (plan.node !== undefined) {
    const own = all.filter(({ node }) => node === plan.node);
    const planned = plan.parts.map(formatPartId);
    const kept = own.filter(({ id, hasOwnRecords }) => hasOwnRecords && !planned.includes(id)).map(({ id }) => id);
    const parts = omitKeptParts(own, { kept });
    return { parts, lost: new Set(parts.map(({ id }) => id)), request: { ...request, node: plan.node, kept } };
  }
  const lost = new Set(plan.parts.filter((part) => part.choice.kind !== 'stay').map(formatPartId));
  const affected = addTransitiveReaders(all, listInvariants(all), lost);
  const parts = all.filter(({ id }) => affected.has(id));
  const newerBackups = plan.parts.filter((part) => part.choice.kind === 'set').map(formatPartId);
  return { parts, lost, request: { ...request, lost: [...lost], newerBackups, replaces: plan } };
}

async function listChanges(
  ctx: Context,
  plan: DatabasePlan,
  { parts, lost, request }: Review,
  mayMovePoints: boolean,
): Promise<string[]> {
  const quiet = { ...ctx, report: () => {} };
  const { points, staying } = await resolveRestorePoints(quiet, request, parts, listInvariants(parts), lost);
  const planned = listPlannedChoices(plan);
  return parts.flatMap(({ id }) => {
    if (!lost.has(id)) return staying.has(id) ? [] : `${id} may be ahead of its source`;
    const before = planned.get(id);
    const point = points.get(id);
    if (!mayMovePoints || point === undefined || before?.kind !== 'time') return [];
    const isSame =
      point.server === undefined
        ? point.at === Date.parse(before.at)
        : findSameRecovery(request.replaces, id, point) !== undefined;
    return isSame ? [] : `${id} can be restored to ${formatIsoSeconds(point.at)}`;
  });
}

const isInCluster = ({ config, component }: ConfiguredPart): boolean =>
  config.components[component]?.rdsCluster !== undefined;

/** Twice the five minutes that RDS usually takes to log a commit. */
const IDLE_CLUSTER_WAIT_MS = 600_000;

/**
 * A log must pass the node's stop, because not every commit is a ledger event. The log of an idle cluster may not
 * grow, so after a wait it must only pass the last event, if one is known: an app has no event times. The result lists
 * the later commits as unchecked.
 */
async function checkLastCommitsLogged(run: RunState, parts: readonly ConfiguredPart[]): Promise<StepCheck> {
  const { ctx, notes } = run;
  const behind: string[] = [];
  for (const part of parts) {
    // The log of a deleted or stopped database does not grow.
    if (!(await isRunningInRds(ctx, part))) continue;
    // Read before the time, so that the log has everything up to the mark.
    const mark = await readWriteMark(run, part);
    const window = await findLog(part)?.readEnd(ctx);
    if (typeof window !== 'object') continue;
    const before = notes.get(WRITE_MARK, part.id);
    const isNew = mark !== undefined && (before === undefined || isWrittenSince(before, mark));
    // A cluster's mark stays unless the wait for an event covers the change.
    if (isNew && (before === undefined || !isInCluster(part) || mark.eventAt !== before.eventAt)) {
      notes.set(WRITE_MARK, part.id, mark);
      notes.set(STOPPED_AT_MS, part.node, window.now);
    }
    const stoppedAt = notes.getOrSet(STOPPED_AT_MS, part.node, window.now);
    const lastEvent = mark?.eventAt;
    const needed = Math.max(lastEvent ?? 0, stoppedAt);
    // RDS restores only to whole seconds before the end.
    const isLogged = (time: number): boolean => window.to > time + 1000;
    const checkId = `last-commits-${part.id}`;
    notes.delete(UNMADE_CHECK, checkId);
    if (isLogged(needed)) continue;

    const isIdle = isInCluster(part) && window.now - stoppedAt >= IDLE_CLUSTER_WAIT_MS;
    if (isIdle && (lastEvent === undefined || isLogged(lastEvent))) {
      const end = formatIsoSeconds(window.to);
      notes.set(UNMADE_CHECK, checkId, `Make sure that ${part.id} had no commit after ${end}, where its log ends`);
      continue;
    }

    const what = needed === lastEvent ? 'has an event of' : 'may have commits until';
    behind.push(`${part.id} ${what} ${formatIsoSeconds(needed)}, and its log ends at ${formatIsoSeconds(window.to)}`);
  }
  if (behind.length > 0) return notDone(behind[0]);
  notes.set(LAST_COMMITS_LOGGED, true);
  return DONE;
}
