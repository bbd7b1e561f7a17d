import { buildRestoredInstanceName, type RestorePlan } from '../../../../core/restore/plan.ts';
import { listRdsTargets } from '../../../../core/restore/rds.ts';
import { findOutcome } from '../../../../core/restore/run-record.ts';
import { mapConcurrent } from '../../../../io/async/map-concurrent.ts';
import { sha256 } from '../../../../io/digest.ts';
import { readRestoreLog } from '../../../../vault/sets/backup-guard.ts';
import type { Context } from '../../../shared/context.ts';
import { getDataStepId } from '../../shared/step-ids.ts';

/**
 * A restore takes a database with its planned name for its own. That of an earlier recovery may have been used or lost
 * again, so the plan gets other names. In a stack, every plan has its own.
 */
export async function avoidUsedNames(ctx: Context | undefined, plan: RestorePlan): Promise<RestorePlan> {
  if (ctx === undefined || ctx.stack !== undefined || listRdsTargets(plan).length === 0) return plan;
  const vault = await ctx.openVault();
  // A run of several nodes is in the log of the first.
  const entries = await mapConcurrent(ctx.config.nodes, ({ name }) => readRestoreLog(vault, name));
  if (!entries.flat().some(({ run }) => run && findOutcome(run, getDataStepId(plan)))) return plan;
  const components = plan.components.map(({ target, ...part }) => {
    if (target.kind !== 'rds') return { ...part, target };
    const beside = buildRestoredInstanceName(
      { ...target.snapshot, source: target.beside },
      `new-${plan.id?.slice(0, 6)}`,
      sha256,
    );
    return { ...part, target: { ...target, beside } };
  });
  return { ...plan, components };
}
