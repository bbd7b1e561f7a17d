import type { PruningSchedule } from '#core/aws/probe.ts';
import { readOrElse } from '#core/errors.ts';
import {
  APP_READING_PROBLEM,
  PRUNING_DECISION,
  PRUNING_PUT_BACK,
  type Suspension,
} from '#core/restore/notes/ledgers.ts';
import type { Notice } from '#core/restore/notices.ts';
import { byHand, cannotTell, DONE, notDone, type StepCheck } from '#core/restore/steps.ts';
import type { RunCondition, RunState, Step } from '#features/restore/contracts/recovery.ts';
import type { RecoveredNode } from '#features/restore/deployment/node.ts';
import { warnOnFailure } from '#features/restore/records/entries.ts';
import { requireStillDone } from '#features/restore/shared/conditions.ts';
import { findOffset, formatSetSchedule, SCHEDULE_TABLE } from '#protocols/canton/ingestion.ts';
import { hasNoOffset, type NodeDatabase, type ParticipantApps, readIngestion, readPosition } from './apps.ts';
import { openScheduleTable } from './pruning-schedule.ts';

// Suspends the pruning of a participant that is restored from before its window, until its apps have caught up.

/** A participant whose pruning may have to be suspended. */
export interface PrunedParticipant extends ParticipantApps {
  readonly node: RecoveredNode;
  /** `node/component`. */
  readonly id: string;
  /** In step ids and titles: the node's name, unless it has several participants. */
  readonly name: string;
  /** Splice's validator app sets the schedule at each of its starts, before it reads the ledger. */
  readonly isSetByApp: boolean;
  /** Its newest backup has a schedule, so the app will set one even if the restored database has none. */
  readonly isScheduleExpected: boolean;
  /** The restored state is older than its pruning window. */
  readonly isWindowPassed: boolean;
  /** What an earlier recovery has suspended, and has not put back. */
  readonly earlier: Pick<Suspension, 'schedule'> | undefined;
}

const APP_SETTING = 'participantPruningSchedule';

/**
 * Decides from the restored databases whether pruning must be suspended. The first decision stands, because its note
 * is the only record of the schedule. Undefined if a database cannot be read.
 */
export async function decideSuspension(
  run: RunState,
  pruned: PrunedParticipant,
): Promise<Suspension | null | undefined> {
  const { ctx, notes } = run;
  const { node, id, participant } = pruned;
  if (notes.has(PRUNING_DECISION, id)) return notes.get(PRUNING_DECISION, id);

  const schedule = (await readIngestion(ctx, node, participant))?.schedule;
  const reading = await readPosition(ctx, node, participant);
  const ledgerEnd = findOffset(reading);
  if (schedule === undefined || reading?.status !== 'known' || ledgerEnd === undefined) return undefined;

  const bounds = { ledgerEnd: String(ledgerEnd), prunedUpTo: reading.servesFrom?.[0]?.value ?? '0' };
  const suspended = await chooseSuspended(run, pruned, schedule, bounds);
  const decision = suspended === undefined ? null : { schedule: suspended.schedule, ...bounds };
  notes.set(PRUNING_DECISION, id, decision);
  return decision;
}

type Bounds = Pick<Suspension, 'ledgerEnd' | 'prunedUpTo'>;

/** A schedule in the database is newer than one that an earlier recovery has suspended, or is that one again. */
async function chooseSuspended(
  run: RunState,
  pruned: PrunedParticipant,
  schedule: PruningSchedule | null,
  bounds: Bounds,
): Promise<Pick<Suspension, 'schedule'> | undefined> {
  if (schedule === null && pruned.earlier !== undefined) return pruned.earlier;

  const willPrune = schedule !== null || pruned.isScheduleExpected;
  if (!willPrune || !pruned.isWindowPassed) return undefined;
  return (await listAppsBehind(run, pruned, bounds)).length > 0 ? { schedule } : undefined;
}

