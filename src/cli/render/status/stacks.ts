import type { Assessment } from '#core/checks/findings.ts';
import type { CommandResult, Span, TerminalLine, TerminalSize } from '../../command.ts';
import { wrapLines } from '../wrap.ts';
import { countRows, getVerdictStyle } from './overview.ts';

export interface ShownStack extends Pick<CommandResult, 'text' | 'terminal'> {
  readonly stack: string;
  readonly account?: string | undefined;
  readonly region?: string | undefined;
  /** Absent if the stack could not be read. */
  readonly assessment?: Assessment;
}

const NAMES = new Intl.ListFormat('en-GB');

/** One verdict for all stacks. It is green only if the verdict of each is. */
export function describeStacksVerdict(stacks: readonly ShownStack[]): Required<Span> {
  const { red, unread, yellow } = Object.groupBy(stacks, ({ assessment }) =>
    assessment === undefined ? 'unread' : getVerdictStyle(assessment),
  );
  const describe = (some: readonly ShownStack[] | undefined, ofOne: string, ofSeveral = ofOne): string[] =>
    some === undefined
      ? []
      : [`${NAMES.format(some.map(({ stack }) => stack))} ${some.length === 1 ? ofOne : ofSeveral}.`];

  const problems = [...describe(red, 'needs attention', 'need attention'), ...describe(unread, 'could not be read')];
  const warnings = describe(yellow, 'has warnings', 'have warnings');
  if (problems.length > 0) return { text: [...problems, ...warnings].join(' '), style: 'red' };

  const text = [`None of the ${stacks.length} stacks needs attention.`, ...warnings].join(' ');
  return { text, style: yellow === undefined ? 'green' : 'yellow' };
}

const formatHeading = ({ stack, account, region }: ShownStack): string =>
  account === undefined ? `Stack ${stack}` : `Stack ${stack}, account ${account}, Region ${region}`;

export const formatStacks = (stacks: readonly ShownStack[]): string[] => [
  describeStacksVerdict(stacks).text,
  ...stacks.flatMap((each) => ['', formatHeading(each), ...each.text]),
];

export function formatStacksOnTerminal(stacks: readonly ShownStack[], size: TerminalSize): TerminalLine[] {
  const { text, style } = describeStacksVerdict(stacks);
  const verdict = wrapLines([text], size.columns).map((line) => [{ text: line, style }]);
  const sections = stacks.flatMap((each) => ['', formatHeading(each), ...(each.terminal?.(size) ?? each.text)]);

  // If it has scrolled away, the last stack's verdict would seem to be that of all.
  const lines = [...verdict, ...sections];
  return countRows(lines, size.columns) < size.rows ? lines : [...lines, '', ...verdict];
}
