import * as z from 'zod';
import { toCanonicalBytes } from '#core/canonical.ts';
import type { ChainManifest, CitedGenesis } from '#core/chain/chain.ts';
import { ignoreError } from '#core/errors.ts';
import { Instant, MAX_SEQ, NetworkName, NodeName, Seq, Sha256 } from '#core/names.ts';
import { MAX_VAULT_DOCUMENT_BYTES } from '#core/parsing/input-limits.ts';
import { ColdObject, type Vault } from '#core/vault.ts';
import { createViolation, type Finding } from '#core/verify/proof.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { sha256 } from '#io/crypto/digest.ts';
import type { ChainSource } from '#protocols/ethereum/nodes/chain-source.ts';
import { STORAGE_ARG } from '#protocols/ethereum/restore/storage.ts';
import { listKeys } from '../access/listing.ts';
import { getGenesisKey, getGenesisPrefix, isGenesisKey } from '../layout/layout.ts';
import { type Document, putSigned, readDocument, readIfIntact } from '../logs/documents.ts';
import { HISTORY, readSealedManifest } from '../logs/manifest-log.ts';
import { isSignedByTrustedKey, resolveTrustedKeys, type SigningPorts } from '../logs/trust.ts';
import { readOrAddFinding, type VerifyContext, verifyDocumentSignature } from '../logs/verify-log.ts';
import { findNewestChainManifest } from './newest-history.ts';

const StoredGenesis = z.strictObject({
  format: z.literal('ledgerhold/chain-genesis/1'),
  network: NetworkName,
  node: NodeName,
  version: Seq,
  storedAt: Instant,
  /** The genesis file without its private keys. */
  text: z.string(),
  /** The monitor's, if it tells. */
  clientVersion: z.string().optional(),
  storageArgs: z.array(z.string().regex(STORAGE_ARG)).optional(),
  signer: Sha256,
});
export type StoredGenesis = z.infer<typeof StoredGenesis>;

/** The other fields of the document take less than 1 KiB. */
export const isGenesisStorable = (text: string): boolean =>
  Buffer.byteLength(JSON.stringify(text)) <= MAX_VAULT_DOCUMENT_BYTES - 1024;

const isDocumentKey = (key: string): boolean => isGenesisKey(key) && key.endsWith('.json');

const parseVersion = (key: string): number => Number.parseInt(key.slice(key.lastIndexOf('/') + 1), 10);

const isInPlace = ({ key, value, sha256: digest }: Document<StoredGenesis>): boolean =>
  key === getGenesisKey(value.node, value.version, digest);

/** Oldest first. */
export const listGenesisKeys = async (vault: Vault, node: string): Promise<string[]> =>
  (await listKeys(vault, getGenesisPrefix(node))).filter(isDocumentKey);

export async function findNewestGenesisKey(vault: Vault, node: string): Promise<string | undefined> {
  return (await listGenesisKeys(vault, node)).at(-1);
}

/** Undefined if it is damaged. Its signature is not checked. */
export async function readGenesisVersion(vault: Vault, key: string): Promise<Document<StoredGenesis> | undefined> {
  const stored = await readIfIntact(vault, key, StoredGenesis);
  return stored !== undefined && isInPlace(stored) ? stored : undefined;
}

/** Like `readGenesisVersion`, for a reader that can do without a version that is archived. */
export const readGenesisVersionIfWarm = (vault: Vault, key: string) =>
  readGenesisVersion(vault, key).catch(ignoreError(ColdObject));

/** Undefined unless a key of the chain has signed it. Any other version would make a member's verification fail. */
export async function readEarlierGenesis(vault: Vault, key: string, newest: StoredGenesis) {
  const genesis = await readGenesisVersionIfWarm(vault, key);
  if (genesis === undefined || genesis.value.network !== newest.network) return undefined;

  const { node, version, signer } = genesis.value;
  const readManifestSigner = async () => (await readSealedManifest(vault, HISTORY, node, version))?.value.signer;
  if (signer !== newest.signer && signer !== (await readManifestSigner().catch(ignoreError(ColdObject))))
    return undefined;

  const isSigned = await isSignedByTrustedKey(vault, await resolveTrustedKeys(vault, [signer]), genesis);
  return isSigned ? genesis : undefined;
}

/** The versions that the newest manifest cites. Its signature is not checked, because they only reveal a loss. */
async function readCitedGenesis(vault: Vault, node: string): Promise<readonly CitedGenesis[]> {
  const manifest = await findNewestChainManifest(vault, node).catch(ignoreError(ColdObject));
  return manifest?.genesis ?? [];
}

