import type { Vault } from '#core/vault.ts';
import type { BaseContext } from '../context.ts';

/** Warns once of each vault whose credentials a long restore may outlast. Call it before the first change. */
export async function warnOfExpiringCredentials(
  { report }: Pick<BaseContext, 'report'>,
  vaults: readonly Vault[],
): Promise<void> {
  const warnings = await Promise.all(vaults.map(async (vault) => vault.describeExpiringCredentials?.()));

  for (const message of new Set(warnings)) if (message !== undefined) report({ type: 'warning', message });
}
