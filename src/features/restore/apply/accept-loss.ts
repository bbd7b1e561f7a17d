import * as z from 'zod';
import { NetworkName } from '../../../core/names.ts';
import { toLossFindings } from '../../../vault/checks/loss.ts';
import { initOrAssertVaultNetwork } from '../../../vault/format.ts';
import { acceptLosses } from '../../../vault/losses.ts';
import { resolveTrustedKeys } from '../../../vault/trust.ts';
import { openSigner } from '../../shared/config.ts';
import type { Context } from '../../shared/context.ts';
import type { Json } from '../../shared/json.ts';
import { listNodeLogs } from '../../shared/known-backups.ts';
import { findVaultLosses } from '../../shared/losses.ts';
import { openWritableVault } from '../../shared/vaults.ts';

export const AcceptedLossJson = z.object({
  vault: z.string(),
  dryRun: z.boolean(),
  /** The message of each loss. Empty if there is none to accept. */
  losses: z.array(z.string()),
});

/** Ends the alarm about backups that have left a vault. Deletes nothing: the hidden versions stay readable. */
export async function acceptVaultLoss(ctx: Context, { dryRun = false }): Promise<Json<typeof AcceptedLossJson>> {
  const { config, clock } = ctx;
  const readTrust = async () => resolveTrustedKeys(await ctx.openVault(), await ctx.readTrustedKeys());
  const { losses, places } = await findVaultLosses(ctx, listNodeLogs(config.nodes), readTrust);
  const findings = await toLossFindings(losses, places);
  if (findings.length > 0 && !dryRun) {
    const vault = await openWritableVault(config.vault, ctx);
    const network = NetworkName.parse(config.network);
    await initOrAssertVaultNetwork(vault, network);
    await acceptLosses({ vault, clock, signer: await openSigner(ctx) }, losses, { network, by: ctx.actor });
  }
  return { vault: places.first.vault.url, dryRun, losses: findings.map(({ text }) => text) };
}
