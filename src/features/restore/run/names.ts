import { existsSync } from 'node:fs';
import type { Context } from '../../shared/context.ts';
import type { RestorePlanRequest } from '../contracts/request.ts';
import { renameRequest, resolveFormerNames, resolveNamesOfPlan } from '../plan/former-names.ts';
import type { PlanRequest } from './choose-plan.ts';
import { loadPlan } from './plans.ts';

/** The context and the choice for `restore run`, in which a renamed node has the name of its backups. */
export async function resolveNamesOfRun(
  given: Context,
  { planFile, choice, undo }: Pick<PlanRequest, 'planFile' | 'choice' | 'undo'>,
): Promise<[Context, RestorePlanRequest]> {
  if (planFile === undefined) return resolveFormerNames(given, choice, { isRun: true, undo });
  // The run explains a missing file.
  if (!existsSync(given.resolvePath(planFile))) return [given, choice];

  const ctx = await resolveNamesOfPlan(given, (await loadPlan(given, planFile)).plan);
  return [ctx, renameRequest(choice, ctx.currentNames)];
}
