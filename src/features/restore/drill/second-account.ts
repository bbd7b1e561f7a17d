import type { RdsLocation } from '../../../core/restore/other-region.ts';
import { isSameVault } from '../../../core/vault.ts';
import type { VaultContext } from '../../shared/context.ts';
import { findValidConfig, openVault } from '../../shared/vaults.ts';

/** The account and Region of the deployed second vault, if `--vault` names it and the credentials are of that account. */
export async function findOwnSecondAccount(ctx: VaultContext): Promise<RdsLocation | undefined> {
  const loaded = ctx.access.vault === undefined ? undefined : findValidConfig(ctx);
  const { aws, secondVault } = loaded?.config ?? {};
  const { account, region, endpoint } = secondVault?.s3 ?? {};
  if (!loaded || !aws || !secondVault || !account || !region || endpoint !== undefined) return undefined;
  // There, the snapshots have no copies, and the restored databases would collide with those of scheduled tests.
  if (account === aws.account && region === aws.region) return undefined;
  if (!isSameVault(await openVault(secondVault, loaded), await ctx.openVault())) return undefined;
  const { tryFetchCallerAccount } = await import('../../../aws/retained.ts');
  return (await tryFetchCallerAccount(region)) === account ? { account, region } : undefined;
}
