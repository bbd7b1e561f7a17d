import type { ChainManifest, ChainRecord } from '#core/chain/chain.ts';
import type { DeliverableIndex, DeliverableObject, ManifestUnit } from '#core/members/verify-receipts.ts';
import type { Sha256 } from '#core/names.ts';
import type { Vault } from '#core/vault.ts';
import { sha256 as computeSha256 } from '#io/crypto/digest.ts';
import { listKeys } from '../access/listing.ts';
import { FORMAT_KEY, getChainFileKey, getGenesisPrefix, getSignatureKey, isGenesisKey } from '../layout/layout.ts';
import type { Document } from '../logs/documents.ts';
import { listVaultSubfolderNames } from '../logs/manifests.ts';

/** Lists the objects that a manifest adds, according to the manifest and its readable records. */
export function buildManifestObjectList(
  { key, sha256, bytes, value }: Document<ChainManifest>,
  records: readonly ChainRecord[],
): ManifestUnit {
  const { node, seq, sealedAt, head, agreement } = value;
  const toListedDocument = (objectKey: string, digest: Sha256): DeliverableObject => {
    return { key: objectKey, sha256: digest, size: undefined, kind: 'document' };
  };
  const objects: DeliverableObject[] = [
    ...records.map(({ file: { name, size, sha256: digest } }): DeliverableObject => {
      return { key: getChainFileKey(node, name), sha256: digest, size, kind: 'file' };
    }),
    ...value.records.map((record) => toListedDocument(record.key, record.sha256)),
    toListedDocument(agreement.key, agreement.sha256),
    { key: getSignatureKey(key, sha256), sha256: undefined, size: undefined, kind: 'seal' },
    { key, sha256, size: bytes.length, kind: 'seal' },
  ];
  return { node, seq, sha256, sealedAt, head, objects };
}

/** Adds the sizes of the stored objects where the history does not have them. */
export const fillObjectSizes = (units: readonly ManifestUnit[], sizes: ReadonlyMap<string, number>): ManifestUnit[] =>
  units.map((unit) => ({
    ...unit,
    objects: unit.objects.map((each) => ({ ...each, size: each.size ?? sizes.get(each.key) })),
  }));

/**
 * Everything that members get: the objects of the histories, their genesis, the format, and the public keys with their
 * endorsements.
 */
export async function buildDeliverableObjectIndex(
  vault: Vault,
  units: readonly ManifestUnit[],
): Promise<DeliverableIndex> {
  const objects = new Map<string, DeliverableObject>();
  const byNumber = new Map<string, ManifestUnit>();
  for (const unit of units) {
    byNumber.set(`${unit.node}/${unit.seq}`, unit);
    for (const each of unit.objects) objects.set(each.key, each);
  }
  const keys = [FORMAT_KEY, ...(await listKeys(vault, 'keys/'))];
  for (const node of await listVaultSubfolderNames(vault, 'chain'))
    for await (const { key } of vault.list(getGenesisPrefix(node))) if (isGenesisKey(key)) keys.push(key);
  for (const key of keys) {
    const bytes = await vault.get(key);
    if (bytes !== undefined)
      objects.set(key, { key, sha256: computeSha256(bytes), size: bytes.length, kind: 'document' });
  }
  return { objects, findUnit: (node, seq) => byNumber.get(`${node}/${seq}`) };
}
