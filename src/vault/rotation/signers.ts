import { ChainManifest } from '#core/chain/chain.ts';
import { ignoreError } from '#core/errors.ts';
import { formatSetId } from '#core/names.ts';
import { ColdObject, type Vault } from '#core/vault.ts';
import { readChainManifestsNewestFirst } from '../chain/newest-history.ts';
import { getChainManifestKey } from '../layout/layout.ts';
import { readIfIntact } from '../logs/documents.ts';
import { listVaultSubfolderNames } from '../logs/manifests.ts';
import { readKeptSetsNewestFirst } from '../sets/kept.ts';

/** A month of runs at the shortest interval. `verify` checks the signers of all. */
const NEWEST_RUNS_SEARCHED = 120;

/**
 * By fingerprint: the id of a backup that the key has signed. Searches the kept backups, and each chain's first and
 * newest runs. A key may be in the vault without having signed any, because a run stores it first.
 */
export async function listBackupSigners(vault: Vault): Promise<ReadonlyMap<string, string>> {
  const signers = new Map<string, string>();
  const add = ({ signer, node, seq }: Pick<ChainManifest, 'signer' | 'node' | 'seq'>) =>
    signers.set(signer, signers.get(signer) ?? formatSetId(node, seq));
  for (const node of await listVaultSubfolderNames(vault))
    for await (const { manifest } of readKeptSetsNewestFirst(vault, node)) add(manifest.value);
  for (const node of await listVaultSubfolderNames(vault, 'chain')) {
    let searched = 0;
    for await (const { value } of readChainManifestsNewestFirst(vault, node)) {
      add(value);
      if (++searched === NEWEST_RUNS_SEARCHED) break;
    }
    const first = await readIfIntact(vault, getChainManifestKey(node, 1), ChainManifest).catch(ignoreError(ColdObject));
    if (first !== undefined) add(first.value);
  }
  return signers;
}
