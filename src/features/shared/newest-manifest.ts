import type { Manifest } from '../../core/sets/manifest.ts';
import type { Vault } from '../../core/vault.ts';
import { readManifestsNewestFirst } from '../../vault/sets/newest.ts';

/** Reads a node's newest manifest that is not damaged. Undefined if there is none. */
export async function readNewestManifest(vault: Vault, node: string): Promise<Manifest | undefined> {
  for await (const { value } of readManifestsNewestFirst(vault, node)) return value;
  return undefined;
}
