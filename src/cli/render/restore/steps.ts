import type { Command } from '#core/restore/plan.ts';
import type { ListedStep } from '#core/restore/steps.ts';
import { isByHand } from '#core/restore/steps.ts';
import { formatStepTitle } from '#features/restore/shared/wording.ts';
import type { RenderAdvice } from '../../command.ts';

export const formatBulletSectionIfAny = (title: string, lines: readonly string[]): string[] =>
  lines.length === 0 ? [] : ['', title, ...lines.map((line) => `  - ${line}`)];

/** What a person must do after a recovery, in order. */
export const formatTasks = (tasks: readonly string[]): string[] =>
  tasks.length === 0 ? [] : ['', 'Afterwards:', ...tasks.map((task, at) => `  ${at + 1}. ${task}`)];

/** A command to paste, below its purpose. A direction without a command is one comment. */
const formatPastable = ({ run, why }: Command): string[] =>
  run.startsWith('#')
    ? [`  ${toShellSafeComment(`${run.slice(2)}: ${why}`)}`]
    : [`  ${toShellSafeComment(why)}`, ...run.split('\n').map((line) => `  ${line}`)];

export const formatCommandSectionIfAny = (title: string, steps: readonly Command[]): string[] =>
  steps.length === 0 ? [] : ['', title, ...steps.flatMap(formatPastable)];

/** zsh runs a pasted comment as a command, so it must have no special characters. */
const toShellSafeComment = (text: string): string => `# ${text.replaceAll(';', ',').replaceAll(/[`'"$&|<>()\\]/g, '')}`;

/** A direction's sentences are advice. A command line is data. */
const renderDirection = (direction: Command, render: RenderAdvice): Command => ({
  run: isByHand(direction) ? render(direction.run) : direction.run,
  why: render(direction.why),
});

/** A step's directions: sentences as bullets, and each command below its purpose. */
export const formatDirections = (
  { directions }: { readonly directions: readonly Command[] },
  render: RenderAdvice,
): string[] =>
  directions
    .map((each) => renderDirection(each, render))
    .flatMap((each) => (isByHand(each) ? [`  - ${each.run.slice(2)}: ${each.why}`] : formatPastable(each)));

/** The numbered steps of a plan. `run` is the command that carries out all of them. */
export const formatRecoverySteps = (
  steps: readonly ListedStep[],
  run: string | undefined,
  render: RenderAdvice,
): string[] => [
  '',
  'The steps:',
  ...steps.flatMap((step, at) => [
    `${at + 1}. ${formatStepTitle(step)}`,
    ...step.directions.flatMap((each) => formatPastable(renderDirection(each, render))),
  ]),
  ...(run === undefined ? [] : ['', `To run these steps, with a prompt at each manual step: ${run}`]),
];
