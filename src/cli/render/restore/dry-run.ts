import type { CheckedStep } from '#core/restore/steps.ts';
import type { RenderAdvice } from '../../command.ts';

const MARKS = { done: '✓', 'not-done': '✗', unknown: '?' };

export const formatChecks = (checks: readonly CheckedStep[], render: RenderAdvice): string[] =>
  checks.map(({ title, state, detail }) => `  ${MARKS[state]} ${title}${detail ? `: ${render(detail)}` : ''}`);

export const formatDryRun = (checks: readonly CheckedStep[], render: RenderAdvice): string[] => [
  ...formatChecks(checks, render),
  checks.every(({ state }) => state === 'done')
    ? 'These checks have passed, and nothing was changed. To recover, run this again without --dry-run.'
    : 'Nothing was changed. A recovery would stop at a check that has failed, and ask you to confirm what it cannot check.',
];
