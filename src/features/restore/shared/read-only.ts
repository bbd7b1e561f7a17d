import { viewVaultReadOnly } from '#vault/access/as-of.ts';
import { isDeliveredCopy } from '#vault/members/delivered-copy.ts';
import type { Context } from '../../shared/context.ts';
import { readUnlessVaultLost } from './unread.ts';

/** The context for a recovery. It cannot write to a member's copy, whether or not the config says `readOnly`. */
export async function protectDeliveredCopy(ctx: Context): Promise<Context> {
  const vault = await ctx.openVault();
  const isMarked = ctx.access.vault === undefined && ctx.config.vault.readOnly === true;
  const isCopy = isMarked || (await readUnlessVaultLost(ctx.openVault, () => isDeliveredCopy(vault)));
  if (isCopy !== true) return ctx;

  const { configFile, configText, path, secrets } = ctx;
  const config = { ...ctx.config, vault: { ...ctx.config.vault, readOnly: true } };
  return {
    ...ctx,
    access: { ...ctx.access, record: false },
    config,
    findConfig: () => ({ configFile, configText, path, secrets, config }),
    openVault: async () => viewVaultReadOnly(vault),
  };
}
