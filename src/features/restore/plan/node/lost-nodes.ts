import { listNodesSourcesFirst } from '#core/restore/fitting-sets.ts';
import type { VaultContext } from '#features/shared/context.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import { listVaultSubfolderNames } from '#vault/logs/manifests.ts';
import type { ChainPlanResult } from '../../contracts/chain.ts';
import { assertSupportedRequest, type RestorePlanRequest } from '../../contracts/request.ts';
import { listVaultInvariants, readDatabasesFromNewestManifests } from '../network/vault-nodes.ts';
import { type NodePlanResult, planNodeRestore } from './plan.ts';

export interface VaultPlansResult {
  readonly kind: 'nodes';
  /** `repair-needed`: restoring all plans would fork the network. */
  readonly status: 'planned' | 'repair-needed';
  /** In the order in which the nodes must start. */
  readonly plans: readonly (NodePlanResult | ChainPlanResult)[];
  /** Conflicts between the plans, one sentence each. */
  readonly conflicts: readonly string[];
}

/** Plans the restore of lost nodes from only a vault: one plan for each node, sources before their readers. */
export async function planLostNodesWithoutConfig(
  ctx: VaultContext,
  { lost = [], ...request }: RestorePlanRequest,
): Promise<VaultPlansResult> {
  assertSupportedRequest(ctx, request, 'network');
  const vault = await ctx.openVault();
  const known = await listVaultSubfolderNames(vault);
  const unknown = lost.find((name) => !known.includes(name));
  if (unknown !== undefined) {
    throw new UsageError(
      `the vault has no node ${unknown}`,
      `Without a config, --lost takes entire nodes: ${known.join(', ')}.`,
    );
  }
  if (request.out !== undefined) {
    throw new UsageError('without a config, --lost writes one plan for each node into this folder', 'Leave out --out.');
  }
  const parts = await readDatabasesFromNewestManifests(vault, lost);
  const plans: (NodePlanResult | ChainPlanResult)[] = [];
  const conflicts: string[] = [];
  for (const node of new Set([...listNodesSourcesFirst(parts, listVaultInvariants(parts)), ...lost])) {
    const sets = plans.map(({ plan }) => plan.set);
    const planned = await planNodeRestore(ctx, { ...request, node }, sets);
    const otherNodes = planned.kind === 'node' ? planned.otherNodes : [];
    const earlier = otherNodes.filter((other) => sets.some((each) => each.startsWith(`${other.node}/`)));
    conflicts.push(...earlier.flatMap((other) => other.conflicts));
    plans.push(planned);
  }
  return { kind: 'nodes', status: conflicts.length === 0 ? 'planned' : 'repair-needed', plans, conflicts };
}
