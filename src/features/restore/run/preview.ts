import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Context } from '../../shared/context.ts';
import type { Recovery } from '../contracts/recovery.ts';
import { buildRecovery } from '../plan/build-recovery.ts';
import { loadPlan } from './plans.ts';
import { planBestRoute } from './route.ts';

/** The recovery that `restore run --node` would begin now. Changes nothing, and rejects like a plan. */
export async function previewRecovery(base: Context, node: string): Promise<Recovery> {
  const ctx = { ...base, report: () => {} };
  const folder = await mkdtemp(join(tmpdir(), 'ledgerhold-plan-'));
  try {
    const { plan, file, nodePlans } = await loadPlan(
      ctx,
      await planBestRoute(ctx, { node, out: join(folder, 'plan') }),
    );
    return await buildRecovery({ ctx, vault: await ctx.openVault() }, plan, file, nodePlans);
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}
