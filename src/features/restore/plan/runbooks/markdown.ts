import type { Command } from '#core/restore/plan.ts';
import type { ListedStep } from '#core/restore/steps.ts';
import { escapeInvisible } from '#core/text/printable.ts';
import { formatStepTitle } from '../../shared/wording.ts';

export const formatSection = (title: string, lines: readonly string[]): string[] =>
  lines.length === 0 ? [] : ['', `## ${title}`, '', ...lines];

/** The fence is longer than any row of backticks in the command, so that a name cannot end the block. */
export function formatCodeBlock(command: string, language = 'sh'): string[] {
  const longest = (command.match(/`+/g) ?? []).reduce((most, { length }) => Math.max(most, length), 2);
  const fence = '`'.repeat(longest + 1);
  return ['', `${fence}${language}`, command, fence, ''];
}

export const formatTableRow = (...cells: readonly string[]): string =>
  `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`;

/** Formats a step as a bullet with its command. A manual step, written as a shell comment, becomes a sentence. */
export const formatStep = ({ run, why }: Command): string[] =>
  run.startsWith('# ')
    ? [`- ${run.slice(2)}: ${why}`]
    : [`- ${why}:`, ...formatCodeBlock(run, /^(?:[A-Z]{2,}|--) /.test(run) ? 'sql' : 'sh')];

/** A numbered section for each step. `run` is the command that carries out all of them. */
export const formatStepSections = (steps: readonly ListedStep[], run: string | undefined): string[] => [
  ...formatSection(
    'With one command',
    run === undefined
      ? []
      : ['This command runs the steps below, and waits at each manual step:', ...formatCodeBlock(run, 'text')],
  ),
  ...steps.flatMap((step, at) => [
    '',
    `## ${at + 1}. ${formatStepTitle(step)}`,
    '',
    ...step.directions.flatMap(formatStep),
  ]),
];

export const formatBullets = (lines: readonly string[]): string[] => lines.map((line) => `- ${line}`);

/** Joins a runbook's lines. They contain names from databases and configs, which must not become markup. */
export function joinRunbookLines(lines: readonly string[]): string {
  let fence: string | undefined;
  const escaped = lines.flatMap((line, at) => {
    if (fence !== undefined) {
      if (line === fence) fence = undefined;
      return line.replace(/[^\n\t]+/g, escapeInvisible);
    }
    fence = /^`{3,}/.exec(line)?.[0];
    if (fence !== undefined) return line;
    return line === '' && lines[at - 1] === '' ? [] : escapeInvisible(escapeInlineMarkup(line));
  });
  return `${escaped.join('\n')}\n`;
}

/** Matches a code span, or else what would begin HTML, a link's target or emphasis, with the backslashes before it. */
const CODE_OR_MARKUP =
  /(?<![`\\])(`+)(?!`).*?(?<!`)\1(?!`)|(\\*)(<(?=[\w/!?])|\](?=\()|\*|~(?=~)|(?<![\p{L}\p{N}]_*)_)/gsu;

const escapeInlineMarkup = (line: string): string =>
  line.replace(CODE_OR_MARKUP, (match, _ticks, backslashes: string, mark: string | undefined) =>
    mark === undefined ? match : `${backslashes.repeat(2)}\\${mark}`,
  );
