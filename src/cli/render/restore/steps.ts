import type { NetworkPlan } from '../../../core/restore/network-plan.ts';
import type { Command } from '../../../core/restore/plan.ts';
import { PREFLIGHT_TITLES } from '../../../features/restore/plan/runbooks/wording.ts';

export const formatBulletSectionIfAny = (title: string, lines: readonly string[]): string[] =>
  lines.length === 0 ? [] : ['', title, ...lines.map((line) => `  - ${line}`)];

/** Commands to paste, each below its purpose. A step without a command is one line. */
export const formatCommandSectionIfAny = (title: string, steps: readonly Command[]): string[] =>
  steps.length === 0
    ? []
    : [
        '',
        title,
        ...steps.flatMap(({ run, why }) =>
          run.startsWith('#')
            ? [`  ${toShellSafeComment(`${run.slice(2)}: ${why}`)}`]
            : [`  ${toShellSafeComment(why)}`, ...run.split('\n').map((line) => `  ${line}`)],
        ),
      ];

/** zsh runs a pasted comment as a command, so it must have no special characters. */
const toShellSafeComment = (text: string): string => `# ${text.replaceAll(';', ',').replaceAll(/[`'"$&|<>()\\]/g, '')}`;

export function formatForeseenFixCommands(
  foreseen: NonNullable<NetworkPlan['foreseen']>,
  phaseRelativeToRestore: 'before' | 'after',
): string[] {
  const items = foreseen.filter(({ when }) => when === phaseRelativeToRestore);
  // What no SQL can mend has only comments as its statement.
  const { advice = [], sql = [] } = Object.groupBy(items, ({ make }) => (/^(?!--)/m.test(make) ? 'sql' : 'advice'));
  return [
    ...formatBulletSectionIfAny(
      'The restore needs:',
      advice.map(
        ({ component, what, why, make }) =>
          `${what}, for ${component}: ${why}. ${make.replaceAll(/\n?^-- /gm, ' ').trim()}`,
      ),
    ),
    ...formatCommandSectionIfAny(
      PREFLIGHT_TITLES[phaseRelativeToRestore],
      sql.map(({ component, what, why, make }) => ({ run: make, why: `${component} needs ${what}: ${why}` })),
    ),
  ];
}
