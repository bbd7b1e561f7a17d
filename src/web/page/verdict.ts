import type { NodeVerdict, State } from '../../core/checks/findings.ts';
import { listProblems } from '../../core/checks/problems.ts';
import { isUrgent } from '../../core/checks/verdict.ts';
import { formatCount } from '../../core/text/format-count.ts';
import type { ConsoleStateJson, ViewData } from '../../features/console/contract.ts';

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
