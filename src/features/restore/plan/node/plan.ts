import { listPlannedChoices } from '../../../../core/restore/fitting-sets.ts';
import type { RestorePlan } from '../../../../core/restore/plan.ts';
import { quoteShellPath } from '../../../../core/shell-quote.ts';
import { getProtocol } from '../../../../protocols/registry.ts';
import { findNewestPassedDrill } from '../../../../vault/sets/drills.ts';
import { resolveTrustedKeys } from '../../../../vault/trust.ts';
import { withReadCache } from '../../../../vault/verify/read-cache.ts';
import type { VaultContext } from '../../../shared/context.ts';
import { formatVaultAddress } from '../../../shared/vaults.ts';
import { assertSupportedRequest, type RestorePlanRequest } from '../../contracts/request.ts';
import type { ChainPlanResult } from '../../ledgers/chain/plan.ts';
import { findOwnBackup } from '../../ledgers/ledgers.ts';
import { formatPlanCommand } from '../../shared/commands.ts';
import { writePlan } from '../../shared/plan-file.ts';
import { applyDefaultNode, listRestorableNodes } from '../../survey/choose-set.ts';
import { findConflictsWithUnrestoredDatabases } from '../../survey/other-nodes.ts';
import { describeSetAdviceForOtherNode, findCompatibleSetsOfOtherNodes } from '../network/vault-nodes.ts';
import { writeNodeRunbook } from '../runbooks/node.ts';
import { planSet } from '../set-plan.ts';
import { chooseNodeSet, type NodeChoice } from './choose.ts';
import { readMembersOutsidePlan } from './outside-members.ts';
import type { PlannedNode } from './planned.ts';

export interface NodePlanResult extends PlannedNode {
  readonly kind: 'node';
  readonly status: 'planned';
  /** The runbook's file, if one was requested. */
  readonly runbook?: string;
}

/** Plans the restore of one node or chain. `alreadyPlannedSets`: the sets that were just planned for other nodes. */
export async function planNodeRestore(
  ctx: VaultContext,
  originalRequest: RestorePlanRequest,
  alreadyPlannedSets: readonly string[] = [],
): Promise<NodePlanResult | ChainPlanResult> {
  const now = ctx.clock.now();
  const vault = withReadCache(await ctx.openVault());
  const request = await applyDefaultNode(ctx, originalRequest, await listRestorableNodes(vault, originalRequest.set));
  if (request.at !== undefined) assertSupportedRequest(ctx, request, 'point-in-time');
  const own = await findOwnBackup(vault, request);
  if (own !== undefined) return own.plan(ctx, request);
  const chosen = await chooseNodeSet(ctx, request, { vault, now, earlier: alreadyPlannedSets });
  const planned = await createNodePlan(ctx, request, chosen);
  await writePlan(ctx.resolvePath(planned.file), planned.plan);
  const result = { kind: 'node', status: 'planned', ...planned } as const;
  return request.runbook === true ? { ...result, runbook: await writeNodeRunbook(ctx, planned) } : result;
}

/** Builds the plan for the chosen set, and compares it with the other nodes. */
async function createNodePlan(
  ctx: VaultContext,
  request: RestorePlanRequest,
  chosen: NodeChoice,
): Promise<PlannedNode> {
  const { configured, verify, set, points, network } = chosen;
  const { vault, now, accept } = verify;
  const { node, seq } = set.manifest.value;
  const file = request.out ?? `restore-${node}-${points === undefined ? seq : 'log'}.json`;
  const sameNetwork = configured?.config.network === set.manifest.value.network ? configured : undefined;
  const planned = await planSet(ctx, request, chosen, { vault, now, file }, async (plan, warnings) => {
    const outside = await readMembersOutsidePlan(vault, sameNetwork, plan, set);
    const after = [...warnings, ...plan.after, ...(sameNetwork ? describeWait(ctx, plan, file) : [])];
    return { ...plan, after, ...(outside.length > 0 && { outside }) };
  });
  const choices = listPlannedChoices(planned.plan);
  const conflicts = sameNetwork ? await findConflictsWithUnrestoredDatabases(sameNetwork, choices, verify) : [];
  const otherNodes = network === undefined ? [] : findCompatibleSetsOfOtherNodes(network, choices);
  const options = { vault: ctx.access.vault ?? formatVaultAddress(ctx, vault), accept, identity: request.identity };
  const aboutOthers = otherNodes.map((other) => {
    const message = describeSetAdviceForOtherNode(other, (id) => formatPlanCommand(ctx, options, id));
    if (other.set === null) ctx.report({ type: 'warning', message });
    return message;
  });
  return {
    ...planned,
    conflicts: conflicts.map(({ text }) => text),
    network: { otherNodes, aboutOthers, outside: planned.plan.outside ?? [] },
    passedOver: chosen.skipped,
    drill: await findNewestPassedDrill(vault, node, await resolveTrustedKeys(vault, verify.publicKeys)),
    full: request.full === true,
    now,
  };
}

function describeWait(ctx: VaultContext, { protocol, components }: RestorePlan, file: string): string[] {
  const { waits = [] } = getProtocol(protocol).restore;
  if (!waits.some(({ role }) => components.some((each) => each.role === role))) return [];
  const command = ctx.formatCommand(['restore', 'check', quoteShellPath(file), '--wait']);
  return [`\`${command}\` exits when your apps may submit to the ledger again.`];
}
