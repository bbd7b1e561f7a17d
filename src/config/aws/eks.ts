import { toWorkloadScope } from '#core/restore/deployments.ts';
import type { EksScope } from '#core/restore/eks-function.ts';
import type { ProbePlacement } from '#protocols/schema/node-fields.ts';
import type { AnyNode } from '../nodes.ts';
import { isSetNode } from '../order.ts';
import type { Config } from '../schema.ts';
import { omitArchives } from '../sets/archives.ts';
import type { PathProblem } from '../yaml/source-map.ts';
import { hasRequestedProbe } from './probes.ts';

/** What a stack needs to deploy the function that stops and starts a node on EKS. */
export interface EksFunctionPlan {
  readonly network: string;
  readonly node: string;
  readonly scope: EksScope;
  /** Undefined if it runs with the stack's other functions. */
  readonly placement: ProbePlacement | undefined;
}

function findPlacement(node: AnyNode): Partial<Record<keyof ProbePlacement, string[] | undefined>> {
  const own = node.deployment?.eks;
  // The subnets of a default probe need not reach the cluster.
  const probe = isSetNode(node) && hasRequestedProbe(node) ? node.probe : undefined;
  const inherited = probe ?? node.vpc;
  return {
    subnets: own?.subnets ?? inherited?.subnets,
    securityGroups: own?.securityGroups ?? inherited?.securityGroups,
  };
}

export function planEksFunctions({ network, nodes }: Config): EksFunctionPlan[] {
  return omitArchives(nodes).flatMap((node) => {
    const eks = node.deployment?.eks;
    if (eks === undefined) return [];

    const { namespace, deployments } = toWorkloadScope(eks);
    const scope = { cluster: eks.cluster, namespace, deployments: [...deployments] };
    const { subnets, securityGroups } = findPlacement(node);
    return { network, node: node.name, scope, placement: subnets && securityGroups && { subnets, securityGroups } };
  });
}

export function* findEksProblems({ nodes }: Config): Generator<PathProblem> {
  for (const [index, node] of nodes.entries()) {
    const { subnets, securityGroups } = findPlacement(node);
    if ((subnets === undefined) !== (securityGroups === undefined))
      yield [
        ['nodes', index, 'deployment', 'eks'],
        'give both `subnets` and `securityGroups`, or give the node a `probe`',
      ];
  }
}
