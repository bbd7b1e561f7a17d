import { OTHER_NODES_TITLE, REPAIRS_TITLE } from '../../shared/wording.ts';
import type { PlanOutline, Row } from '../outline/outline.ts';
import { formatBullets, formatCodeBlock, formatSection, formatStepSections, formatTableRow } from './markdown.ts';

/** Formats the outline of a plan as Markdown. */
export function formatRunbook(outline: PlanOutline): string[] {
  const { subject, headline, createdAt, details, steps, run, fetchConfig, duration } = outline;
  const lines = [
    `# Restore of ${subject}`,
    '',
    `${headline}. Planned at ${createdAt}. Run the commands in this order, from the folder in which the plan was made.`,
    ...formatTable(['', ''], details),
    ...formatSection('Other nodes', formatList(OTHER_NODES_TITLE, outline.otherNodes)),
    ...formatSection('Do not', formatProhibitions(outline)),
  ];

  if (duration !== undefined)
    lines.push(
      ...formatSection('How long it takes', [duration.text, ...formatTable(['step', 'time'], duration.steps)]),
    );
  lines.push(
    ...formatSection('What comes back', formatTargets(outline)),
    ...formatSection('Repairs', formatList(REPAIRS_TITLE, outline.repairs ?? [])),
    ...formatSection('Before you begin', formatBullets(outline.cautions)),
    ...formatStepSections(steps, fetchConfig === undefined ? run : undefined),
    ...formatSection('Afterwards', formatAfterwards(outline)),
    ...formatSection('If it does not run well', formatWaysBack(outline)),
    ...formatSection('What is lost', formatBullets(outline.loses)),
  );
  return lines;
}

const formatTable = (titles: Row, rows: readonly Row[]): string[] =>
  rows.length === 0 ? [] : ['', formatTableRow(...titles), '|---|---|', ...rows.map((row) => formatTableRow(...row))];

const formatList = (lead: string, items: readonly string[]): string[] =>
  items.length === 0 ? [] : [lead, '', ...formatBullets(items), ''];

function formatProhibitions({ fork, prohibitions }: PlanOutline): string[] {
  const lines = fork === undefined ? [] : formatList(fork.warning, fork.conflicts);
  return [...lines, ...formatBullets(prohibitions)];
}

function formatTargets({ targets = [], returns = [] }: PlanOutline): string[] {
  const rows: Row[] = targets.map(({ component, where }) => [component, where]);
  for (const text of returns) rows.push(['by itself', text]);
  const lines = formatTable(['component', 'where'], rows);

  const notes = targets.flatMap((each) => each.notes.map((note) => `${each.component}: ${note}`));
  if (notes.length > 0) lines.push('', ...formatBullets(notes));
  return lines;
}

function formatAfterwards({ after, wait }: PlanOutline): string[] {
  const lines = formatBullets(after);
  if (wait !== undefined)
    lines.push('', 'This command exits when commands can be submitted again:', ...formatCodeBlock(wait));
  return lines;
}

function formatWaysBack({ troubleshooting, waysBack, undo }: PlanOutline): string[] {
  const lines = formatBullets([...troubleshooting, ...waysBack]);
  if (undo !== undefined)
    lines.push('', 'Stop the node again, then go back to the old databases:', ...formatCodeBlock(undo));
  return lines;
}
