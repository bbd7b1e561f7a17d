import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { derivePublicKeyAddress, type PublicAddressFormat } from '../addresses.ts';
import { withStateReadError } from './files.ts';
import { extractOwnedPublicKeys } from './wallet-dat.ts';

export const WALLET_PATH = 'wallet.dat';

/** The addresses in each node's last copied wallet, for the capture of the keys that follows in the same process. */
const copied = new WeakMap<object, readonly string[]>();

export const getCachedWalletAddresses = (node: object): readonly string[] => copied.get(node) ?? [];

/** Reads a stopped node's `wallet.dat` and caches its addresses for `getCachedWalletAddresses`. Undefined for another format. */
export async function loadWalletAddresses(
  node: object,
  folder: string,
  format: PublicAddressFormat,
): Promise<readonly string[] | undefined> {
  copied.delete(node);
  const path = join(folder, WALLET_PATH);
  const wallet = await withStateReadError(path, readFile(path));
  try {
    const addresses = extractOwnedAddresses(wallet, format);
    if (addresses !== undefined) copied.set(node, addresses);
    return addresses;
  } finally {
    // Zero the buffer, because it contains private keys.
    wallet.fill(0);
  }
}

export const extractOwnedAddresses = (wallet: Buffer, format: PublicAddressFormat): readonly string[] | undefined =>
  extractOwnedPublicKeys(wallet)?.map((publicKey) => derivePublicKeyAddress(publicKey, format));
