import { dirname, join } from 'node:path';
import { dropFailure } from '#core/errors.ts';
import { type ChosenPart, goesBack, listRestoredParts, type NetworkPlan } from '#core/restore/network-plan.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import { listComponentRestores } from '#core/restore/restore-log.ts';
import { isPausingBackups } from '#core/restore/run-record.ts';
import type { Vault } from '#core/vault.ts';
import { computePlanDigest } from '#vault/records/restores.ts';
import { buildBackupGuardFromRestoreLog, readRestoreLog } from '#vault/sets/backup-guard.ts';
import type { BaseContext, Context } from '../../shared/context.ts';
import { UsageError } from '../../shared/usage-error.ts';
import { openPlanVault } from '../../shared/vaults.ts';
import { PlanUnreadable, readPlanFile } from '../shared/plan-file.ts';
import { formatPartId } from '../shared/wording.ts';
import { listAffectedDatabases, listConfiguredDatabasesWithInvariants } from '../survey/parts.ts';
import { appendSignedBackupGuardEntry, type GuardContext, warnOnFailure } from './entries.ts';
import { findOpenRecovery } from './open-recovery.ts';
import { readLastAct } from './record.ts';

/**
 * Blocks the backups of all nodes that the network plan rolls back. Does nothing for a standalone plan, or one that is
 * already applied.
 */
export async function blockBackupsForNetworkRestore(
  context: GuardContext,
  plan: RestorePlan,
  nodePlanFile: string,
): Promise<void> {
  const { ctx, vault } = context;
  if (plan.partOf === undefined) return;
  await warnOnFailure(ctx, 'backups of the nodes to restore are not blocked, so keep them stopped', async () => {
    const digest = computePlanDigest(plan);
    if ((await readLastAct(vault, plan)) === 'restored') return;
    const network = await readAdjacentNetworkPlan(ctx, plan, nodePlanFile);
    if (network === undefined) {
      ctx.report({
        type: 'warning',
        message: `its ${plan.partOf} is not next to ${nodePlanFile}, so only the backups of ${plan.node} are refused from now on`,
      });
    }
    const nodes = network === undefined ? [plan.node] : listRestoredParts(network).map(({ node }) => node);
    const about = network === undefined ? digest : computePlanDigest(network);
    for (const node of new Set(nodes)) {
      if ((await buildBackupGuardFromRestoreLog(vault, node)).unfinished?.planned === plan.createdAt) continue;
      await appendSignedBackupGuardEntry(context, { node, act: 'begun', plan: about, planned: plan.createdAt });
      ctx.report({
        type: 'progress',
        message: `${node}: its backups are refused until \`restore check\` ends this restore`,
      });
    }
  });
}

/**
 * Unblocks backups if the network is consistent. Without `positions` nothing can be compared: then it is enough that
 * every part is restored, since the plan chose consistent states.
 */
export async function unblockBackupsIfRestoreComplete(
  ctx: Context,
  plan: NetworkPlan,
  { forks, open }: { readonly forks: readonly string[]; readonly open: readonly string[] },
): Promise<void> {
  if (forks.length > 0) return;
  await warnOnFailure(ctx, 'backups of the restored nodes may still be refused', async () => {
    const vault = await openPlanVault(ctx, plan);
    const goingBack = listRestoredParts(plan);
    if (open.length > 0 && (await countPartsRestoredByPlan(vault, plan)) < goingBack.length) return;
    // Include unchanged parts that were compared: an earlier plan, which this one supersedes, may have restored them.
    const moved = new Set(goingBack.map(formatPartId));
    const compared = listAffectedDatabases(listConfiguredDatabasesWithInvariants(ctx, moved), moved).map(
      ({ id }) => id,
    );
    const nodes = plan.parts.filter((part) => goesBack(part) || compared.includes(formatPartId(part)));
    await recordRestoreEndedForNodes({ ctx, vault }, nodes, (at) => Date.parse(at) <= Date.parse(plan.createdAt));
  });
}

/** Unblocks backups once every restore of the network plan is undone. */
export async function unblockBackupsIfAllUndone(
  context: GuardContext,
  plan: RestorePlan,
  nodePlanFile: string,
): Promise<void> {
  const { ctx, vault } = context;
  if (plan.partOf === undefined) return;
  await warnOnFailure(ctx, 'backups of the nodes in this restore may still be refused', async () => {
    const network = await readAdjacentNetworkPlan(ctx, plan, nodePlanFile);
    // Keep backups blocked if the plan restores whole servers: no record shows whether the operator has undone that.
    if (network === undefined || network.servers !== undefined || (await countPartsRestoredByPlan(vault, network)) > 0)
      return;
    await recordRestoreEndedForNodes(context, listRestoredParts(network), (planned) => planned === plan.createdAt);
  });
}

async function recordRestoreEndedForNodes(
  context: GuardContext,
  parts: readonly ChosenPart[],
  shouldEndRestore: (planCreatedAt: string) => boolean,
): Promise<void> {
  const { ctx, vault } = context;
  for (const node of new Set(parts.map((part) => part.node))) {
    const { unfinished, awaitsRestore } = await buildBackupGuardFromRestoreLog(vault, node);
    if (awaitsRestore === true) continue;
    if (unfinished === undefined || !shouldEndRestore(unfinished.planned ?? unfinished.at)) continue;
    // An open recovery ends its pause itself, when the node is up.
    const open = await findOpenRecovery(ctx, node);
    if (open !== undefined && isPausingBackups(open.run)) continue;
    await appendSignedBackupGuardEntry(context, { node, act: 'ended', plan: unfinished.plan });
    ctx.report({ type: 'progress', message: `${node}: the restore of the network’s data has ended` });
  }
}

/** How many parts the log shows as restored from the plan's sets since it was made, and not undone. */
async function countPartsRestoredByPlan(vault: Vault, plan: NetworkPlan): Promise<number> {
  let count = 0;
  for (const { node, component, choice } of listRestoredParts(plan)) {
    const last = listComponentRestores(component, await readRestoreLog(vault, node)).findLast(
      ({ undone }) => undone === undefined,
    );
    const isPlanned = 'set' in choice && last?.set === choice.set;
    if (isPlanned && last !== undefined && last.at >= Date.parse(plan.createdAt)) count += 1;
  }
  return count;
}

/** Reads the network plan next to a node's plan. Undefined if the node's plan was copied without it. */
export async function readAdjacentNetworkPlan(
  ctx: BaseContext,
  plan: RestorePlan,
  nodePlanFile: string,
): Promise<NetworkPlan | undefined> {
  const file = join(dirname(nodePlanFile), plan.partOf ?? '');
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- a node's plan may have been copied without that of its network
  const found = await readPlanFile(ctx, file).catch(dropFailure(UsageError, PlanUnreadable));
  const isOwn = found?.format === 'ledgerhold/network-restore-plan/1' && found.createdAt === plan.createdAt;
  return isOwn ? found : undefined;
}