interface AppBehind {
  readonly component: string;
  /** Undefined if it cannot be read. Such an app may be behind. */
  readonly offset: bigint | undefined;
}

/** Later offsets are published after the start, so the window protects them. */
async function listAppsBehind(run: RunState, { node, apps }: PrunedParticipant, bounds: Bounds): Promise<AppBehind[]> {
  const behind: AppBehind[] = [];
  for (const app of apps) {
    const offset = await readLowestOffset(run, node, app, BigInt(bounds.prunedUpTo));
    if (offset === 'none') continue;
    if (offset === undefined || offset < BigInt(bounds.ledgerEnd)) behind.push({ component: app.component, offset });
  }
  return behind;
}

/** Each store of a Splice app reads for itself. One that was behind the pruning already is no longer in use. */
async function readLowestOffset(
  { ctx }: RunState,
  node: RecoveredNode,
  app: NodeDatabase,
  prunedUpTo: bigint,
): Promise<bigint | 'none' | undefined> {
  const reading = await readPosition(ctx, node, app);
  const highest = findOffset(reading);
  if (highest === undefined) return hasNoOffset(reading) ? 'none' : undefined;

  const ingestion = await readIngestion(ctx, node, app);
  if (ingestion === undefined) return undefined;

  const { storeOffsets = [] } = ingestion;
  const inUse = storeOffsets.map(BigInt).filter((offset) => offset >= prunedUpTo);
  return inUse.reduce((lowest, offset) => (offset < lowest ? offset : lowest), highest);
}

const describeApps = (behind: readonly AppBehind[]): string =>
  behind
    .map(
      ({ component, offset }) => `${component} ${offset === undefined ? 'cannot be read' : `is at offset ${offset}`}`,
    )
    .join(', ');

/** The steps before the start. */
export function buildSuspendSteps(pruned: PrunedParticipant, checksOnly: boolean): Step[] {
  const { id, name, participant, isSetByApp } = pruned;
  // Outside a run, the databases may still be the old ones.
  const decide = async (run: RunState) =>
    checksOnly ? run.notes.get(PRUNING_DECISION, id) : decideSuspension(run, pruned);

  const suspend: Step = {
    id: `suspend-pruning-${name}`,
    title: `Suspend the pruning of ${name} if an app is behind`,
    phase: 'start',
    directions: [
      byHand(
        `in the restored database of ${participant.component}, note the row of the table ${SCHEDULE_TABLE}, and delete it`,
        'otherwise the participant may prune what its apps have yet to read',
      ),
    ],
    action: participant.mayWrite ? (run) => clearSchedule(run, pruned) : 'person',
    requires: [requireWritable(pruned)],
    check: async (run) => checkSuspended(run, pruned, await decide(run)),
    isSkippable: true,
  };
  const removeSetting: Step = {
    id: `pruning-setting-${name}`,
    title: `Remove the pruning schedule from the settings of ${name} if an app is behind`,
    phase: 'start',
    action: 'person',
    directions: [
      byHand(
        `remove ${APP_SETTING} from the validator’s Helm values, or participant-pruning-schedule from its config, and keep the node stopped`,
        'the validator app sets the schedule again at each start, before it reads the ledger',
      ),
    ],
    // A node that has run meanwhile has its schedule again.
    requires: [requireStillDone(suspend, `the pruning of ${name} is suspended`, [suspend.id])],
    check: async (run) => ((await decide(run)) === null ? DONE : cannotTell()),
    isSkippable: true,
  };
  return isSetByApp ? [suspend, removeSetting] : [suspend];
}

async function checkSuspended(
  { ctx }: RunState,
  { node, participant }: PrunedParticipant,
  decision: Suspension | null | undefined,
): Promise<StepCheck> {
  if (decision === null) return DONE;

  const schedule = decision && (await readIngestion(ctx, node, participant))?.schedule;
  if (schedule === undefined) return cannotTell('its schedule and the offsets of its apps are not known');
  if (schedule === null) return DONE;
  return notDone(`an app is behind, and \`DELETE FROM ${schedule.schema}.${SCHEDULE_TABLE}\` has not run`);
}

