import { withResolvedTiers } from '#vault/access/cold.ts';
import { type History, readHistory } from '#vault/chain/history.ts';
import { getChainFileKey, getChainPrefix, parseKeyNumber } from '#vault/layout/layout.ts';
import { isKeyOfKind } from '#vault/layout/parse-key.ts';
import type { VaultContext } from '../../shared/context.ts';

export interface ChainBackups extends Pick<History, 'entries' | 'manifests'> {
  /** The vault's URL. */
  readonly vault: string;
  readonly node: string;
  /** The numbers of the backups that have added a cold object. */
  readonly coldSeqs?: ReadonlySet<number>;
}

/** Lists a chain's backups. Cold manifests and records are left out. Verifies nothing. */
export async function listChainBackups(ctx: VaultContext, node: string): Promise<ChainBackups> {
  const vault = await ctx.openVault();
  const objects = await Array.fromAsync(withResolvedTiers(vault).list(getChainPrefix(node)));
  const coldKeys = new Set(objects.filter(({ isArchived }) => isArchived).map(({ key }) => key));
  const { entries, manifests } = await readHistory(vault, node, Infinity, coldKeys);

  const coldSeqs = new Set<number>();
  for (const key of coldKeys) {
    const seq = parseKeyNumber(key);
    if (isKeyOfKind(key, 'manifest') && seq !== undefined) coldSeqs.add(seq);
  }
  for (const { value } of manifests) if (value.records.some(({ key }) => coldKeys.has(key))) coldSeqs.add(value.seq);
  for (const { seq, record } of entries)
    if (coldKeys.has(getChainFileKey(node, record.value.file.name))) coldSeqs.add(seq);

  return { vault: vault.url, node, entries, manifests, coldSeqs };
}
