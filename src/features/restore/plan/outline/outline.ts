import type { DatabasePlan } from '#core/restore/database-plan.ts';
import { listRdsTargets } from '#core/restore/rds.ts';
import type { ListedStep } from '#core/restore/steps.ts';
import { getTargetForm, goesIntoRunningNode } from '#core/restore/targets.ts';
import { describeAfterStart, listOtherNodeCautionTexts, listSetCautions } from '../../shared/wording.ts';

export type Row = readonly [string, string];

/** What a person reads about a plan, in the terminal or in its runbook. A printer leaves out what is empty. */
export interface PlanOutline extends SharedOutline {
  /** The node or the network. */
  readonly subject: string;
  readonly headline: string;
  /** The backup of a node, or what each database of a network becomes. */
  readonly details: readonly Row[];
  /** Where each component of a node goes. */
  readonly targets?: readonly {
    readonly component: string;
    readonly where: string;
    readonly notes: readonly string[];
  }[];
  readonly rejected?: readonly string[];
  readonly repairs?: readonly string[];
  /** What the node recovers by itself. */
  readonly returns?: readonly string[];
  readonly fork?: { readonly warning: string; readonly conflicts: readonly string[] };
  readonly duration?: { readonly text: string; readonly steps: readonly Row[] };
  /** The command that must precede `run` on a machine without the config. */
  readonly fetchConfig?: string | undefined;
  /** The command that goes back to the old databases. */
  readonly undo?: string | undefined;
  /** Says what was written. */
  readonly ending: readonly string[];
}

/** The part of an outline that follows from the plan and its steps. */
export interface SharedOutline {
  readonly createdAt: string;
  /** What to know before the first change. */
  readonly cautions: readonly string[];
  readonly prohibitions: readonly string[];
  readonly otherNodes: readonly string[];
  readonly loses: readonly string[];
  /** None if no plan was written. */
  readonly steps: readonly ListedStep[];
  /** The command that carries out the steps. */
  readonly run: string;
  readonly after: readonly string[];
  /** The command that exits when the waits among `after` are over. */
  readonly wait: string | undefined;
  readonly waysBack: readonly string[];
  readonly troubleshooting: readonly string[];
}

export interface ListedRecovery extends Pick<SharedOutline, 'steps' | 'run'> {
  readonly facts: readonly string[];
}

const SERVER_TROUBLESHOOTING = [
  'PostgreSQL exits with “recovery ended before configured recovery target was reached”: its archive lacks a later commit. Plan again with an earlier --at.',
  'To go back, stop the nodes and PostgreSQL, and start it with the old data folder.',
];

export function outlinePlan(plan: DatabasePlan, { steps, run, facts }: ListedRecovery): SharedOutline {
  return {
    createdAt: plan.createdAt,
    cautions: [...listSetCautions(plan), ...facts],
    prohibitions: listProhibitions(plan),
    otherNodes: listOtherNodeCautionTexts(plan),
    loses: plan.loses,
    steps,
    run,
    after: [...describeAfterStart(plan), ...plan.advice.map(({ message }) => message)],
    wait: plan.waits.length === 0 ? undefined : `${plan.check} --wait`,
    waysBack: listWaysBack(plan),
    troubleshooting: plan.servers === undefined ? [] : SERVER_TROUBLESHOOTING,
  };
}

const listTargetForms = ({ restores }: DatabasePlan) =>
  restores.flatMap(({ plan }) => plan.components.map(({ target }) => getTargetForm(target)));

export const isUndoable = (plan: DatabasePlan): boolean => listTargetForms(plan).some((form) => form.isUndoable);

function listProhibitions(plan: DatabasePlan): string[] {
  const { restores, recoveries } = plan;
  const lines: string[] = [];

  if (!restores.some((each) => goesIntoRunningNode(each.plan)))
    lines.push(
      'Do not start any node before the restore has succeeded, and all positions are compared. A fork looks healthy at first.',
    );
  if (restores.length + recoveries.length > 1)
    lines.push('Do not leave out one of the restores: they fit only together.');
  lines.push(
    'Do not start an old node again, nor a second copy: two nodes with the same keys can lose what the node owns.',
    'Do not change the files of the plan. If it no longer fits, make a new one.',
  );
  if (isUndoable(plan))
    lines.push('Do not remove the old databases before everything runs well: they are the way back.');
  return lines;
}

function listWaysBack(plan: DatabasePlan): string[] {
  const lines = [...new Set(listTargetForms(plan).flatMap(({ wayBack }) => wayBack ?? []))];

  if (plan.node === undefined && isUndoable(plan)) {
    const isInRds = plan.restores.some((each) => listRdsTargets(each.plan).length > 0);
    const endpoints = isInRds ? ', and for the databases in RDS use the old endpoints again' : '';
    lines.push(`To go back, stop all nodes, run each \`restore apply\` again with \`--undo\`${endpoints}.`);
  }
  return lines;
}
