import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { rename } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { closeOpenStep } from '#core/restore/checkpoint.ts';
import { listPartsOfAnyPlan } from '#core/restore/database-plan.ts';
import { POINTS_CHOSEN, POINTS_REVIEWED, RENAMING, UNUSED_COPY } from '#core/restore/notes/databases.ts';
import { openNotes, type RunNotes } from '#core/restore/notes/notes.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import { PointChoice } from '#core/restore/point-choice.ts';
import { listRdsTargets } from '#core/restore/rds.ts';
import type { RecoveryOptions } from '#core/restore/run-record.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import type { Context } from '../../shared/context.ts';
import { findInRds, toRdsComponent } from '../../shared/databases/rds-database.ts';
import { openPlanVault } from '../../shared/vaults.ts';
import type { RunnablePlan, Step } from '../contracts/recovery.ts';
import type { RestorePlanRequest } from '../contracts/request.ts';
import { findSetNode } from '../deployment/node.ts';
import { NEW_NAMES } from '../kinds/kinds.ts';
import { mayReviewPoints } from '../plan/log-route.ts';
import { type Journal, openJournal, type RunEntry } from '../records/journal.ts';
import { readLastAct, tryRecordRestore } from '../records/record.ts';
import type { PlanSuperseded } from '../steps/points.ts';
import { type LoadedPlan, loadPlan, packPlan, writePlans } from './plans.ts';
import { planBestRoute } from './route.ts';

/** What a run keeps of the request for its own plan, if that has points in time. */
export function keepPointChoice(ctx: Context, plan: RunnablePlan, choice: RestorePlanRequest): RecoveryOptions {
  if (!mayReviewPoints(ctx) || !listPartsOfAnyPlan(plan).some((part) => part.choice.kind === 'time')) return {};
  const given = Object.entries(choice).filter(([, value]) => value !== undefined);
  return { points: PointChoice.parse({ at: 'latest', ...Object.fromEntries(given) }) };
}

interface OpenRun extends Pick<RunEntry, 'node'>, LoadedPlan {
  readonly steps: readonly Step[];
  readonly journal: Journal;
  readonly identity: string | undefined;
}

interface Replacement {
  readonly file: string;
  /** The new plan restores databases that nobody was asked about. */
  readonly isWider: boolean;
}

/** Writes a new plan in the place of the run's, and records that the run goes on with it. */
export async function replacePlan(
  ctx: Context,
  run: OpenRun,
  { message, request, updateNotes, discardsCopies }: PlanSuperseded,
): Promise<Replacement> {
  const { plan, nodePlans, journal, identity } = run;
  ctx.report({ type: discardsCopies ? 'warning' : 'progress', message: `planning again: ${message}` });
  const out = await setPlanAside(journal, 'restores' in plan);
  const next = await loadPlan(
    ctx,
    await planBestRoute(ctx, {
      ...request,
      out,
      keepsNewNames: listPartsWithNewNames(nodePlans),
      ...(identity !== undefined && { identity }),
    }),
  );
  const discarded = discardsCopies ? nodePlans : [];
  const replacement = await recordNextPlan(ctx, run, next, async (notes) => {
    updateNotes(notes);
    await noteUnusedCopies(ctx, discarded, notes);
  });
  for (const each of discarded) await recordUnused(ctx, each);
  return replacement;
}

/** The plans of a run's nodes, with the names that the restored databases have now. Undefined if no rename is left. */
export async function reviseNames(nodePlans: readonly RestorePlan[]): Promise<RestorePlan[] | undefined> {
  const revised = await mapConcurrent(nodePlans, NEW_NAMES.revise);
  return isDeepStrictEqual(revised, nodePlans) ? undefined : revised;
}

