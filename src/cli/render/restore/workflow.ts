import type { WorkflowResult } from '#features/restore/run/workflow/client.ts';
import type { RenderAdvice } from '../../command.ts';
import { formatChecks } from './dry-run.ts';
import { formatBulletSectionIfAny, formatTasks } from './steps.ts';

/** What a person reads before the first change. */
export const formatWorkflowPlan = (
  { summary = [], loses = [], steps = [], checks = [] }: WorkflowResult,
  render: RenderAdvice,
): string[] => [
  ...summary.map(render),
  ...formatBulletSectionIfAny('It loses:', loses),
  ...(steps.length === 0 ? [] : ['', ...steps.map((step, at) => `  ${at + 1}. ${step}`), '']),
  ...formatChecks(checks, render),
];

export function formatWorkflowResult(result: WorkflowResult, render: RenderAdvice): string[] {
  const { message, instructions, next } = result;
  const items = instructions.map(render);
  const lines = [
    ...formatWorkflowPlan(result, render),
    render(message),
    ...(result.status === 'RECOVERED' ? formatTasks(items) : items.map((item) => `  ${item}`)),
  ];
  if (next === undefined) return lines;
  const done = next.done === undefined ? '' : ` --done ${next.done.join(' ')}`;
  return [
    ...lines,
    `  next: ${JSON.stringify(next)}`,
    result.status === 'CHECKED'
      ? 'Instead of starting that execution yourself, you can run this again without --dry-run.'
      : `Instead of starting that execution yourself, you can run this again${done && ` with${done}`}.`,
  ];
}
