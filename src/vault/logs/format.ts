import * as z from 'zod';
import { toCanonicalBytes } from '#core/canonical.ts';
import { ignoreError, ignoreViolation } from '#core/errors.ts';
import { NetworkName } from '#core/names.ts';
import { assertStoreOfNetwork } from '#core/storage/foreign-vault.ts';
import { ColdObject, type Vault } from '#core/vault.ts';
import { createUnknownFinding, type Finding } from '#core/verify/proof.ts';
import { listFolderNames } from '../access/listing.ts';
import { FORMAT_KEY } from '../layout/layout.ts';
import { putDocumentIfAbsent, readDocument } from './documents.ts';
import { getManifestLog, readHeadManifest } from './manifest-log.ts';

/** The first object in a vault: the version of its layout, and its network. */
const VaultFormat = z.strictObject({ format: z.literal('ledgerhold/vault/1'), network: NetworkName });

/** Undefined if the vault is empty. Rejects with `UnknownFormat` if its layout has another version. */
export async function readVaultFormat(vault: Vault): Promise<z.infer<typeof VaultFormat> | undefined> {
  try {
    return (await readDocument(vault, FORMAT_KEY, VaultFormat))?.value;
  } catch (error) {
    return inferColdFormat(vault, error);
  }
}

/** For comparing two vaults. */
export const readFormatBytes = (vault: Vault): Promise<Uint8Array | undefined> =>
  vault.get(FORMAT_KEY).catch(async (error: unknown) => toCanonicalBytes(await inferColdFormat(vault, error)));

/** The format is a vault's oldest object, so a lifecycle rule archives it first. Throws any other error. */
async function inferColdFormat(vault: Vault, error: unknown): Promise<z.infer<typeof VaultFormat>> {
  const network = error instanceof ColdObject ? await findNetworkInManifests(vault) : undefined;
  if (network === undefined) throw error;

  return { format: 'ledgerhold/vault/1', network };
}

/** The vault's network. If a rule by age has deleted the format, the newest manifest of a node says it. Unverified. */
export const findVaultNetwork = async (vault: Vault): Promise<NetworkName | undefined> =>
  (await readVaultFormat(vault))?.network ?? findNetworkInManifests(vault);

async function findNetworkInManifests(vault: Vault): Promise<NetworkName | undefined> {
  for (const kind of ['sets', 'chain'] as const) {
    for (const node of await listFolderNames(vault, kind)) {
      const newest = await readHeadManifest(vault, getManifestLog({ kind }), node)
        .catch(ignoreViolation)
        .catch(ignoreError(ColdObject));
      if (newest !== undefined) return newest.value.network;
    }
  }
  return undefined;
}

/** Rejects with `ForeignVault` if the vault belongs to another network. */
export const assertVaultNetwork = async (vault: Vault, network: string): Promise<void> =>
  assertStoreOfNetwork({ name: vault.url, network: (await readVaultFormat(vault))?.network }, network);

/** Finds `format-<version>.json` markers. A later format leaves version 1 data intact, and marks where it starts. */
export async function findNewerFormatMarkers(vault: Vault): Promise<Finding[]> {
  const newer: Finding[] = [];
  for await (const { key } of vault.list('format-')) {
    if (!isNewerFormatMarkerKey(key)) continue;
    const text = `${key} says that this vault continues in a newer format, which this version does not read: use a newer version of ledgerhold`;
    newer.push(createUnknownFinding('FORMAT_UNKNOWN', key, text));
  }
  return newer;
}

/** Whether a key is the marker of a later vault format, `format-<version>.json`. */
export const isNewerFormatMarkerKey = (key: string): boolean => /^format-[1-9]\d*\.json$/.test(key);

/** Assigns an empty vault to `network`. Rejects with `ForeignVault` if it belongs to another network. */
export async function initOrAssertVaultNetwork(vault: Vault, network: NetworkName): Promise<void> {
  const format = await readVaultFormat(vault);
  if (format === undefined) {
    const { won } = await putDocumentIfAbsent(vault, FORMAT_KEY, { format: 'ledgerhold/vault/1', network });
    return won ? undefined : initOrAssertVaultNetwork(vault, network);
  }
  assertStoreOfNetwork({ name: vault.url, network: format.network }, network);
}
