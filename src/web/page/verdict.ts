import type { NodeVerdict, State } from '#core/checks/findings.ts';
import { listProblems, listProblemsOf } from '#core/checks/problems.ts';
import { isUrgent } from '#core/checks/verdict.ts';
import { formatCount } from '#core/text/format-count.ts';
import { omitSubject } from '#core/text/subject.ts';
import type { ConsoleStateJson, ViewData } from '#features/console/contract.ts';

/** `good` is the state `ok` without complete evidence, which is not shown in green. */
type VerdictTone = State | 'good' | 'active';

export const STATE_LABELS: Readonly<Record<State, string>> = {
  fail: 'Failure',
  unknown: 'Unknown',
  warn: 'Warning',
  ok: 'OK',
};

export const describeNodeState = ({
  state,
  isConfirmed,
}: NodeVerdict): { readonly label: string; readonly tone: VerdictTone } => ({
  label: STATE_LABELS[state],
  tone: state === 'ok' && !isConfirmed ? 'good' : state,
});

/** A node's row in the Overview shows these in its own words: as its restore point, evidence and schedule. */
const SHOWN_IN_ROW: readonly string[] = ['NOT_RESTORABLE', 'UNCONFIRMED', 'KEY_UNTESTED', 'NO_SCHEDULER'];

/** Names the worst problem of a node. Undefined if the rest of its row explains its state. */
export function explainNodeState(
  assessment: ViewData<'overview'>['assessment'],
  { node, state }: NodeVerdict,
): string | undefined {
  const [worst, ...others] = listProblemsOf(assessment, [node]).filter(
    ({ main }) => main.state === state && !SHOWN_IN_ROW.includes(main.problem),
  );
  if (worst === undefined) return undefined;

  const text = omitSubject(worst.main.message, node);
  return others.length === 0 ? text : `${others.length + 1} problems, the first: ${text}`;
}

/** `serve` may have run a minute ago, and have ended since. */
export const describeMissingScheduler = (seenAt: string | undefined): string =>
  seenAt === undefined ? 'No scheduler seen' : 'Scheduler seems stopped';

/** Puts the verdict into one line. */
export function describeVerdict(
  { assessment, isPartial }: ViewData<'overview'>,
  { fault }: ConsoleStateJson,
): readonly [VerdictTone, string] {
  const { state, nodes, recovery } = assessment;
  const problems = listProblems(assessment);

  if (isUrgent(state)) {
    const count = problems.filter(({ main }) => isUrgent(main.state)).length;
    if (count > 0) return [state, `${formatCount(count, 'problem needs', 'problems need')} attention`];
    return [state, state === 'fail' ? 'Not every node can be restored' : NOT_KNOWN];
  }

  // These two are about the page, which then has no current verdict.
  if (isPartial) return ['active', 'Waiting for the running nodes to answer'];
  if (fault !== null) return ['unknown', NOT_KNOWN];

  if (recovery.length === 0) return [state, 'There is no backup'];
  const areAllRestorable = recovery.every(({ restorable }) => restorable === 'yes');
  const text = `Every ${areAllRestorable ? '' : 'scheduled '}node can be restored`;
  if (problems.length > 0) return [state, `${text}, with ${formatCount(problems.length, 'warning')}`];
  return [state === 'ok' && !nodes.every(({ isConfirmed }) => isConfirmed) ? 'good' : state, text];
}

const NOT_KNOWN = 'It is not known whether every node can be restored';
