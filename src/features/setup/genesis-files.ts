import { writeFile } from 'node:fs/promises';
import type { AnyNode } from '#config/nodes.ts';
import { isChainNode } from '#config/order.ts';
import type { Vault } from '#core/vault.ts';
import { readStoredGenesis } from '#vault/chain/genesis.ts';

/** The text of each genesis that the vault has, by the file that the config names. */
export async function readStoredGenesisFiles(
  nodes: readonly AnyNode[],
  vault: Vault,
  publicKeys: readonly string[],
): Promise<ReadonlyMap<string, string>> {
  const files = new Map<string, string>();
  for (const { name, restore } of nodes.filter(isChainNode)) {
    if (restore?.genesis === undefined) continue;
    const stored = await readStoredGenesis(vault, name, publicKeys);
    if (stored !== undefined) files.set(restore.genesis, stored.value.text);
  }
  return files;
}

/** Replaces no file, and creates no folder. Where a file cannot be written, every command uses the vault's copy. */
export async function writeMissingGenesisFiles(
  files: ReadonlyMap<string, string>,
  resolvePath: (file: string) => string,
): Promise<void> {
  for (const [file, text] of files) await writeFile(resolvePath(file), text, { flag: 'wx' }).catch(() => {});
}
