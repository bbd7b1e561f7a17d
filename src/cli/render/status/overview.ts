import type { Assessment } from '#core/checks/findings.ts';
import { listProblems, type Problem } from '#core/checks/problems.ts';
import { isUrgent, listPausedNodes } from '#core/checks/verdict.ts';
import { formatCount } from '#core/text/format-count.ts';
import type { NetworkStatus } from '#features/status/network/status.ts';
import type { RenderAdvice, Span, TerminalLine, TerminalSize } from '../../command.ts';
import {
  formatAssessmentProblems,
  formatNotTried,
  formatRecoveryTable,
  formatTimeUntil,
  formatVerdict,
} from '../assessment.ts';
import { formatProblems } from '../problems.ts';
import { formatGenesisNeeds, formatNetworkSections, formatNodeSections } from '../sets/status.ts';
import { layOutTable } from '../table.ts';
import { wrapLines } from '../wrap.ts';
import { buildNodeTable } from './node-table.ts';
import { listShownNodes, type ShownNode } from './nodes.ts';
import { formatNotes } from './notes.ts';

export interface Overview {
  readonly assessment: Assessment;
  /** Absent for a vault without a config. */
  readonly network?: NetworkStatus;
  readonly isVerbose: boolean;
  readonly render: RenderAdvice;
}

/** `status` on a terminal: the verdict, a row for each node, and the problems with their remedies. */
export function formatOverview(overview: Overview, { columns, rows }: TerminalSize): TerminalLine[] {
  const { assessment, network, isVerbose } = overview;
  const now = new Date(assessment.checkedAt);
  const nodes = listShownNodes(assessment, network);

  const { text, style } = describeVerdict(overview);
  const verdict = wrapLines([text], columns).map((line) => [{ text: line, style }]);
  const table = nodes.length === 0 ? [] : layOutTable(buildNodeTable(nodes, network?.hasSecondVault, now), columns);

  // The shell's prompt takes one row.
  const fits = (lines: readonly TerminalLine[]): boolean => countRows(lines, columns) < rows;

  let lines = joinParagraphs([verdict, table, ...formatFullBody(overview, nodes)]);
  if (!fits(lines) && assessment.needsAttention && !isVerbose)
    lines = joinParagraphs([verdict, table, formatUrgentBody(overview, nodes)]);

  // A verdict that has scrolled away is repeated.
  return fits(lines) ? lines : [...lines, ...verdict];
}

function formatFullBody(overview: Overview, nodes: readonly ShownNode[]): string[][] {
  const { assessment, isVerbose, render } = overview;
  const lines = formatAssessmentProblems(assessment, isVerbose, render);
  if (isVerbose) return [lines, ...formatDetails(overview)];

  return [[...lines, ...formatNotes(nodes, nodes, new Date(assessment.checkedAt), render)], formatFooter(overview)];
}

const UNTESTED: readonly string[] = ['UNCONFIRMED', 'KEY_UNTESTED'];

/** The alarms, and what may explain them. Other warnings are only counted, or they would push those off the screen. */
function formatUrgentBody(overview: Overview, nodes: readonly ShownNode[]): string[] {
  const { assessment, render } = overview;
  const problems = listProblems(assessment);
  const urgent = nodes.filter(({ state }) => isUrgent(state));

  const mayExplain = ({ main, names }: Problem): boolean => {
    const isOnlyUntested = main.preventedCheck !== undefined || UNTESTED.includes(main.problem);
    return !isOnlyUntested && urgent.some(({ node }) => names.includes(node));
  };
  const shown = problems.filter((problem) => isUrgent(problem.main.state) || mayExplain(problem));

  const omitted = problems.length - shown.length;
  const more = omitted === 0 ? '' : `, and for ${formatCount(omitted, 'more warning')}`;
  return [
    ...formatProblems(shown, { render, nodes: nodes.map(({ node }) => node) }),
    ...formatNotes(urgent, nodes, new Date(assessment.checkedAt), render),
    `Add --verbose for details${more}.`,
  ];
}

const joinParagraphs = (paragraphs: readonly (readonly TerminalLine[])[]): TerminalLine[] =>
  paragraphs.flatMap((lines) => (lines.length === 0 ? [] : ['', ...lines])).slice(1);

/** The terminal folds what cannot be wrapped, such as a long command. */
export const countRows = (lines: readonly TerminalLine[], columns: number): number =>
  lines
    .flatMap((line) => (typeof line === 'string' ? wrapLines([line], columns) : line.map(({ text }) => text).join('')))
    .reduce((sum, line) => sum + Math.max(1, Math.ceil(line.length / columns)), 0);

function describeVerdict({ assessment, network }: Overview): Required<Span> {
  const text = formatVerdict(assessment) + (network === undefined ? '' : formatGenesisNeeds(network));
  return { text, style: getVerdictStyle(assessment) };
}

export function getVerdictStyle({ needsAttention, state, nodes }: Assessment): 'red' | 'yellow' | 'green' {
  if (needsAttention) return 'red';
  return state === 'ok' && nodes.every(({ isConfirmed }) => isConfirmed) ? 'green' : 'yellow';
}

function formatFooter({ assessment, network, render }: Overview): string[] {
  const now = new Date(assessment.checkedAt);
  const paused = listPausedNodes(assessment);
  const unpaused = assessment.recovery.filter(({ node }) => !paused.includes(node));
  const [nextRunAt] = unpaused.flatMap((each) => each.nextRunAt ?? []).sort();
  const next = nextRunAt === undefined ? '' : `Next backup ${formatTimeUntil(nextRunAt, now)}. `;

  return [
    ...(network === undefined ? [] : formatNetworkSections(network, false, render).flat()),
    ...formatNotTried(assessment, false, render),
    `${next}Add --verbose for details.`,
  ];
}

function formatDetails({ assessment, network, render }: Overview): string[][] {
  const notChecked = formatNotTried(assessment, true, render);
  if (network === undefined) return [formatRecoveryTable(assessment), notChecked];

  return [
    [`Network ${network.network}, vault ${network.vault}`],
    ...formatNodeSections(network, true, render),
    ...formatNetworkSections(network, true, render),
    notChecked,
  ];
}
