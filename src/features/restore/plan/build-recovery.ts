import type { DeploymentSteps, RestorePlan } from '#core/restore/plan.ts';
import { listDirections } from '#core/restore/steps.ts';
import type { LoadedConfig } from '../../shared/config.ts';
import { loadHooks } from '../../shared/ledger-table.ts';
import type { Recovery, RunnablePlan, Step, StepSource } from '../contracts/recovery.ts';
import { findSetNode } from '../deployment/node.ts';
import { isOwnPlan, loadOwnRestore } from '../ledgers/own-restore.ts';
import { toDatabasePlan } from '../shared/plan-file.ts';
import { addWaitAdvice } from '../steps/closing.ts';
import { buildDatabaseRecovery } from '../steps/databases.ts';
import { withDependentUnits } from '../steps/dependents.ts';
import { buildFailoverRecovery } from '../steps/failover.ts';
import { addBackupSecretsInspection } from '../steps/secrets.ts';

/** The steps of a plan in `file`. `nodePlans`: those of a network's plan, in its order. */
export const buildRecovery: typeof buildLedgerRecovery = async (source, ...rest) =>
  withDependentUnits(source, addBackupSecretsInspection(await buildLedgerRecovery(source, ...rest)));

async function buildLedgerRecovery(
  source: StepSource,
  plan: RunnablePlan,
  file: string,
  nodePlans: readonly RestorePlan[] = [],
): Promise<Recovery> {
  if (isOwnPlan(plan)) return (await loadOwnRestore(source.ctx)).buildRecovery(source, plan, file);
  if (plan.format === 'ledgerhold/failover-plan/1') return buildFailoverRecovery(source, plan, file);
  if (plan.format === 'ledgerhold/restore-plan/1') {
    const build = (await loadHooks(source.ctx.ledgers, 'restore', plan.protocol))?.buildRecovery;
    if (build !== undefined) return build(source, plan, file);
  }
  const databases = toDatabasePlan(plan, file, nodePlans);
  return buildDatabaseRecovery(source, { ...databases, advice: addWaitAdvice(source.ctx, databases) });
}

/** The directions before and after the data step, as a node's plan file has them. */
export function toDeploymentSteps(
  ctx: LoadedConfig | undefined,
  plan: RestorePlan,
  steps: readonly Step[],
): DeploymentSteps {
  const { compose, kubernetes, eks } = findSetNode(ctx, plan.network, plan.node)?.deployment ?? {};
  const kind = (compose && 'compose') ?? ((kubernetes ?? eks) && 'kubernetes') ?? 'other';
  return { kind, stop: listDirections(steps, 'stop'), start: listDirections(steps, 'start') };
}
