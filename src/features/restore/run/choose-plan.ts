import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { tryParseJson } from '#core/parsing/json.ts';
import { groupCorrections } from '#core/restore/corrections.ts';
import { openNotes } from '#core/restore/notes/notes.ts';
import { REQUESTED_CHOICE } from '#core/restore/notes/run.ts';
import { quoteShellPath } from '#core/text/shell-quote.ts';
import type { Context } from '../../shared/context.ts';
import { refuseOptions, UsageError } from '../../shared/usage-error.ts';
import { assertChoiceMatchesPlan } from '../apply/apply.ts';
import { listRequestedNodes, type NodeChoice, type RestorePlanRequest } from '../contracts/request.ts';
import { assertRunTrusted, isOpenRun, listLastRuns, type RunEntry } from '../records/journal.ts';
import { assertNotRunning, explainStaleness, selectOpenRuns } from '../records/open-recovery.ts';
import { RecoveryConflict } from '../shared/run-errors.ts';
import { applyDefaultNode } from '../survey/choose-set.ts';
import { findPlanFile, type LoadedPlan, loadPlan } from './plans.ts';
import { addMissingStanzas, planBestRoute } from './route.ts';

export interface PlanRequest {
  /** A saved plan. Default: that of the unfinished run, or else a new one. */
  readonly planFile?: string | undefined;
  readonly choice: RestorePlanRequest;
  readonly identity?: string | undefined;
  /** Continue a run whose process cannot be seen to have ended. */
  readonly takeOver?: boolean | undefined;
  /** Take back the last recovery of the node, whether it is finished or not. */
  readonly undo?: boolean | undefined;
  /** Called before a new plan is made. */
  readonly onPlan?: () => Promise<unknown>;
  /** Called with the ids of the backups that a new plan uses. */
  readonly onPlanned?: (sets: readonly string[]) => Promise<unknown>;
}

/** `scratch`: the folder for the plans of a dry run. */
export async function choosePlan(
  ctx: Context,
  { planFile, choice, identity, takeOver, undo, onPlan, onPlanned }: PlanRequest,
  scratch?: string,
): Promise<LoadedPlan> {
  const { set, to, at, only, lost, out, timeline, survivor, compare, use, newNames } = choice;
  const choices = { set, to, at, only, out, timeline, survivor, compare, newNames };
  if (undo === true) refuseOptions({ ...choices, use }, 'cannot be used with --undo');
  if (planFile !== undefined) {
    if (ctx.config.nodes.some(({ name }) => name === planFile) && !existsSync(ctx.resolvePath(planFile)))
      throw new UsageError(`${planFile} is a node, not a plan`, `Write --node ${planFile}.`);
    // A recovery that has begun can give up its renames.
    const isOpen = newNames === true && (await isPlanOfOpenRun(ctx, planFile));
    refuseOptions(
      { ...choices, lost, use: groupCorrections(use).others, newNames: isOpen ? undefined : newNames },
      'does not change what a plan restores',
      'Leave it out, or leave the plan out.',
    );
    const loaded = await loadPlan(ctx, planFile);
    if ('node' in loaded.plan) assertChoiceMatchesPlan(loaded.plan, { only, set, node: choice.node });
    return loaded;
  }
  if (undo === true)
    return loadPlan(ctx, await findPlanFile(ctx, await requireLastRun(ctx, choice), identity, scratch));
  const open = await findOpenRun(ctx, choice);
  if (open === undefined) {
    await onPlan?.();
    const resolved = await applyDefaultNode(ctx, choice, { isForRun: true });
    if (scratch === undefined) await addMissingStanzas(ctx, resolved);
    const request = scratch === undefined ? resolved : { ...resolved, out: out ?? join(scratch, 'plan') };
    const loaded = await loadPlan(ctx, await planBestRoute(ctx, request));
    await onPlanned?.(loaded.nodePlans.map((plan) => plan.set));
    return loaded;
  }
  await assertNotRunning(ctx, open, takeOver);
  await assertRunTrusted(ctx, open);
  refuseOptions(
    { survivor, compare },
    'is only for a new plan',
    'Give it to `ledgerhold restore plan` in the folder of the unfinished recovery, and run this again without it.',
  );
  const doubt = isOtherChoice(choice, open) ? 'has other options' : await explainStaleness(ctx, open);
  // A plan that the advice names must outlast a dry run.
  const file = await findPlanFile(ctx, open, identity, doubt === undefined ? scratch : undefined);
  if (doubt !== undefined) {
    const why = `a recovery of ${open.node} is unfinished since ${open.at}, and ${doubt}`;
    throw new RecoveryConflict(why, `name only its plan: \`ledgerhold restore run ${quoteShellPath(file)}\``);
  }
  return loadPlan(ctx, file);
}

/** Whether the choice asks for other data than the one with which the run began. An empty choice asks for nothing. */
export function isOtherChoice(choice: RestorePlanRequest, { run }: RunEntry): boolean {
  const describeData = (each: RestorePlanRequest) => describeChoice({ ...each, newNames: false });
  const wanted = describeData(choice);
  const requested = describeData(Object(tryParseJson(openNotes(run).get(REQUESTED_CHOICE) ?? '{}')));
  return wanted !== describeData({}) && wanted !== requested;
}

async function isPlanOfOpenRun(ctx: Context, file: string): Promise<boolean> {
  const { digest } = await loadPlan(ctx, file);
  return (await listLastRuns(ctx)).some((entry) => entry.plan === digest && isOpenRun(entry));
}

/** Leaves out the corrections, which a run that continues may change. */
export const describeChoice = ({ set, to, at, only, lost, timeline, use, newNames }: RestorePlanRequest): string =>
  JSON.stringify({ set, to, at, only, lost: lost?.toSorted(), timeline, use: groupCorrections(use).others, newNames });

export async function findOpenRun(ctx: Context, choice: RestorePlanRequest): Promise<RunEntry | undefined> {
  const [open, another] = selectOpenRuns(await listLastRuns(ctx), listRequestedNodes(choice));
  if (another === undefined) return open;
  throw new UsageError(`the recoveries of ${open?.node} and ${another.node} are unfinished`, 'Name one with --node.');
}

/** The newest run of one of the requested nodes, in whatever state it is. */
export async function requireLastRun(ctx: Context, choice: NodeChoice): Promise<RunEntry> {
  const names = listRequestedNodes(choice);
  const runs = (await listLastRuns(ctx)).filter(({ run }) => run.nodes.some((node) => names?.includes(node) ?? true));
  const [last, another] = runs.toSorted((a, b) => Date.parse(b.at) - Date.parse(a.at));
  if (last === undefined)
    throw new UsageError(
      `${names?.join(', ') ?? ctx.config.network} has no recovery to undo`,
      'Check the node’s name.',
    );
  if (names === undefined && another !== undefined)
    throw new UsageError(`${last.node} and ${another.node} were both recovered`, 'Name one with --node.');
  await assertRunTrusted(ctx, last);
  return last;
}
