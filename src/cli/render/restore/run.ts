import { describeEnd, UNCHECKED_TITLE } from '#core/restore/outcome.ts';
import type { Command } from '#core/restore/plan.ts';
import type { RunRecord } from '#core/restore/run-record.ts';
import { isPausingBackups } from '#core/restore/run-record.ts';
import type { CheckedStep } from '#core/restore/steps.ts';
import { isByHand, toListedStep } from '#core/restore/steps.ts';
import type { Recovery } from '#features/restore/contracts/recovery.ts';
import type { StepEvent } from '#features/restore/loop/loop.ts';
import type { toRecoveryRunJson } from '#features/restore/run/json.ts';
import { formatStepTitle } from '#features/restore/shared/wording.ts';
import type { BaseContext } from '#features/shared/context.ts';
import { formatMilliseconds, formatTable } from '#features/shared/format.ts';
import type { RenderAdvice } from '../../command.ts';
import { formatBulletSectionIfAny, formatDirections, formatTasks } from './steps.ts';

/** What a person reads before the first change: the route, and every command from the config that will run. */
export const formatRecoveryPreview = (
  { summary, facts, loses, steps }: Recovery,
  isContinued: boolean,
  render: RenderAdvice,
): string[] => [
  ...(isContinued ? ['This continues an unfinished recovery.'] : []),
  ...summary.map(render),
  ...facts,
  ...formatBulletSectionIfAny('It loses:', isContinued ? [] : loses),
  '',
  ...steps.map(toListedStep).flatMap((step, at) => [
    `  ${at + 1}. ${formatStepTitle(step)}`,
    ...(step.by === 'commands' || steps[at]?.runsCommands === true
      ? step.directions
          .filter((each) => !isByHand(each))
          .flatMap(({ run }) => run.trimEnd().split('\n'))
          .map((line) => `       ${line}`)
      : []),
  ]),
  '',
];

const OUTCOMES = { ran: '', seen: '', earlier: 'done earlier', confirmed: 'confirmed', skipped: 'skipped' };

/** For the demo, whose summary quotes the lines of the steps that a run has just completed. */
export const isLineOfCompletedStep = (line: string): boolean => line.includes('✓') && !line.includes(OUTCOMES.earlier);

/** Before the directions of a conditional step, which would otherwise read as if they were always needed. */
const CONDITION =
  '  If none were added or removed, there is nothing to do. Otherwise, do the following before the usual start:';

const formatStepDirections = (
  step: { readonly directions: readonly Command[] },
  isConditional: boolean,
  render: RenderAdvice,
): string[] => [...(isConditional ? [CONDITION] : []), ...formatDirections(step, render)];

export function formatStepEvent(event: StepEvent, render: RenderAdvice): string[] {
  const { step } = event;
  const title = `${event.number}/${event.of} ${step.title}`;
  if (event.type === 'acting') return [`  → ${title}`];
  if (event.type === 'ended') {
    const note = OUTCOMES[event.how] || (event.milliseconds < 1000 ? '' : formatMilliseconds(event.milliseconds));
    return [`  ${event.how === 'skipped' ? '-' : '✓'} ${title}${note && ` (${note})`}`];
  }
  const directions = formatStepDirections(step, event.isConditional, render);
  const isNew = event.isFirst && (step.by === 'person' || step.by === 'wait');
  return [
    ...(isNew
      ? [
          `  → ${title}${step.by === 'person' ? ': waiting for you' : ''} [${step.id}]`,
          ...directions.map((line) => `    ${line}`),
        ]
      : []),
    ...(event.detail ? [`      ${render(event.detail)}`] : []),
  ];
}

export function formatRunResult(
  { nodes, steps, step, recoveryMilliseconds, unchecked, lost, after }: ReturnType<typeof toRecoveryRunJson>,
  isStepConditional: boolean,
  render: RenderAdvice,
  isUndo = false,
): string[] {
  const names = nodes.join(', ');
  if (step === null) {
    const time =
      recoveryMilliseconds === null
        ? 'No new ledger activity was observed'
        : `Processing resumed after ${formatMilliseconds(recoveryMilliseconds)}`;
    const end = describeEnd(nodes, { unchecked }, { hasResumed: recoveryMilliseconds !== null, isUndo });
    const hasBackup = steps.some(({ id, outcome }) => id.startsWith('backup-') && outcome !== 'skipped');
    return [
      `${end}. ${time}${hasBackup ? ', and there is a new backup' : ''}.`,
      ...formatBulletSectionIfAny('It has lost:', lost),
      ...formatBulletSectionIfAny(
        UNCHECKED_TITLE,
        unchecked.map(({ title }) => title),
      ),
      ...formatTasks(after.map(render)),
    ];
  }
  // A condition is not among the steps.
  const at = steps.findIndex(({ id }) => id === step.id);
  return [
    `The recovery of ${names} waits${at < 0 ? '' : ` at step ${at + 1} of ${steps.length}`}: ${step.title}`,
    ...(step.detail ? [`  ${render(step.detail)}`] : []),
    ...(step.by === 'ledgerhold' ? [] : formatStepDirections(step, isStepConditional, render)),
    '',
    describeContinuation(step, render),
  ];
}

function describeContinuation(
  { id, state, isSkippable, probeFailure, readFailure }: NonNullable<ReturnType<typeof toRecoveryRunJson>['step']>,
  render: RenderAdvice,
): string {
  if (probeFailure !== undefined)
    return `The probe fails, so repair it, and run this again. ${render(probeFailure.remedy)} Only if you have made this check yourself, add --done ${id}`;
  if (readFailure !== undefined)
    return `This could not be checked. ${render(readFailure.remedy)} Only if it stays unreadable, and you have made this check yourself, add --done ${id}`;
  if (state === 'unknown')
    return `No check can tell when that is done. When it is, or if there is nothing to do, run this again with --done ${id}`;
  return `When that is done, run this again.${isSkippable ? ` To continue without this step, add --skip ${id}` : ''}`;
}

export const formatAbandoned = (record: RunRecord, formatCommand: BaseContext['formatCommand']): string[] => [
  `The recovery of ${record.nodes.join(', ')} is given up. Nothing was stopped, started or undone.`,
  ...(isPausingBackups(record)
    ? [
        'Backups stay paused until another recovery ends, or until you run:',
        ...record.nodes.map((node) => `  ${formatCommand(['restore', 'resume', '--node', node])}`),
      ]
    : []),
];

const STATES = { done: 'done', 'not-done': 'not done', unknown: 'cannot tell' };

export const formatCheckedSteps = (steps: readonly CheckedStep[], render: RenderAdvice): string[] =>
  steps.length === 0
    ? []
    : [
        '',
        'The steps from here:',
        ...formatTable(
          steps.map(({ title, state, detail }) => [
            `  ${STATES[state]}`,
            state !== 'unknown' && detail ? `${title}: ${render(detail)}` : title,
          ]),
        ),
      ];
