/** A manifest cites the versions of the genesis that a restore may need, so that the loss of one shows. */

import type { ChainManifest, CitedGenesis } from '#core/chain/chain.ts';
import { ignoreError } from '#core/errors.ts';
import { ColdObject, type Vault } from '#core/vault.ts';
import { createViolation, type Finding } from '#core/verify/proof.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { sha256 } from '#io/crypto/digest.ts';
import type { Document } from '../logs/documents.ts';
import { checkTrustedSignature, resolveTrustedKeys, type Trust } from '../logs/trust.ts';
import {
  listGenesisKeys,
  readEarlierGenesis,
  readGenesisVersion,
  type StoredGenesis,
  toMissingGenesisFinding,
} from './genesis.ts';
import { findNewestChainManifest } from './newest-history.ts';

const toCitation = (stored: Document<StoredGenesis>): CitedGenesis => ({
  key: stored.key,
  sha256: stored.sha256,
  text: sha256(Buffer.from(stored.value.text)),
});

/**
 * What the manifest after `before` cites: the newest version of each text, oldest first. A lost version stays cited
 * until its text is stored again. `current` is undefined if the backup has no genesis.
 */
export async function citeGenesisVersions(
  vault: Vault,
  before: ChainManifest | undefined,
  current: Document<StoredGenesis> | undefined,
): Promise<CitedGenesis[] | undefined> {
  if (current === undefined) return before?.genesis;

  const earlier = before?.genesis ?? (await citeStoredVersions(vault, current));
  const all = [...earlier, toCitation(current)];
  return all.filter((cited) => all.findLast(({ text }) => text === cited.text) === cited);
}

async function citeStoredVersions(vault: Vault, current: Document<StoredGenesis>): Promise<CitedGenesis[]> {
  const keys = (await listGenesisKeys(vault, current.value.node)).filter((key) => key !== current.key);
  const versions = await mapConcurrent(keys, (key) => readEarlierGenesis(vault, key, current.value));
  return versions.filter((version) => version !== undefined).map(toCitation);
}

/** Says which versions a restore cannot try. It may have its genesis from elsewhere, so this is no refusal. */
export async function listDamagedGenesisVersions(
  vault: Vault,
  node: string,
  publicKeys: readonly string[],
): Promise<string[]> {
  const manifest = await findNewestChainManifest(vault, node);
  if (manifest?.genesis === undefined) return [];

  const damage = await findCitedGenesisDamage(vault, await resolveTrustedKeys(vault, publicKeys), manifest);
  return damage.map(({ text }) => `${text}. Put it back from the second vault or a member’s copy before the import`);
}

/** Reads the cited versions, except archived ones. */
export async function findCitedGenesisDamage(vault: Vault, trust: Trust, manifest: ChainManifest): Promise<Finding[]> {
  const findDamage = async (cited: CitedGenesis): Promise<Finding | undefined> => {
    const { key } = cited;
    const stored = await readGenesisVersion(vault, key);
    if (stored?.sha256 !== cited.sha256) {
      if ((await vault.stat(key)) === undefined) return toMissingGenesisFinding(cited);
      return createViolation('DOCUMENT_DAMAGED', key, `${key} has changed since it was stored`);
    }

    const signature = await checkTrustedSignature(vault, trust, stored, stored.value.signer);
    if (signature === 'good' || signature === 'untrusted') return undefined;
    return createViolation('SIGNATURE_WRONG', key, `the signature of ${key} is missing or damaged`);
  };

  const found = await mapConcurrent(manifest.genesis ?? [], (cited) =>
    findDamage(cited).catch(ignoreError(ColdObject)),
  );
  return found.filter((finding) => finding !== undefined);
}
