import { join } from 'node:path';
import type { Context } from '../../shared/context.ts';
import type { Recovery } from '../contracts/recovery.ts';
import { buildRecovery } from '../plan/build-recovery.ts';
import { loadPlan, withScratchFolder } from './plans.ts';
import { planBestRoute } from './route.ts';

/** The recovery that `restore run --node` would begin now, from `set` if it is given. Changes nothing, and rejects like a plan. */
export async function previewRecovery(base: Context, node: string, set?: string): Promise<Recovery> {
  const ctx = { ...base, report: () => {} };
  return withScratchFolder('ledgerhold-plan-', async (folder) => {
    const planFile = await planBestRoute(ctx, { node, ...(set !== undefined && { set }), out: join(folder, 'plan') });
    const { plan, file, nodePlans } = await loadPlan(ctx, planFile);
    return buildRecovery({ ctx, vault: await ctx.openVault() }, plan, file, nodePlans);
  });
}
