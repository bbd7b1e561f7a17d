import { basename } from 'node:path';
import type { Config } from '../../../../config/schema.ts';
import { LedgerholdError } from '../../../../core/errors.ts';
import type { Sha256 } from '../../../../core/names.ts';
import { buildNodeControl } from '../../../../core/restore/deployments.ts';
import type { Command } from '../../../../core/restore/plan.ts';
import { isByHand, toListedStep } from '../../../../core/restore/steps.ts';
import type { WorkflowInput, WorkflowReport } from '../../../../core/restore/workflow.ts';
import type { Context } from '../../../shared/context.ts';
import type { Recovery } from '../../contracts/recovery.ts';
import type { PendingStep } from '../../loop/wait.ts';
import { NETWORK_PLAN_FILE } from '../../plan/network/plan-folder.ts';
import type { RunEntry } from '../../records/journal.ts';
import { formatStepTitle } from '../../shared/wording.ts';
import type { RunResult } from '../run.ts';

const FENCE_NOTE =
  '"fenced": true confirms that every old copy of the node is stopped, or is stopped by these steps. The input applies once.';

const PLAN_NOTES = 'The summary names any group or KMS key whose state could not be read';

const describePlan = ({ summary, facts, loses, steps }: Recovery) => ({
  summary: [...summary, ...facts],
  loses: [...loses],
  steps: steps.map((step) => `${step.id}: ${formatStepTitle(toListedStep(step))}`),
});

const formatApproveCommand = (ctx: Context, plan: Sha256 | undefined): string =>
  ctx.formatCommand(['restore', 'approve', String(plan)]);

export function describeDryRun(
  ctx: Context,
  { recovery, checks = [], unchecked = [] }: RunResult,
  next: WorkflowInput,
): WorkflowReport {
  const hasPassed = checks.every(({ state }) => state === 'done');
  const verdict = hasPassed
    ? 'The listed checks have passed'
    : 'Some checks have not passed, so the recovery would stop there';
  const people = ctx.config.restore?.people ?? 1;
  return {
    status: 'CHECKED',
    message: `This was a dry run, and ${recovery.nodes.join(', ')} is unchanged. ${[verdict, ...unchecked, PLAN_NOTES].join('. ')}.`,
    instructions: [
      ...(people > 1 ? [`${people} people must each run: ${formatApproveCommand(ctx, next.plan)}`] : []),
      `To ${next.resume === undefined ? 'recover' : 'continue the open recovery'}, start an execution with the input in "next".`,
      FENCE_NOTE,
    ],
    next,
    ...describePlan(recovery),
    checks: [...checks],
  };
}

export const describeWiderPlan = (recovery: Recovery, next: WorkflowInput): WorkflowReport => ({
  status: 'WAITING',
  message: `The recovery of ${recovery.nodes.join(', ')} waits: it must restore more databases than were confirmed.`,
  instructions: ['Review the new plan. To confirm it, start an execution with the input in "next".', FENCE_NOTE],
  next,
  ...describePlan(recovery),
});

/** `deployed`: the config with the deployments that the workflow leaves to a person. */
export function describeWait(
  ctx: Context,
  deployed: Config,
  { step, state, detail }: PendingStep,
  resume: WorkflowInput,
): WorkflowReport {
  const own = step.action === 'person' || step.action === 'wait' ? (step.directions ?? []) : [];
  const directions =
    step.id === 'approve'
      ? [`Each approver runs: ${formatApproveCommand(ctx, resume.plan)}`]
      : [...listKubectlCommands(deployed, step.id), ...own].map(formatDirection);
  const isConfirmed = state === 'unknown';
  return {
    status: 'WAITING',
    message: `The recovery of ${resume.node} is not finished. It waits at the step ${step.id}: ${step.title}.`,
    instructions: [
      ...(detail ? [`Last check: ${detail}`] : []),
      ...directions,
      isConfirmed
        ? 'No check can verify this step. When it is done, or if there is nothing to do, start an execution with the input in "next".'
        : 'When this step is done, start an execution with the input in "next".',
      ...(step.isSkippable === true && !isConfirmed ? [`To continue without it, add "skip": ["${step.id}"].`] : []),
    ],
    next: isConfirmed ? { ...resume, done: [...(resume.done ?? []), step.id] } : resume,
  };
}

const formatDirection = (direction: Command): string =>
  isByHand(direction) ? `${direction.run.slice(2)} (${direction.why})` : `${direction.why}: ${direction.run}`;

function listKubectlCommands({ nodes }: Config, step: string): readonly Command[] {
  return nodes.flatMap(({ name, deployment }) => {
    const control = deployment?.kubernetes && buildNodeControl({ kubernetes: deployment.kubernetes });
    if (step === `stop-${name}`) return control?.stop ?? [];
    if (step === `start-nodes-${name}`) return control?.split?.nodes ?? [];
    return step === `start-${name}` ? (control?.start ?? []) : [];
  });
}

export function describeRecovered(
  ctx: Context,
  { plan, run: record }: Pick<RunEntry, 'plan' | 'run'>,
  after: readonly string[] = [
    `\`${ctx.formatCommand(['restore', 'check', plan, '--wait'])}\` exits when your apps may submit to the ledger again.`,
  ],
): WorkflowReport {
  const nodes = record.nodes.join(', ');
  const message =
    record.recoveredAt === undefined
      ? `Restored and started ${nodes}. The ledger was not seen to advance.`
      : `Recovered ${nodes}. Processing resumed at ${record.recoveredAt}.`;
  const undo = ctx.formatCommand(['restore', 'apply', plan, '--fenced', '--undo']);
  const isOfNetwork = basename(record.file) === NETWORK_PLAN_FILE;
  const wayBack = isOfNetwork ? [] : [`To return to the old databases, stop the node and run: ${undo}`];
  // The plan names its own file, which was only in the Lambda.
  const items = after.map((item) => item.replace(/(?<=\brestore check )[^\s`]+/g, plan));
  return { status: 'RECOVERED', message, instructions: [...items, ...wayBack] };
}

/** Omits the message of another library's error, which may quote a secret. */
export function describeFailure(error: unknown, next: WorkflowInput | undefined): WorkflowReport {
  const isOurs = error instanceof LedgerholdError;
  const name = error instanceof Error ? error.name : 'Unexpected';
  const remedy = isOurs ? error.remedy : 'This is a bug in Ledgerhold. Report it, and continue with `restore run`.';
  const purpose = next?.resume === undefined ? 'starts a dry run' : 'continues the recovery, which is still open';
  return {
    status: 'FAILED',
    message: isOurs ? error.message : `unexpected ${name}`,
    instructions: [
      remedy,
      ...(/ --(done|skip|set|at|use|accept|lost|take-over|new-names)\b/.test(remedy)
        ? ['In the input, an option is a key: --done ID is "done": ["ID"], and --take-over is "takeOver": true.']
        : []),
      ...(next === undefined ? [] : [`The input in "next" ${purpose}.`]),
    ],
    next,
    error: { name, kind: isOurs ? error.kind : 'external' },
  };
}

/** The report for a notification. */
export const formatReport = ({ message, instructions, next, summary = [], warnings = [] }: WorkflowReport): string =>
  [
    message,
    ...summary,
    ...warnings.map((each) => `Warning: ${each}`),
    ...instructions,
    ...(next === undefined ? [] : [`next: ${JSON.stringify(next)}`]),
  ].join('\n\n');
