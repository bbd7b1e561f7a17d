import { parse } from 'yaml';
import type { Vault } from '#core/vault.ts';
import { findNewestChainManifest } from '#vault/chain/newest-history.ts';
import type { StoredConfig } from '#vault/records/configs.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';

/**
 * Whether `newer` is `older` after a rename: it has a node at the same addresses, and the old names' backups ended before
 * it was stored. Configs that only share a vault differ in one or the other.
 */
export async function isRenamedConfig(vault: Vault, older: StoredConfig, newer: StoredConfig): Promise<boolean> {
  const addresses = listNodeAddresses(newer);
  if (!listNodeAddresses(older).some((each) => each !== '' && addresses.includes(each))) return false;
  const findNewest = async (node: string) =>
    (await findNewestManifest(vault, node)) ?? (await findNewestChainManifest(vault, node)) ?? [];
  const backups = (await Promise.all(older.nodes.map(findNewest))).flat();
  return backups.length > 0 && backups.every(({ sealedAt }) => Date.parse(sealedAt) <= Date.parse(newer.storedAt));
}

/** The URLs, folders and RDS identifiers of each node, as one text. */
const listNodeAddresses = ({ text }: StoredConfig): string[] =>
  ((parse(text) as { nodes?: object[] } | null)?.nodes ?? []).map((node) =>
    (JSON.stringify(node).match(/"(?:url|rpc|folder|rds|rdsCluster)":(?:"[^"]*"|\{[^}]*\})/g) ?? []).sort().join(),
  );