/** Lets the run go on with the databases that it has restored, under their present names. Undefined if no rename is left. */
export async function keepNewNames(ctx: Context, run: OpenRun): Promise<Replacement | undefined> {
  const { node, plan, file, nodePlans } = run;
  const revised = await reviseNames(nodePlans);
  const [first] = revised ?? [];
  if (revised === undefined || first === undefined) return undefined;

  ctx.report({ type: 'progress', message: 'the restored databases keep their new names, and are not restored again' });
  const plans = 'restores' in plan ? ([plan, ...revised] as const) : ([first] as const);
  const next = await loadPlan(ctx, await writePlans(ctx, plans, `restore-${node}-`, basename(file)));

  for (const [index, earlier] of nodePlans.entries()) {
    const later = revised[index] ?? earlier;
    if (isDeepStrictEqual(earlier, later)) continue;

    await NEW_NAMES.prepare(ctx, earlier, later);
  }
  const replacement = await recordNextPlan(ctx, run, next, async (notes) => {
    for (const each of nodePlans) notes.delete(RENAMING, each.node);

    // The log of RDS keeps growing, so another review of the points would ask for a second restore.
    const chosen = notes.get(POINTS_CHOSEN);
    if (chosen !== undefined) notes.set(POINTS_REVIEWED, chosen);
  });

  // The data step records the same databases again, for the revised plan.
  const outdated = nodePlans.filter((each, index) => !isDeepStrictEqual(each, revised[index]));
  for (const each of outdated) await recordUnused(ctx, each);
  return replacement;
}

async function recordNextPlan(
  ctx: Context,
  { node, plan, steps, journal }: OpenRun,
  next: LoadedPlan,
  updateNotes: (notes: RunNotes) => Promise<void>,
): Promise<Replacement> {
  const { record } = journal;
  const parts = listPartsOfAnyPlan(next.plan);
  // A stop command may fail if it runs twice. Every other step is looked at again.
  const stops = steps.filter(
    ({ phase, action, requires }) => phase === 'stop' && typeof action !== 'function' && !requires,
  );
  const isWider = parts.length > listPartsOfAnyPlan(plan).length;
  const checkpoint = ctx.invocation?.checkpoint;
  if (checkpoint !== undefined) {
    closeOpenStep(checkpoint);
    checkpoint.ended = [];
    checkpoint.isPlanWider = isWider;
  }
  // On a copy, so that the old plan keeps its notes if the new one cannot be recorded.
  const changed = { notes: { ...record.notes } };
  await updateNotes(openNotes(changed));

  await openJournal(ctx, { node, plan: next.digest, run: record }).save({
    state: 'stopped',
    file: ctx.resolvePath(next.file),
    files: await packPlan(ctx, next),
    nodes: [...new Set([...record.nodes, ...parts.map((part) => part.node)])],
    steps: record.steps.filter(
      ({ id, how }) => stops.some((step) => step.id === id) || (how === 'skipped' && id === 'last-commits'),
    ),
    notes: changed.notes,
  });
  return { file: next.file, isWider };
}

const listPartsWithNewNames = (plans: readonly RestorePlan[]): string[] =>
  plans.flatMap((plan) =>
    listRdsTargets(plan).flatMap(([component, { replaces }]) => (replaces ? [] : `${plan.node}/${component}`)),
  );

async function noteUnusedCopies(ctx: Context, plans: readonly RestorePlan[], notes: RunNotes): Promise<void> {
  for (const plan of plans)
    for (const [component, { beside }] of listRdsTargets(plan)) {
      const node = findSetNode(ctx, plan.network, plan.node);
      const copy = node && (await findInRds(ctx, toRdsComponent(node, component), { plan })).found;
      if (copy !== undefined) notes.set(UNUSED_COPY, beside, true);
    }
}

export const describeUnusedCopies = (notes: RunNotes): string[] =>
  notes.listSubjects(UNUSED_COPY).map((copy) => `${copy} is an outdated copy that nothing uses. It costs money.`);

/** Otherwise the log would say that the history after this plan's points was given up. */
async function recordUnused(ctx: Context, plan: RestorePlan): Promise<void> {
  const vault = await openPlanVault(ctx, plan);
  if ((await readLastAct(vault, plan)) !== 'restored') return;
  const databases = listRdsTargets(plan).map(([component, { beside, replaces }]) => ({
    component,
    database: replaces?.id ?? beside,
    keptAs: beside,
  }));
  await tryRecordRestore(ctx, vault, plan, { act: 'undone', databases });
}

/** Frees the plan's path, and returns it. The record follows the old plan, so that a run that is killed here goes on. */
async function setPlanAside(journal: Journal, isFolder: boolean): Promise<string> {
  const { file } = journal.record;
  const current = isFolder ? dirname(file) : file;
  const path = current.replace(/\.superseded-\w+$/, '');
  const aside = `${path}.superseded-${randomUUID().slice(0, 4)}`;
  if (existsSync(path)) await rename(path, aside);
  if (path === current) await journal.save({ file: isFolder ? join(aside, basename(file)) : aside });
  return path;
}
