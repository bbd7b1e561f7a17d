import type { VaultLocation } from '../../config/schema.ts';
import { formatBytes } from '../../core/format-bytes.ts';
import { formatCount } from '../../core/format-count.ts';
import { withHangingDiskGuard } from '../../local/hanging-disk.ts';
import { copyMissingVaultObjects } from '../../vault/copies/copy-vault.ts';
import { UsageError } from '../shared/usage-error.ts';
import { openVault, openWritableVault } from '../shared/vaults.ts';
import type { ServeContext } from './context.ts';
import { expireBackupsInSecondVault } from './retention.ts';
import type { SlotSteps } from './slot-work.ts';

/** Creates the step that copies to the second vault. Undefined if the config has none. */
export async function createSecondVaultCopyStep(ctx: ServeContext): Promise<SlotSteps['copy']> {
  const { vault } = ctx;
  const { secondVault } = ctx.config;
  if (secondVault === undefined) return undefined;
  const second = await openVault(secondVault, ctx.path);
  if (second.url === vault.url) {
    throw new UsageError(`vault and secondVault are both ${vault.url}`, 'Use another place for secondVault.');
  }
  const { folder } = secondVault;
  const copy = (signal: AbortSignal) => copyToSecondVaultAndExpireSets(ctx, secondVault, signal);
  return folder === undefined ? copy : (signal) => withHangingDiskGuard(ctx.path(folder), signal, copy);
}

async function copyToSecondVaultAndExpireSets(
  ctx: ServeContext,
  location: VaultLocation,
  signal: AbortSignal,
): Promise<string[]> {
  const second = await openWritableVault(location, ctx.path);
  const { objects, bytes } = await copyMissingVaultObjects(ctx.vault, second, { signal });
  const lines = objects === 0 ? [] : [`${formatCount(objects, 'object')} copied, ${formatBytes(bytes)}`];
  return [...lines, ...(await expireBackupsInSecondVault(ctx, second, location, signal))];
}