/** All versions that are whole, and that one of `publicKeys` vouches for. Newest first. */
export async function readSignedGenesisVersions(
  vault: Vault,
  node: string,
  publicKeys: readonly string[],
): Promise<StoredGenesis[]> {
  const [keys, trust] = await Promise.all([listGenesisKeys(vault, node), resolveTrustedKeys(vault, publicKeys)]);

  const versions = await mapConcurrent(keys.toReversed(), async (key) => {
    const stored = await readGenesisVersion(vault, key);
    return stored !== undefined && (await isSignedByTrustedKey(vault, trust, stored)) ? [stored.value] : [];
  });
  return versions.flat();
}

/**
 * The newest genesis, if it is whole and one of `publicKeys` vouches for it. An older one never stands in, because it
 * may lack a fork. `any-signer` finds damage, but no forgery.
 */
export async function readStoredGenesis(
  vault: Vault,
  node: string,
  publicKeys: readonly string[] | 'any-signer',
): Promise<Document<StoredGenesis> | undefined> {
  const key = await findNewestGenesisKey(vault, node);
  const stored = key === undefined ? undefined : await readGenesisVersion(vault, key);
  if (stored === undefined) return undefined;

  const isNewerLost = (await readCitedGenesis(vault, node)).some(
    (cited) => parseVersion(cited.key) > stored.value.version,
  );
  if (isNewerLost) return undefined;

  const trust = await resolveTrustedKeys(vault, publicKeys === 'any-signer' ? [stored.value.signer] : publicKeys);
  return (await isSignedByTrustedKey(vault, trust, stored)) ? stored : undefined;
}

/**
 * Resolves to the version in force, or to undefined if the source has no genesis. Also stores it again if the newest
 * is damaged or lost, or the manifest's key does not vouch for it.
 */
export async function storeGenesisIfChanged(
  { vault, signer }: SigningPorts,
  manifest: ChainManifest,
  { genesis: text, monitor, storageArgs = [] }: ChainSource,
): Promise<Document<StoredGenesis> | undefined> {
  const { network, node, seq, sealedAt: storedAt } = manifest;
  if (text === undefined || !isGenesisStorable(text)) return undefined;
  const current = await readStoredGenesis(vault, node, [manifest.signer]);
  const stored = current?.value;
  const clientVersion = monitor.getVersion?.() ?? stored?.clientVersion;
  const isSameClient =
    stored?.clientVersion === clientVersion && String(stored?.storageArgs ?? []) === String(storageArgs);
  if (stored?.text === text && isSameClient) return current;
  const newest = parseVersion((await findNewestGenesisKey(vault, node)) ?? '0');
  // At least the manifest's number: after a catch-up, members may have versions that this vault lacks.
  const version = Seq.parse(Math.min(Math.max(seq, newest + 1), MAX_SEQ));
  const document: StoredGenesis = {
    format: 'ledgerhold/chain-genesis/1',
    network,
    node,
    version,
    storedAt,
    text,
    ...(clientVersion !== undefined && { clientVersion }),
    ...(storageArgs.length > 0 && { storageArgs: [...storageArgs] }),
    signer: manifest.signer,
  };
  return putSigned(vault, signer, getGenesisKey(node, version, sha256(toCanonicalBytes(document))), document);
}

export const toMissingGenesisFinding = ({ key }: CitedGenesis): Finding =>
  createViolation('GENESIS_LOST', key, `${key} is missing, and the chain may not import without that genesis`);

/**
 * Verifies every genesis among a chain's objects, and that none is lost. `newest`: the newest manifest, if the caller
 * has read it. `text` is that of the newest genesis, if nothing is wrong with it.
 */
export async function verifyGenesisVersions(
  context: VerifyContext,
  sizes: ReadonlyMap<string, number>,
  newest: ChainManifest | undefined,
): Promise<{ readonly text: string | undefined; readonly findings: readonly Finding[] }> {
  const findings: Finding[] = [];
  let text: string | undefined;
  for (const key of [...sizes.keys()].filter(isDocumentKey)) {
    const before = findings.length;
    const stored = await readOrAddFinding(findings, key, () => readDocument(context.vault, key, StoredGenesis));
    if (stored !== undefined) {
      const { network, signer } = stored.value;
      if (isInPlace(stored) && network === (context.network ?? network))
        findings.push(...(await verifyDocumentSignature(context, stored, signer)));
      else findings.push(createViolation('DOCUMENT_DAMAGED', key, `${key} has changed, or was moved here`));
    }
    text = findings.length === before ? stored?.value.text : undefined;
  }

  const cited = newest === undefined ? await readCitedGenesis(context.vault, context.node) : (newest.genesis ?? []);
  const lost = cited.filter(({ key }) => !sizes.has(key));
  findings.push(...lost.map(toMissingGenesisFinding));

  const isNewestLost = lost.some((each) => each === cited.at(-1));
  return { text: isNewestLost ? undefined : text, findings };
}
