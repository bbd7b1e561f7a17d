import { readThroughOpenFill } from '#features/restore/records/fills.ts';
import type { Context, VaultAccess, VaultContext } from '#features/shared/context.ts';
import type { CliContext } from '../../command.ts';
import { loadContext, loadVaultContext } from '../../context.ts';

/** Like `loadContext`, but a vault whose fill is unfinished also shows the backups of its copy. */
export const loadRestoreContext = async (cli: CliContext, access: VaultAccess): Promise<Context> =>
  readThroughOpenFill(await loadContext(cli, access));

/** The same for `loadVaultContext`. */
export async function loadRestoreVaultContext(cli: CliContext, access: VaultAccess): Promise<VaultContext> {
  const ctx = await loadVaultContext(cli, access);
  return hasConfig(ctx) ? readThroughOpenFill(ctx) : ctx;
}

const hasConfig = (ctx: VaultContext): ctx is Context => 'config' in ctx;
