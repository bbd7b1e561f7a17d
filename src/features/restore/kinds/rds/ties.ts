import { tryRead } from '#core/errors.ts';
import type { RestorePlan, TieTask } from '#core/restore/plan.ts';
import { listRdsTargets, type RdsTarget } from '#core/restore/rds.ts';
import {
  type DatabaseTies,
  describeTie,
  explainFixedName,
  OLD_RESOURCE_ID,
  type PlannedTies,
  planTies,
  type Tie,
  type TieScope,
} from '#core/restore/rds-ties.ts';
import { byHand, cannotTell, DONE, notDone, type StepCheck } from '#core/restore/steps.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import type { RunCondition, Step } from '../../contracts/recovery.ts';
import type { Copy } from './old-copy.ts';
import { openRdsClientInPlanRegion } from './plan.ts';
import { checkProxiesMoved } from './proxies.ts';

// What a recovery does about the ties of the databases that it replaces.

export interface QueriedTies extends DatabaseTies {
  /** Set if RDS has not described the database. */
  readonly unasked?: string | undefined;
}

/** The ties of the database `id`, which the target replaces. A failed look-up never stops a recovery. */
export async function queryTies(
  plan: RestorePlan,
  { snapshot }: RdsTarget,
  id: string,
  scope?: TieScope,
): Promise<QueriedTies> {
  const rds = await openRdsClientInPlanRegion(plan);
  const read = await tryRead(() => rds.listTies(snapshot.kind, id, scope));
  if (read.failure !== undefined) return { ties: [], unchecked: [], unasked: read.failure.message };

  const answer = read.value;
  // Of a deleted database, only the backup tells.
  const hadIamLogins = answer.isGone === true && snapshot.settings.iamAuthentication;
  const recorded: Tie[] = hadIamLogins ? [{ kind: 'iam-login', name: OLD_RESOURCE_ID }] : [];
  return { ...answer, ties: [...recorded, ...answer.ties], unasked: undefined };
}

/** What the plan says about the ties of `old`. */
export function planTiesOfTarget(
  found: QueriedTies,
  old: string,
  { snapshot: { kind }, beside, replaces }: Pick<RdsTarget, 'snapshot' | 'beside' | 'replaces'>,
): PlannedTies {
  if (found.unasked !== undefined)
    return {
      tasks: [],
      notices: [{ code: 'TIES_NOT_CHECKED', message: `not checked: what is tied to ${old} (${found.unasked})` }],
    };
  return planTies(found, { kind, old, restored: replaces?.id ?? beside, keptAs: replaces?.keptAs });
}

/** The tasks that the plan has for one of its databases. */
function listOwnTasks({ plan, component }: Copy, time: TieTask['when']): string[] {
  const { tasks = [] } = plan.components.find((each) => each.component === component) ?? {};
  return tasks.filter(({ when }) => when === time).map(({ text }) => text);
}

/** Components that share a database have the same tasks. */
const selectDistinct = (copies: readonly Copy[]): Copy[] => [
  ...new Map(copies.map((copy) => [copy.target, copy])).values(),
];

/** What is left to do when the node runs. */
export const listClosingTasks = (plan: RestorePlan): string[] =>
  listRdsTargets(plan).flatMap(([component, target]) => listOwnTasks({ plan, component, target }, 'end'));

/** The step that gives the restored databases what the node needs in order to start. Empty if they lack nothing. */
export function buildAttachSteps(node: string, copies: readonly Copy[]): Step[] {
  const directions = selectDistinct(copies).flatMap((copy) => {
    const { replaces, beside } = copy.target;
    const tasks = new Set([...listOwnTasks(copy, 'start'), ...(replaces?.attached ?? [])]);
    return [...tasks].map((what) =>
      byHand(`give ${replaces?.id ?? beside} ${what}`, 'a restore does not bring this with it'),
    );
  });
  if (directions.length === 0) return [];

  const step: Step = {
    id: `attach-${node}`,
    title: `Move what is tied to the old databases of ${node}`,
    action: 'person',
    directions,
    isSkippable: true,
    check: ({ ctx }) =>
      checkProxiesMoved(
        ctx,
        copies.map(({ target }) => target),
      ),
  };
  return [step];
}

/** The step that ends blue/green deployments, whose switchover would give the name to a copy of the old database. */
export function buildDetachSteps(node: string, copies: readonly Copy[]): Step[] {
  const tied = selectDistinct(copies).filter((copy) => listOwnTasks(copy, 'swap').length > 0);
  if (tied.length === 0) return [];

  const step: Step = {
    id: `detach-${node}`,
    title: `Delete the blue/green deployments of ${node}`,
    action: 'person',
    directions: tied
      .flatMap((copy) => listOwnTasks(copy, 'swap'))
      .map((what) => byHand(what, 'this deletes neither the blue nor the green database')),
    isSkippable: true,
    check: () => checkDeploymentsDeleted(tied),
  };
  return [step];
}

async function checkDeploymentsDeleted(copies: readonly Copy[]): Promise<StepCheck> {
  for (const { plan, target } of copies) {
    const { ties, unchecked, unasked } = await queryTies(plan, target, target.replaces?.id ?? target.beside);
    const deployment = ties.find(({ kind }) => kind === 'blue-green');
    if (deployment !== undefined) return notDone(`${describeTie(deployment)} still exists`);

    const why = unasked ?? unchecked.find(({ kind }) => kind === 'blue-green')?.why;
    if (why !== undefined) return cannotTell(why);
  }
  return DONE;
}

/** The first database whose name RDS would not give up. One that cannot be looked up counts as renamable. */
export async function findFixedName(copies: readonly Copy[]): Promise<Record<'id' | 'why', string> | undefined> {
  const found = await mapConcurrent(selectDistinct(copies), async ({ plan, target }) => {
    const id = target.replaces?.id ?? target.beside;
    const why = explainFixedName((await queryTies(plan, target, id, 'rename')).ties);
    return why === undefined ? undefined : { id, why };
  });
  return found.find((each) => each !== undefined);
}

/** A saved plan may be older than a tie. */
export function listRenameConditions(node: string, copies: readonly Copy[]): RunCondition[] {
  if (copies.length === 0) return [];

  const condition: RunCondition = {
    id: `renamable-${node}`,
    title: `RDS can rename the databases of ${node}`,
    read: async () => {
      const fixed = await findFixedName(copies);
      // RDS may still refuse for another reason, so a dry run does not list this as passed.
      if (fixed === undefined) return { ...DONE, isUnchecked: true };
      return notDone(`${fixed.id} cannot be renamed: ${fixed.why}`);
    },
    remedy: 'Run this again with --new-names, and without a saved plan.',
  };
  return [condition];
}
