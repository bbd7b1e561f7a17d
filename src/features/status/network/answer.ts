import type { Assessment, Recovery } from '../../../core/checks/findings.ts';

/** What the assessment says about one node. */
export interface NodeAnswer {
  readonly recovery: Recovery | undefined;
  /** No usable backup is recent enough, or the very first run has failed. */
  readonly overdue: boolean;
}

export function getNodeAnswer(
  { findings, recovery }: Assessment,
  { node, last, lastFailure }: { readonly node: string; readonly last: unknown; readonly lastFailure: unknown },
): NodeAnswer {
  const own = recovery.find((each) => each.node === node);
  const hasFirstRunFailed = own?.maxLossSeconds !== undefined && last === undefined && lastFailure !== undefined;
  const isLate = findings.some(({ subject, alarm }) => subject === node && alarm === 'RPO_EXCEEDED');
  return { recovery: own, overdue: isLate || hasFirstRunFailed };
}
