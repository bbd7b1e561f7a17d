import { describeProblem, type Problem, type Symptom } from '#core/checks/problems.ts';
import type { RenderAdvice } from '../command.ts';

export interface ProblemLayout<S extends Symptom> {
  readonly render: RenderAdvice;
  /** Also lists the other symptoms of each cause. */
  readonly isVerbose?: boolean;
  /** All nodes of the network, so that a long list of them can be abbreviated. */
  readonly nodes?: readonly string[];
  /** What stands before the sentence. Default: the state. */
  readonly getLabel?: (main: S) => string;
}

/** The width of the longest state, `unknown`. */
export const STATE_WIDTH = 7;

const INDENT = ' '.repeat(STATE_WIDTH + 2);

/** The layout of problems in `status`, `doctor` and `serve`: state, subject and one sentence, and the remedy below. */
export function formatProblems<S extends Symptom>(problems: readonly Problem<S>[], layout: ProblemLayout<S>): string[] {
  const { render, isVerbose = false, nodes = [], getLabel = ({ state }) => state } = layout;
  const advice = problems.map(listAdvice);

  return problems.flatMap((problem, index) => {
    const { main, others, preventedChecks } = problem;
    const sentence = describeProblem(problem, (names) => formatNodeNames(names, nodes));
    const lines = [`${getLabel(main).padEnd(STATE_WIDTH)}  ${render(sentence)}${formatLevel(main)}`];

    const details = isVerbose ? others.map((other) => render(describeOther(other, main))) : [];
    if (isVerbose && isErrorName(main.problem)) details.push(`Error code: ${main.problem} (docs/errors.md)`);
    if (preventedChecks.length > 0) details.push(`Not checked: ${preventedChecks.join(', ')}.`);

    // Neighbors with the same advice share it.
    const own = advice[index] ?? [];
    const isAdviceRepeated = advice[index + 1]?.join() === own.join();
    if (!isAdviceRepeated) details.push(...own.map((each) => `→ ${render(each)}`));

    return [...lines, ...details.map((line) => `${INDENT}${line}`)];
  });
}

/** The other kinds of problem are in capitals. */
const isErrorName = (problem: string): boolean => /^[A-Z][a-z]/.test(problem);

function describeOther(other: Symptom, main: Symptom): string {
  const hasOwnRemedy = other.remedy !== undefined && other.remedy !== main.remedy;
  return `${other.message}${formatLevel(other)}${hasOwnRemedy ? ` → ${other.remedy}` : ''}`;
}

function listAdvice({ main, others }: Problem): string[] {
  const advice: string[] = [];

  const isRemedyPerNode = others.some(
    ({ problem, subject, remedy }) => problem === main.problem && subject !== main.subject && remedy !== main.remedy,
  );
  if (main.remedy !== undefined)
    advice.push(isRemedyPerNode ? `${main.remedy} Do the same for the others.` : main.remedy);

  const runbooks = new Map(
    [main, ...others].flatMap(({ alarm, runbook }) => (alarm === undefined ? [] : [[alarm, runbook]])),
  );
  for (const [alarm, path] of runbooks) advice.push(`Runbook: \`ledgerhold status --runbook ${alarm}\` (${path})`);

  return advice;
}

/** ` [page]`, ` [notify]`, or what the alarm waits for. Empty if the symptom raises none. */
function formatLevel({ level = 'show', waits }: Symptom): string {
  if (waits !== undefined) return ` [no alarm before ${waits.until.replace(/\.\d+/, '')}: waiting for ${waits.for}]`;
  return level === 'show' ? '' : ` [${level}]`;
}

/** `a, b`, `all 10 nodes` or `all nodes except c`. */
export function formatNodeNames(names: readonly string[], nodes: readonly string[]): string {
  const others = nodes.filter((name) => !names.includes(name));
  const areAllNodes = names.length + others.length === nodes.length;

  if (!areAllNodes || names.length <= others.length + 2) return names.join(', ');
  return others.length === 0 ? `all ${names.length} nodes` : `all nodes except ${others.join(', ')}`;
}
