import * as z from 'zod';
import { assertStoreOfNetwork } from '../core/deletion-gate.ts';
import { ignoreViolation } from '../core/errors.ts';
import { NetworkName } from '../core/names.ts';
import { createUnknownFinding, type Finding } from '../core/proof.ts';
import type { Vault } from '../core/vault.ts';
import { getManifestLog } from './chain/history.ts';
import { putDocumentIfAbsent, readDocument } from './documents.ts';
import { FORMAT_KEY } from './layout.ts';
import { listFolderNames } from './listing.ts';
import { readHeadManifest } from './manifest-log.ts';

/** The first object in a vault: the version of its layout, and its network. */
const VaultFormat = z.strictObject({ format: z.literal('ledgerhold/vault/1'), network: NetworkName });

/** Undefined if the vault is empty. Rejects with `UnknownFormat` if its layout has another version. */
export const readVaultFormat = async (vault: Vault): Promise<z.infer<typeof VaultFormat> | undefined> =>
  (await readDocument(vault, FORMAT_KEY, VaultFormat))?.value;

/** The vault's network. If a rule by age has deleted the format, the newest manifest of a node says it. Unverified. */
export async function findVaultNetwork(vault: Vault): Promise<NetworkName | undefined> {
  const format = await readVaultFormat(vault);
  if (format !== undefined) return format.network;
  for (const kind of ['sets', 'chain'] as const) {
    for (const node of await listFolderNames(vault, kind)) {
      const newest = await readHeadManifest(vault, getManifestLog({ kind }), node).catch(ignoreViolation);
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
