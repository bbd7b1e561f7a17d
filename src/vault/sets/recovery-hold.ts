import type { Hold } from '#core/sets/hold.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { getProbeFailures } from '#core/sets/probed.ts';
import type { Vault } from '#core/vault.ts';
import { readManifestsNewestFirst } from './newest.ts';

/** The holder of a backup that a recovery has restored without making all its checks. */
export const UNCHECKED_RECOVERY = 'a recovery that was not observed, while the probe has checked no later backup';

const isChecked = (backup: Manifest): boolean =>
  getProbeFailures(backup).size === 0 &&
  backup.components.some(({ component }) => backup.facts[`${component}.identity`] !== undefined);

/** Such a hold ends without a record, because retention may not write one. */
export async function hasRecoveryHoldEnded(vault: Vault, { node, by, at }: Hold): Promise<boolean> {
  if (by !== UNCHECKED_RECOVERY) return false;
  for await (const { value } of readManifestsNewestFirst(vault, node)) {
    if (Date.parse(value.sealedAt) < Date.parse(at)) return false;
    if (isChecked(value)) return true;
  }
  return false;
}
