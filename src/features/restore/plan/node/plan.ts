import { getAgeLimitDeadline } from '../../../../core/restore/choose-set.ts';
import { listPlannedChoices } from '../../../../core/restore/fitting-sets.ts';
import { findEarliestRestorePoint, toPointInTimePlan } from '../../../../core/restore/points.ts';
import { toListedStep } from '../../../../core/restore/steps.ts';
import { quoteShellPath } from '../../../../core/shell-quote.ts';
import { sha256 } from '../../../../io/digest.ts';
import { findNewestPassedDrill } from '../../../../vault/sets/drills.ts';
import { resolveTrustedKeys } from '../../../../vault/trust.ts';
import { withReadCache } from '../../../../vault/verify/read-cache.ts';
import type { VaultContext } from '../../../shared/context.ts';
import { formatVaultAddress } from '../../../shared/vaults.ts';
import { addNeeds } from '../../kinds/kinds.ts';
import type { ChainPlanResult } from '../../ledgers/chain/plan.ts';
import { findOwnBackup } from '../../ledgers/ledgers.ts';
import { buildRecovery, toDeploymentSteps } from '../../steps/build.ts';
import { applyDefaultNode, listRestorableNodes } from '../choose-set.ts';
import { formatApplyCommands, formatPlanCommand } from '../commands.ts';
import { describeSetAdviceForOtherNode, findCompatibleSetsOfOtherNodes } from '../network/vault-nodes.ts';
import { findConflictsWithUnrestoredDatabases } from '../other-nodes.ts';
import { writePlan } from '../plan-file.ts';
import { assertSupportedRequest, type RestorePlanRequest } from '../request.ts';
import { writeNodeRunbook } from '../runbooks/node.ts';
import { chooseNodeSet, type NodeChoice } from './choose.ts';
import { readMembersOutsidePlan } from './outside-members.ts';
import type { PlannedNode } from './planned.ts';
import { buildSetPlan } from './set-plan.ts';
import { getRestoreSettings, reportSetWarnings } from './set-warnings.ts';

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
  const planned = await createNodePlan(
    ctx,
    request,
    await chooseNodeSet(ctx, request, { vault, now, earlier: alreadyPlannedSets }),
  );
  const result = { kind: 'node', status: 'planned', ...planned } as const;
  return request.runbook === true ? { ...result, runbook: await writeNodeRunbook(ctx, planned) } : result;
}

/** Builds the plan for the chosen set, compares it with the other nodes, and writes it. */
async function createNodePlan(
  ctx: VaultContext,
  request: RestorePlanRequest,
  chosen: NodeChoice,
): Promise<PlannedNode> {
  const { configured, verify, set, points, network, vault, now } = chosen;
  const { identity, accept = [] } = request;
  const { plan: setPlan, names } = await buildSetPlan(
    ctx,
    { ...request, usesLogs: points !== undefined },
    configured,
    chosen,
  );
  const decided = points === undefined ? setPlan : toPointInTimePlan(setPlan, points, sha256);
  const sameNetwork = configured?.config.network === decided.network ? configured : undefined;
  const outside = await readMembersOutsidePlan(vault, sameNetwork, decided, set);
  const plan = {
    ...(await addNeeds(decided, { ctx: configured, set, options: request })),
    ...(outside.length > 0 && { outside }),
  };

  const choices = listPlannedChoices(plan);
  const conflicts =
    sameNetwork === undefined ? [] : await findConflictsWithUnrestoredDatabases(sameNetwork, choices, verify);
  const otherNodes = network === undefined ? [] : findCompatibleSetsOfOtherNodes(network, choices);
  const commandOptions = { vault: ctx.access.vault ?? formatVaultAddress(ctx, vault), accept, identity };
  const aboutOthers = otherNodes.map((other) => {
    const message = describeSetAdviceForOtherNode(other, (id) => formatPlanCommand(ctx, commandOptions, id));
    if (other.set === null) ctx.report({ type: 'warning', message });
    return message;
  });

  const at = findEarliestRestorePoint(plan);
  const file = request.out ?? `restore-${plan.node}-${at === undefined ? plan.seq : 'log'}.json`;
  plan.after.unshift(
    ...(await reportSetWarnings(ctx, { ...plan, sealedAt: at ?? plan.sealedAt }, configured, vault, identity)),
  );
  const { restore: policy } = getRestoreSettings(configured, plan.node).lookupProtocol(plan.protocol);
  if (
    sameNetwork !== undefined &&
    policy.waits?.some(({ role }) => plan.components.some((each) => each.role === role))
  ) {
    const wait = ctx.formatCommand(['restore', 'check', quoteShellPath(file), '--wait']);
    plan.after.push(`\`${wait}\` exits when your apps may submit to the ledger again.`);
  }
  const { steps, facts } = await buildRecovery({ ctx, vault, identity }, plan, file);
  plan.deployment = toDeploymentSteps(configured, plan, steps);
  await writePlan(ctx.resolvePath(file), plan);
  return {
    plan,
    steps: steps.map(toListedStep),
    facts,
    names,
    file,
    until: getAgeLimitDeadline(at ?? chosen.backup.takenAt, policy).toISOString(),
    conflicts: conflicts.map(({ text }) => text),
    network: { otherNodes, aboutOthers, outside },
    passedOver: chosen.passedOver,
    drill: await findNewestPassedDrill(vault, plan.node, await resolveTrustedKeys(vault, verify.publicKeys)),
    full: request.full === true,
    now,
    ...formatApplyCommands(ctx, configured?.config, plan, file, identity),
  };
}
