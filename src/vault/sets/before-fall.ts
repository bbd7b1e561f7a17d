import type { Manifest } from '#core/sets/manifest.ts';
import type { Vault } from '#core/vault.ts';
import { listFallsOfStates } from './falls.ts';

/** The number of the backup to restore in place of this one. Undefined unless it continues from an unaccepted fall. */
export async function findSeqBeforeFall(vault: Vault, manifest: Manifest | undefined): Promise<number | undefined> {
  if (manifest === undefined) return undefined;

  const times = new Map(manifest.components.map(({ component }) => [component, Date.parse(manifest.sealedAt)]));
  const [fall] = await listFallsOfStates(vault, manifest.node, times);
  return fall?.seq;
}