const requireWritable = (pruned: PrunedParticipant): RunCondition => ({
  id: `writes-schedule-${pruned.name}`,
  title: `the run can change the pruning schedule of ${pruned.name}`,
  read: async (run) => {
    const decision = await decideSuspension(run, pruned);
    const { node, participant } = pruned;
    const schedule = decision && (await readIngestion(run.ctx, node, participant))?.schedule;
    const table = schedule && openScheduleTable(run.ctx, node, participant.component, schedule);
    const isWritable = schedule === null || (table && (await table.isWritable()));
    return isWritable === true ? DONE : notDone('the login of the config cannot change that table');
  },
  remedy: 'connect as the participant’s own user',
  leavesToPerson: true,
});

async function clearSchedule(run: RunState, pruned: PrunedParticipant): Promise<void> {
  const { ctx, notes } = run;
  const { node, id, participant } = pruned;
  const suspension = await decideSuspension(run, pruned);
  if (suspension === null || suspension === undefined) return;

  // Somebody may have set another schedule since the decision.
  const schedule = (await readIngestion(ctx, node, participant))?.schedule;
  // A schedule that was not read would be lost with its row. The step's check reports the failure.
  if (schedule === null || schedule === undefined) return;
  notes.set(PRUNING_DECISION, id, { ...suspension, schedule });

  await openScheduleTable(ctx, node, participant.component, schedule).clear();
  const message = `the pruning of ${id} is suspended until its apps have reached offset ${suspension.ledgerEnd}. If you give this recovery up, \`${ctx.formatCommand(['status'])}\` warns until the schedule is back`;
  ctx.report({ type: 'warning', message });
}

/** A store without transactions advances only at a checkpoint. By Canton's defaults, that takes up to 135 seconds. */
const CATCH_UP_SECONDS = 150;

/** The steps after the start. */
export function buildResumeSteps(pruned: PrunedParticipant): Step[] {
  const { name, participant, isSetByApp } = pruned;
  const wait: Step = {
    id: `apps-caught-up-${name}`,
    title: `If pruning is suspended, wait until the apps of ${name} have caught up`,
    phase: 'start',
    action: 'wait',
    directions: [
      byHand(
        'set the pruning schedule again only when each app has passed the ledger end of the restored participant',
        'until then, the participant could prune what the app needs',
      ),
    ],
    check: (run) => checkCaughtUp(run, pruned),
    // If the apps do not advance, pruning stays suspended, and the result lists that.
    timeLimit: { seconds: CATCH_UP_SECONDS, state: 'not-done', onTimeout: 'continue' },
    isSkippable: true,
  };
  const putBack: Step = {
    id: `resume-pruning-${name}`,
    title: `If pruning is suspended, put the schedule of ${name} back`,
    action: (run) => putScheduleBack(run, pruned),
  };
  // With the row in place, Splice's app would not activate the schedule.
  return participant.mayWrite && !isSetByApp ? [wait, putBack] : [wait];
}

async function checkCaughtUp(run: RunState, pruned: PrunedParticipant): Promise<StepCheck> {
  const { ctx, notes } = run;
  const { node, id, participant } = pruned;
  const suspension = notes.get(PRUNING_DECISION, id);
  if (suspension === null || suspension === undefined) return DONE;

  const isAdvancing = ({ component, offset }: AppBehind) =>
    offset !== undefined && !notes.has(APP_READING_PROBLEM, `${node.name}/${component}`);
  const behind = (await listAppsBehind(run, pruned, suspension)).filter(isAdvancing);
  if (behind.length === 0) return DONE;

  const schedule = (await readIngestion(ctx, node, participant))?.schedule;
  const alert = schedule === null ? '' : `. ${describeSchedule('The participant', schedule)}`;
  const progress = describeApps(behind);
  return { ...notDone(`${progress}, of ${suspension.ledgerEnd}${alert}`), progress };
}

