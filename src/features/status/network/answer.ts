import { type Assessment, type Recovery, type State } from '#core/checks/findings.ts';
import { getNodeState } from '#core/checks/verdict.ts';

/** What the assessment says about one node. */
export interface NodeAnswer {
  readonly recovery: Recovery | undefined;
  /** No usable backup is recent enough, or the very first run has failed. */
  readonly overdue: boolean;
  readonly state: State;
}

export function getNodeAnswer(
  assessment: Assessment,
  { node, last, lastFailure }: { readonly node: string; readonly last: unknown; readonly lastFailure: unknown },
): NodeAnswer {
  const { findings, recovery } = assessment;
  const own = recovery.find((each) => each.node === node);
  const hasFirstRunFailed = own?.maxLossSeconds !== undefined && last === undefined && lastFailure !== undefined;
  const isLate = findings.some(({ subject, alarm }) => subject === node && alarm === 'RPO_EXCEEDED');
  return { recovery: own, overdue: isLate || hasFirstRunFailed, state: getNodeState(assessment, node) };
}
