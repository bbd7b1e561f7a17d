import { listPlannedChoices } from '#core/restore/fitting-sets.ts';
import { listPlannedPeerHelp } from '#core/restore/peer-help.ts';
import { addNotices, type RestorePlan, replaceAdvice } from '#core/restore/plan.ts';
import { getRecoveryPoint } from '#core/sets/recovery-point.ts';
import type { VaultContext } from '#features/shared/context.ts';
import { writeNewFile } from '#features/shared/system/new-file.ts';
import { formatVaultAddress } from '#features/shared/vaults.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { findNewestPassedDrill } from '#vault/sets/drills.ts';
import { withReadCache } from '#vault/verify/read-cache.ts';
import type { ChainPlanResult } from '../../contracts/chain.ts';
import type { GroupCaution } from '../../contracts/groups.ts';
import { assertSupportedRequest, type RestorePlanRequest } from '../../contracts/request.ts';
import { findOwnBackup } from '../../ledgers/own-restore.ts';
import { formatPlanCommand } from '../../shared/commands.ts';
import { writePlan } from '../../shared/plan-file.ts';
import { listWaitAdvice } from '../../steps/closing.ts';
import { addKeptParts } from '../../survey/kept.ts';
import { readMembersOutsidePlan } from '../../survey/members.ts';
import { findConflictsWithUnrestoredDatabases } from '../../survey/other-nodes.ts';
import { adviseOtherNodes } from '../network/vault-nodes.ts';
import { outlineNodePlan } from '../outline/node.ts';
import type { PlanOutline } from '../outline/outline.ts';
import { planRecovery } from '../planner.ts';
import { joinRunbookLines } from '../runbooks/markdown.ts';
import { formatRunbook } from '../runbooks/runbook.ts';
import { finishPlan } from '../set-plan.ts';
import type { PlannedNode } from './planned.ts';
import { type NodeSurvey, surveyNode } from './survey.ts';

export interface NodePlanResult extends PlannedNode {
  readonly kind: 'node';
  readonly status: 'planned';
  /** The runbook's file, if one was requested. */
  readonly runbook: string | undefined;
  readonly outline: PlanOutline;
}

/** Plans the restore of one node or chain. `alreadyPlannedSets`: the sets that were just planned for other nodes. */
export async function planNodeRestore(
  ctx: VaultContext,
  request: RestorePlanRequest,
  alreadyPlannedSets: readonly string[] = [],
): Promise<NodePlanResult | ChainPlanResult> {
  const now = ctx.clock.now();
  const vault = withReadCache(await ctx.openVault());
  if (request.at !== undefined) assertSupportedRequest(ctx, request, 'point-in-time');
  const own = await findOwnBackup(ctx, vault, request);
  if (own !== undefined) return own.plan(ctx, request);
  const survey = await surveyNode(ctx, request, { vault, now, earlier: alreadyPlannedSets });
  // A slot, or a number alone, has named its node only now.
  const planned = await createNodePlan(ctx, await addKeptParts(ctx, { ...request, node: survey.node }), survey);
  await writePlan(ctx.resolvePath(planned.file), planned.plan);

  const runbook = request.runbook === true ? `${planned.file.replace(/\.json$/, '')}.md` : undefined;
  const outline = outlineNodePlan(ctx, planned, runbook);
  if (runbook !== undefined) await writeNewFile(ctx.resolvePath(runbook), joinRunbookLines(formatRunbook(outline)));
  return { kind: 'node', status: 'planned', ...planned, runbook, outline };
}

/** Plans the node, and compares it with the other nodes. */
async function createNodePlan(
  ctx: VaultContext,
  request: RestorePlanRequest,
  survey: NodeSurvey,
): Promise<PlannedNode> {
  const { configured, network, verify } = survey;
  const { vault, now, accept, publicKeys } = verify;
  const findConfigOf = (plan: RestorePlan) => (configured?.config.network === plan.network ? configured : undefined);
  const { plans, cautions } = await planRecovery(ctx, request, survey);
  const [draft] = plans;
  if (draft === undefined) throw new TypeError('a whole node has no plan');

  const { chosen } = draft;
  const { id, seq } = chosen.backup;
  const file = request.out ?? `restore-${id.split('/')[0]}-${request.at === undefined ? seq : 'log'}.json`;
  const outside = await readMembersOutsidePlan(vault, findConfigOf(draft.plan), draft.plan, draft.set);
  const advice = [...draft.warnings.map((message) => ({ code: 'BACKUP_WARNING', message })), ...draft.plan.advice];
  if (findConfigOf(draft.plan) !== undefined) advice.push(...listWaitAdvice(ctx, draft.plan, file));
  const plan = { ...replaceAdvice(draft.plan, advice), ...(outside.length > 0 && { outside }) };
  const finished = await finishPlan(ctx, request, survey, { ...draft, plan }, file);

  const planned = { ...finished, plan: addCautions(finished.plan, cautions) };
  const choices = listPlannedChoices(planned.plan);
  const sameNetwork = findConfigOf(planned.plan);
  const peerHelp = listPlannedPeerHelp([planned.plan]);
  const conflicts = sameNetwork
    ? await findConflictsWithUnrestoredDatabases(sameNetwork, choices, verify, { peerHelp })
    : [];
  const options = { vault: ctx.access.vault ?? formatVaultAddress(ctx, vault), accept, identity: request.identity };
  const otherNodes = await adviseOtherNodes(network, choices, (set) => formatPlanCommand(ctx, options, set));
  for (const { set, advice } of otherNodes) if (set === null) ctx.report({ type: 'warning', message: advice });
  const components = planned.plan.components.map(({ component }) => component);
  return {
    ...planned,
    recoveryPoint: getRecoveryPoint(planned.plan, chosen.backup.status.receipts.values(), { components }),
    conflicts: conflicts.map(({ text }) => text),
    otherNodes,
    passedOver: chosen.passedOver.map(({ id, why }) => ({ id, why })),
    drill: await findNewestPassedDrill(vault, planned.plan.node, await resolveTrustedKeys(vault, publicKeys)),
    full: request.full === true && chosen.backup.status.archived.length === 0,
    now,
  };
}

/** Puts each caution into the notices of its sequencer. */
function addCautions(plan: RestorePlan, cautions: readonly GroupCaution[]): RestorePlan {
  const components = plan.components.map((part) => {
    const own = cautions.filter(({ about }) => about === `${plan.node}/${part.component}`);
    return addNotices(
      part,
      own.map(({ text }) => ({ code: 'SYNCHRONIZER', message: text })),
    );
  });
  return { ...plan, components };
}
