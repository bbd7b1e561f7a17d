import type { ChainManifest } from '#core/chain/chain.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { StoredLock, Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { getChainManifestKey, getManifestKey } from '../layout/layout.ts';
import { listCitedObjects } from './cited-objects.ts';

/**
 * Asks the store until when a kept backup is locked: the earliest end of the locks of its manifest and its files, with
 * one request for each. `none` if one of them has no lock that lasts beyond `now`. Undefined if the store does not say:
 * it is no S3 bucket, or s3:GetObjectRetention is denied. Snapshots and pgBackRest's files are outside the vault, and
 * are not covered. Of a chain, only the files of this run are.
 */
export async function readBackupLock(
  vault: Vault,
  manifest: Manifest | ChainManifest,
  now: Date,
): Promise<StoredLock | 'none' | undefined> {
  const { versions } = vault;
  const getKey = 'components' in manifest ? getManifestKey : getChainManifestKey;
  let weakest = await versions?.readLock(getKey(manifest.node, manifest.seq));
  if (versions === undefined || typeof weakest !== 'object') return weakest;
  const files = await listCitedObjects(vault, manifest);
  for (const lock of await mapConcurrent(files, ({ key }) => versions.readLock(key))) {
    if (typeof lock !== 'object') return lock;
    weakest = {
      mode: lock.mode === 'governance' ? lock.mode : weakest.mode,
      until: lock.until < weakest.until ? lock.until : weakest.until,
    };
  }
  return weakest.until > now ? weakest : 'none';
}
