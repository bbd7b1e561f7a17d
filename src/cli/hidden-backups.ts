import { readOrElse } from '#core/errors.ts';
import type { VaultAccess } from '#features/shared/context.ts';
import type { CliContext } from './command.ts';
import { loadVaultContext } from './context.ts';

/** Warns if the command's bucket has versions of backups that were deleted or overwritten. */
export async function warnOfHiddenBackups(cli: CliContext, access: VaultAccess, hasFailed: boolean): Promise<void> {
  const explain = async () => {
    const ctx = await loadVaultContext({ ...cli, warn: () => {} }, access);
    if ((await ctx.openVault()).versions === undefined) return undefined;
    return (await import('#features/shared/inventory/losses.ts')).explainMissingBackups(ctx, hasFailed);
  };
  const text = await readOrElse(
    async () => explain(),
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- this only adds a hint to the command's own result
    () => undefined,
  );
  if (text !== undefined) cli.warn(cli.renderAdvice(text));
}
