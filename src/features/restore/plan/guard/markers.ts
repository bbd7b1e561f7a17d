import { dirname, join } from 'node:path';
import type { CliContext } from '../../../../cli/command.ts';
import { toCanonicalBytes } from '../../../../core/canonical.ts';
import { listAffectedParts, type NetworkPlan } from '../../../../core/restore/network-plan.ts';
import type { RestorePlan } from '../../../../core/restore/plan.ts';
import { listComponentRestores } from '../../../../core/restore/restore-log.ts';
import type { Vault } from '../../../../core/vault.ts';
import { sha256 } from '../../../../io/digest.ts';
import { computePlanDigest } from '../../../../vault/restores.ts';
import { readBackupGuard, readRestoreLog } from '../../../../vault/sets/backup-guard.ts';
import type { LoadedConfig } from '../../../shared/config.ts';
import { UsageError } from '../../../shared/usage-error.ts';
import { openPlanVault } from '../../../shared/vaults.ts';
import { PlanUnreadable, readPlanToCheck } from '../../plan-file.ts';
import { configuredParts, lawsOf } from '../parts.ts';
import { addGuardEntry, type GuardContext, warnOnFailure } from './entries.ts';

type PlannedPart = NetworkPlan['parts'][number];

const listGoingBack = ({ parts }: NetworkPlan): PlannedPart[] =>
  parts.filter(({ choice }) => choice.kind === 'set' || choice.kind === 'time');

/**
 * Refuses the runs of all nodes that go back in the network's plan to which this one belongs. Does nothing for a plan that
 * stands alone, or that is in place already. `file`: that of the node's plan.
 */
export async function beginNetworkRestore(context: GuardContext, plan: RestorePlan, file: string): Promise<void> {
  const { shell, vault } = context;
  if (plan.partOf === undefined) return;
  await warnOnFailure(shell, 'backups of the nodes that go back are not refused, so keep them stopped', async () => {
    const digest = computePlanDigest(plan);
    const last = (await readRestoreLog(vault, plan.node)).findLast(
      (entry) => entry.plan === digest && (entry.act === 'restored' || entry.act === 'undone'),
    );
    if (last?.act === 'restored') return;
    const network = await readNetworkPlan(shell, plan, file);
    if (network === undefined) {
      shell.warn(
        `its ${plan.partOf} is not beside ${file}, so only the backups of ${plan.node} are refused from now on`,
      );
    }
    const nodes = network === undefined ? [plan.node] : listGoingBack(network).map(({ node }) => node);
    const about = network === undefined ? digest : sha256(toCanonicalBytes(network));
    for (const node of new Set(nodes)) {
      if ((await readBackupGuard(vault, node)).unfinished?.planned === plan.createdAt) continue;
      await addGuardEntry(context, { node, act: 'begun', plan: about, planned: plan.createdAt });
      shell.note(`${node}: its backups are refused until \`restore check\` ends this restore`);
    }
  });
}

/**
 * Lets runs go on if the network fits. Without `positions` nothing can be compared: then it is enough that every part is
 * restored, since the plan chose states that fit.
 */
export async function endNetworkRestore(
  shell: CliContext,
  loaded: LoadedConfig,
  plan: NetworkPlan,
  { forks, open }: { readonly forks: readonly string[]; readonly open: readonly string[] },
): Promise<void> {
  if (forks.length > 0) return;
  await warnOnFailure(shell, 'backups of the restored nodes may still be refused', async () => {
    const vault = await openPlanVault(shell, loaded, plan);
    const goingBack = listGoingBack(plan);
    if (open.length > 0 && (await countRestored(vault, plan)) < goingBack.length) return;
    // Also what stays and was compared: an earlier plan, which this one supersedes, may have restored it.
    const configured = configuredParts(loaded);
    const moved = new Set(goingBack.map(({ node, component }) => `${node}/${component}`));
    const compared = new Set([...moved, ...listAffectedParts(configured, lawsOf(configured), moved)]);
    const nodes = plan.parts.filter(({ node, component }) => compared.has(`${node}/${component}`));
    const isMeant = (planned: string) => Date.parse(planned) <= Date.parse(plan.createdAt);
    await endMarkers({ shell, loaded, vault }, nodes, isMeant);
  });
}

/** Lets runs go on if nothing of the network's plan is restored any more. */
export async function endUndoneRestore(context: GuardContext, plan: RestorePlan, file: string): Promise<void> {
  const { shell, vault } = context;
  if (plan.partOf === undefined) return;
  await warnOnFailure(shell, 'backups of the nodes in this restore may still be refused', async () => {
    const network = await readNetworkPlan(shell, plan, file);
    // No record shows whether a person has set whole servers back.
    if (network === undefined || network.servers !== undefined || (await countRestored(vault, network)) > 0) return;
    await endMarkers(context, listGoingBack(network), (planned) => planned === plan.createdAt);
  });
}

async function endMarkers(
  context: GuardContext,
  parts: readonly PlannedPart[],
  isMeant: (planned: string) => boolean,
): Promise<void> {
  for (const node of new Set(parts.map((part) => part.node))) {
    const { unfinished } = await readBackupGuard(context.vault, node);
    if (unfinished === undefined || !isMeant(unfinished.planned ?? unfinished.at)) continue;
    await addGuardEntry(context, { node, act: 'ended', plan: unfinished.plan });
    context.shell.note(`${node}: the restore has ended, and no longer refuses its backups`);
  }
}

/** How many parts the log shows as restored from the plan's sets since it was made, and not undone. */
async function countRestored(vault: Vault, plan: NetworkPlan): Promise<number> {
  let count = 0;
  for (const { node, component, choice } of listGoingBack(plan)) {
    const last = listComponentRestores(component, await readRestoreLog(vault, node)).findLast(
      ({ undone }) => undone === undefined,
    );
    const isPlanned = 'set' in choice && last?.set === choice.set;
    if (isPlanned && last !== undefined && last.at >= Date.parse(plan.createdAt)) count += 1;
  }
  return count;
}

/** Undefined if the node's plan was copied without it. */
async function readNetworkPlan(shell: CliContext, plan: RestorePlan, file: string): Promise<NetworkPlan | undefined> {
  try {
    const found = await readPlanToCheck(shell.cwd, join(dirname(file), plan.partOf ?? ''));
    const isOwn = found.format === 'ledgerhold/network-restore-plan/1' && found.createdAt === plan.createdAt;
    return isOwn ? found : undefined;
  } catch (error) {
    if (error instanceof UsageError || error instanceof PlanUnreadable) return undefined;
    throw error;
  }
}
