import type { PlanOutline } from '#features/restore/plan/outline/outline.ts';
import { OTHER_NODES_TITLE, REPAIRS_TITLE } from '#features/restore/shared/wording.ts';
import { formatTable } from '#features/shared/format.ts';
import type { RenderAdvice } from '../../command.ts';
import { formatBulletSectionIfAny, formatRecoverySteps } from './steps.ts';

/** Formats the outline of a plan for the terminal. */
export function formatOutline(outline: PlanOutline, render: RenderAdvice): string[] {
  const { headline, details, rejected = [], repairs = [], steps, ending } = outline;
  const lines = [
    headline,
    ...formatTable(details.map(([label, text]) => [`  ${label}`, text])),
    ...formatBulletSectionIfAny('Not chosen:', rejected),
    ...formatBulletSectionIfAny(REPAIRS_TITLE, repairs.map(render)),
  ];

  if (steps.length > 0) lines.push(...formatEffects(outline, render), ...formatProcedure(outline, render));
  return [...lines, '', ...ending];
}

function formatEffects(outline: PlanOutline, render: RenderAdvice): string[] {
  const { targets = [], returns = [], loses, fork, otherNodes } = outline;
  const lines: string[] = [];

  if (targets.length > 0) lines.push('', 'It restores:');
  for (const { component, where, notes } of targets)
    lines.push(`  - ${component}: ${where}`, ...notes.map((note) => `    ${render(note)}`));

  lines.push(
    ...formatBulletSectionIfAny('The node recovers these by itself:', returns),
    ...formatBulletSectionIfAny('It loses:', loses),
  );
  if (fork !== undefined) lines.push(...formatBulletSectionIfAny(render(fork.warning), fork.conflicts));
  lines.push(...formatBulletSectionIfAny(OTHER_NODES_TITLE, otherNodes.map(render)));
  return lines;
}

function formatProcedure(outline: PlanOutline, render: RenderAdvice): string[] {
  const { cautions, steps, run, fetchConfig, after, wait, troubleshooting } = outline;
  const lines = [
    ...formatBulletSectionIfAny('Before you begin:', cautions.map(render)),
    ...formatRecoverySteps(steps, fetchConfig === undefined ? run : undefined, render),
  ];

  if (fetchConfig !== undefined)
    lines.push('', 'For `restore run` to carry them out, first fetch your config from the vault:', `  ${fetchConfig}`);
  lines.push(...formatBulletSectionIfAny('And afterwards:', after.map(render)));
  if (wait !== undefined) lines.push('`restore check` shows when these waits are over.');
  lines.push(...formatBulletSectionIfAny('If something goes wrong:', troubleshooting));
  return lines;
}
