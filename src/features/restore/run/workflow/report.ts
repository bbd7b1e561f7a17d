import type { Config } from '#config/schema.ts';
import { LedgerholdError } from '#core/errors.ts';
import type { Sha256 } from '#core/names.ts';
import { buildNodeControl } from '#core/restore/deployments.ts';
import { describeEnd, readRecoveryOutcome, UNCHECKED_TITLE } from '#core/restore/outcome.ts';
import type { Command } from '#core/restore/plan.ts';
import { isPausingBackups, isUndoRun, type RunRecord } from '#core/restore/run-record.ts';
import { isByHand, toListedStep } from '#core/restore/steps.ts';
import type { WorkflowInput, WorkflowReport } from '#core/restore/workflow.ts';
import type { Context } from '#features/shared/context.ts';
import type { Recovery } from '../../contracts/recovery.ts';
import type { PendingStep } from '../../loop/result.ts';
import type { RunEntry } from '../../records/journal.ts';
import { formatStepTitle } from '../../shared/wording.ts';
import type { RunResult } from '../run.ts';

const FENCE_NOTE =
  '"fenced": true confirms that every old copy of the node is stopped, or is stopped by these steps. The input applies once.';

const PLAN_NOTES = 'The summary names any group or KMS key whose state could not be read';

const describePlan = ({ summary, facts, notices = [], loses, steps }: Recovery) => ({
  summary: [...summary, ...facts],
  ...(notices.length > 0 && { notices: [...notices] }),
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
  const purpose = next.resume === undefined ? 'recover' : 'continue the open recovery';
  const people = ctx.config.restore?.people ?? 1;
  return {
    status: 'CHECKED',
    message: `${recovery.overview ?? recovery.summary[0]} This was a dry run, and ${recovery.nodes.join(', ')} is unchanged. ${[verdict, ...unchecked, PLAN_NOTES].join('. ')}.`,
    instructions: [
      ...(people > 1 && !next.undo ? [`${people} people must each run: ${formatApproveCommand(ctx, next.plan)}`] : []),
      `To ${next.undo ? 'undo' : purpose}, start an execution with the input in "next".`,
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
  { step, state, detail, probeFailure, unread }: PendingStep,
  resume: WorkflowInput,
): WorkflowReport {
  const own = step.action === 'person' || step.action === 'wait' ? (step.directions ?? []) : [];
  const directions =
    step.id === 'approve'
      ? [`Each approver runs: ${formatApproveCommand(ctx, resume.plan)}`]
      : [...listKubectlCommands(deployed, step.id), ...own].map(formatDirection);
  const isConfirmed = state === 'unknown' && (probeFailure ?? unread) === undefined;
  const continuation = isConfirmed
    ? 'No check can verify this step. When it is done, or if there is nothing to do, start an execution with the input in "next".'
    : 'When this step is done, start an execution with the input in "next".';
  const skipping =
    step.isSkippable === true && !isConfirmed ? [`To continue without it, add "skip": ["${step.id}"].`] : [];
  const ownCheck = `Only if you have made this check yourself, add "${step.id}" to the list "done" of that input.`;
  const repair = probeFailure && [
    `The probe fails: ${probeFailure.message}. ${probeFailure.remedy}`,
    'Repair the probe, and start an execution with the input in "next".',
    ownCheck,
  ];
  const retry = unread && [
    `This could not be checked. ${unread.remedy}`,
    'When it can be read, start an execution with the input in "next".',
    ownCheck,
  ];
  return {
    status: 'WAITING',
    message: `The ${resume.undo ? 'undo' : 'recovery'} of ${resume.node} is not finished. It waits at the step ${step.id}: ${step.title}.`,
    instructions: [
      ...(detail ? [`Last check: ${detail}`] : []),
      ...directions,
      ...(repair ?? retry ?? [continuation, ...skipping]),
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

const formatUndoInput = ({ nodes }: RunRecord): string => JSON.stringify({ node: nodes[0], undo: true });

export function describeRecovered(
  ctx: Context,
  { plan, run: record }: Pick<RunEntry, 'plan' | 'run'>,
  mayUndo: boolean,
  after: readonly string[] = isUndoRun(record)
    ? []
    : [
        `\`${ctx.formatCommand(['restore', 'check', plan, '--wait'])}\` exits with code 0 when your apps may submit to the ledger again.`,
      ],
): WorkflowReport {
  const { resumedAt, ...outcome } = readRecoveryOutcome(record);
  const isUndo = isUndoRun(record);
  const message = [
    `${describeEnd(record.nodes, outcome, { hasResumed: resumedAt !== undefined, isUndo })}.`,
    resumedAt === undefined ? 'The ledger was not seen to advance.' : `Processing resumed at ${resumedAt}.`,
    ...outcome.lost.map((text) => `Commits are lost: ${text}.`),
    ...(outcome.unchecked.length === 0
      ? []
      : [`${UNCHECKED_TITLE} ${outcome.unchecked.map(({ id }) => id).join(', ')}.`]),
  ];
  const wayBack =
    mayUndo && !isUndo ? [`To return to the old databases, start an execution with ${formatUndoInput(record)}`] : [];
  // The plan names its own file, which was only in the Lambda.
  const items = after.map((item) => item.replace(/(?<=\brestore check )[^\s`]+/g, plan));
  return {
    status: isUndo ? 'UNDONE' : 'RECOVERED',
    message: message.join(' '),
    instructions: [...items, ...wayBack],
    ...outcome,
  };
}

/** The fields for programs of what a finished run has found. */
export const toFindingFields = ({ findings }: RunResult): Pick<WorkflowReport, 'notices' | 'wallets'> => {
  const { notices = [], wallets = [] } = findings ?? {};
  return {
    ...(notices.length > 0 && { notices: [...notices] }),
    ...(wallets.length > 0 && { wallets: [...wallets] }),
  };
};

export const describeAbandoned = (record: RunRecord, mayUndo: boolean): WorkflowReport => ({
  status: 'ABANDONED',
  message: `The recovery of ${record.nodes.join(', ')} is given up. Nothing was stopped, started or undone.`,
  instructions: isPausingBackups(record)
    ? [
        'Backups stay paused until another recovery ends. Start one with a dry run.',
        ...(mayUndo
          ? [
              `To run on the old databases instead, and resume backups, start an execution with ${formatUndoInput(record)}`,
            ]
          : []),
      ]
    : [],
});

const OPTION_NOTE =
  'In the input, an option is a key: --done ID is "done": ["ID"], and --take-over is "takeOver": true. To abandon, give only "node" and "abandon": true.';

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
      // oxlint-disable-next-line ledgerhold/no-message-search -- looks for options, whose names do not change
      ...(/ --(done|skip|set|at|use|accept|lost|take-over|new-names|abandon|undo)\b/.test(remedy) ? [OPTION_NOTE] : []),
      next === undefined ? 'Correct your input, and start an execution with it.' : `The input in "next" ${purpose}.`,
    ],
    next,
    error: { name, kind: isOurs ? error.kind : 'external' },
  };
}

/** The paragraphs of a notification. What a person must do comes first, because a chat cuts a long message. */
export const formatReport = ({
  message,
  instructions,
  next,
  summary = [],
  warnings = [],
}: WorkflowReport): string[] => [
  message,
  ...(next === undefined ? [] : [`next: ${JSON.stringify(next)}`]),
  ...instructions,
  ...warnings.map((each) => `Warning: ${each}`),
  ...summary,
];
