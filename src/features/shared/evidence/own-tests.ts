import { isChainNode } from '#config/order.ts';
import type { Vault } from '#core/vault.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { readDecidingDrill, type StoredDrill } from '#vault/sets/drills.ts';
import type { LoadedConfig } from '../config.ts';
import { readConfigPublicKeys } from '../signing-keys.ts';
import { openVault } from '../vaults.ts';

/** A member only reads its copy, so its restore tests are recorded beside its stored state. Undefined for anybody else. */
export async function openOwnTests(loaded: LoadedConfig, node: string): Promise<Vault | undefined> {
  const { vault, nodes } = loaded.config;
  const folder = nodes.filter(isChainNode).find(({ name }) => name === node)?.restore?.stateFolder;
  return vault.readOnly === true && folder !== undefined ? openVault({ folder }, loaded) : undefined;
}

export async function readOwnTest(loaded: LoadedConfig, node: string): Promise<StoredDrill | undefined> {
  const own = await openOwnTests(loaded, node);
  return own && readDecidingDrill(own, node, await resolveTrustedKeys(own, await readConfigPublicKeys(loaded)));
}
