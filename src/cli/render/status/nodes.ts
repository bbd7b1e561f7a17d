import type { Assessment, HealthFinding, NodeVerdict, NotChecked, Recovery } from '#core/checks/findings.ts';
import type { ChainStatus } from '#features/status/network/chain-status.ts';
import type { NodeStatus } from '#features/status/network/node-status.ts';
import type { NetworkStatus } from '#features/status/network/status.ts';

/** A node's verdict, with everything else that `status` shows about it. */
export interface ShownNode extends NodeVerdict {
  readonly recovery: Recovery;
  readonly findings: readonly HealthFinding[];
  readonly notChecked: readonly NotChecked[];
  /** Undefined without a config. */
  readonly status: NodeStatus | ChainStatus | undefined;
}

/** Sorts the results of the checks by node. The worst nodes come first. */
export function listShownNodes(assessment: Assessment, network: NetworkStatus | undefined): ShownNode[] {
  const statuses = network === undefined ? [] : [...network.nodes, ...network.chains];

  return assessment.nodes.flatMap((verdict) => {
    const isOfNode = ({ node }: { readonly node: string }) => node === verdict.node;
    const concernsNode = ({ nodes }: { readonly nodes: readonly string[] }) => nodes.includes(verdict.node);

    return assessment.recovery.filter(isOfNode).map((recovery) => ({
      ...verdict,
      recovery,
      findings: assessment.findings.filter(concernsNode),
      notChecked: assessment.notChecked.filter(concernsNode),
      status: statuses.find(isOfNode),
    }));
  });
}

export const isScheduleOff = ({ reasons }: ShownNode): boolean => reasons.includes('SCHEDULE_OFF');