/** For a participant that must not prune yet. `schedule` is undefined if it cannot be read. */
const describeSchedule = (participant: string, schedule: PruningSchedule | undefined): string =>
  schedule === undefined
    ? `${participant} may have a pruning schedule, which could not be read. If so, run pruning.clear_schedule() in its console now`
    : `${participant} has a pruning schedule, and may prune what an app needs. Run pruning.clear_schedule() in its console now`;

async function putScheduleBack(run: RunState, pruned: PrunedParticipant): Promise<void> {
  const { ctx, notes } = run;
  const { node, id, participant } = pruned;
  const suspension = notes.get(PRUNING_DECISION, id);
  if (suspension === null || suspension === undefined || suspension.schedule === null) return;
  const table = openScheduleTable(ctx, node, participant.component, suspension.schedule);
  await warnOnFailure(ctx, `the pruning schedule of ${id} was not put back`, async () => {
    if ((await listAppsBehind(run, pruned, suspension)).length > 0) return;
    if ((await readIngestion(ctx, node, participant))?.schedule !== null || !(await table.isWritable())) return;
    await table.putBack();
    notes.set(PRUNING_PUT_BACK, id, true);
  });
}

/** What is left to do so that the participant prunes again. */
export async function listPruningTasks(run: RunState, pruned: PrunedParticipant): Promise<Notice[]> {
  const { node, participant } = pruned;
  const message = await readOrElse(
    () => describePruningTask(run, pruned),
    (failure) =>
      `The pruning of ${pruned.id} was suspended, and its apps were not checked: ${failure.message}. \`${run.ctx.formatCommand(['status'])}\` says when and how to resume it.`,
  );
  if (message === undefined) return [];
  return [{ code: 'PRUNING_SUSPENDED', node: node.name, component: participant.component, message }];
}

const RESTORE_SETTING = `put ${APP_SETTING} back into the validator’s settings, and restart its app`;

function describeResumption(schedule: PruningSchedule | null, isSetByApp: boolean): string {
  if (schedule === null) return RESTORE_SETTING;
  if (!isSetByApp) return `run ${formatSetSchedule(schedule)} in its console`;

  const { cron, maxDurationSeconds, retentionSeconds } = schedule;
  return `${RESTORE_SETTING}. It had cron "${cron}", maxDuration ${maxDurationSeconds}s and retention ${retentionSeconds}s`;
}

async function describePruningTask(run: RunState, pruned: PrunedParticipant): Promise<string | undefined> {
  const { ctx, notes } = run;
  const { node, id, participant, isSetByApp } = pruned;
  const suspension = notes.get(PRUNING_DECISION, id);
  if (suspension === null) return undefined;

  if (suspension === undefined)
    return `If you have suspended the pruning of ${id}, wait until its apps have caught up. Then ${isSetByApp ? RESTORE_SETTING : 'set its schedule again'}.`;

  const { schedule } = suspension;
  const resume = describeResumption(schedule, isSetByApp);
  if (notes.has(PRUNING_PUT_BACK, id))
    return `The pruning schedule of ${id} is back in its database, and applies from the participant’s next start. To apply it now, ${resume}.`;

  const behind = await listAppsBehind(run, pruned, suspension);
  const current = (await readIngestion(ctx, node, participant))?.schedule;
  if (current && behind.length === 0) return undefined;

  if (behind.length === 0)
    return `The pruning of ${id} is suspended, and its apps have caught up. To resume it, ${resume}.`;

  const state = current === null ? `The pruning of ${id} stays suspended` : describeSchedule(id, current);
  return `${state}: ${describeApps(behind)}. When each app has reached offset ${suspension.ledgerEnd}, ${resume}.`;
}
