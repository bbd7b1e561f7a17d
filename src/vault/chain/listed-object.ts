import { HistoryDamaged } from '#core/chain/chain.ts';
import type { Vault, WrittenObject } from '#core/vault.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { isChainKey } from '../files/uncited.ts';
import { getChainFileKey, getChainPrefix, getRecordKey, getSignatureKey } from '../layout/layout.ts';
import { HISTORY, readSealedManifest } from '../logs/manifest-log.ts';
import { readCitedRecord } from './history.ts';

/**
 * Finds an object that manifest `seq` of a chain lists: a chain file, its record, the agreement, the manifest itself or
 * its signature. Undefined if the manifest does not list this key. Rejects with `ChainDamaged`, or with
 * `HistoryDamaged` if a listed object is missing or has changed.
 */
export async function findObjectListedInManifest(
  vault: Vault,
  node: string,
  seq: number,
  key: string,
): Promise<WrittenObject | undefined> {
  // Even if a manifest cites other files, only files of a chain's history may leave the vault.
  if (!isChainKey(node, key)) return undefined;
  const manifest = await readSealedManifest(vault, HISTORY, node, seq);
  if (manifest === undefined) return undefined;
  const { agreement, records } = manifest.value;
  if (key === manifest.key) return { key, size: manifest.bytes.length, sha256: manifest.sha256 };
  if (key === getSignatureKey(manifest.key, manifest.sha256)) return requireIntactObject(vault, key);
  if (key === agreement.key) return requireIntactObject(vault, key, agreement.sha256);
  const recordKey = getRecordKey(node, key.slice(getChainPrefix(node).length));
  const cited = records.find((each) => each.key === key || each.key === recordKey);
  if (cited === undefined) return undefined;
  const { value, bytes } = await readCitedRecord(vault, cited.key, cited.sha256);
  if (cited.key === key) return { key, size: bytes.length, sha256: cited.sha256 };
  const { name, size, sha256: digest } = value.file;
  if (getChainFileKey(node, name) !== key || (await vault.stat(key))?.size !== size) throw createDamagedError(key);
  return { key, size, sha256: digest };
}

async function requireIntactObject(vault: Vault, key: string, expectedSha256?: string): Promise<WrittenObject> {
  const bytes = await vault.get(key);
  const digest = bytes && sha256(bytes);
  if (bytes === undefined || digest === undefined || (expectedSha256 !== undefined && digest !== expectedSha256))
    throw createDamagedError(key);
  return { key, size: bytes.length, sha256: digest };
}

const createDamagedError = (key: string): HistoryDamaged =>
  new HistoryDamaged(
    `${key} is missing, or has changed since it was stored`,
    'Put the original file back, from a member’s bucket or an older version of the object.',
  );
