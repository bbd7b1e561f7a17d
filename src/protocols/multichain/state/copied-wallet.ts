import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { addressOfPublicKey, type PublicForm } from '../addresses.ts';
import { reading } from './files.ts';
import { ownPublicKeys } from './wallet-dat.ts';

export const WALLET_PATH = 'wallet.dat';

/** The addresses in each node's last copied wallet, for the capture of the keys that follows in the same process. */
const copied = new WeakMap<object, readonly string[]>();

export const copiedAddresses = (node: object): readonly string[] => copied.get(node) ?? [];

/** Reads a stopped node's `wallet.dat` and caches its addresses for `copiedAddresses`. Undefined for another format. */
export async function readCopied(
  node: object,
  folder: string,
  form: PublicForm,
): Promise<readonly string[] | undefined> {
  copied.delete(node);
  const path = join(folder, WALLET_PATH);
  const wallet = await reading(path, readFile(path));
  try {
    const addresses = ownAddresses(wallet, form);
    if (addresses !== undefined) copied.set(node, addresses);
    return addresses;
  } finally {
    // Zero the buffer, because it contains private keys.
    wallet.fill(0);
  }
}

export const ownAddresses = (wallet: Buffer, form: PublicForm): readonly string[] | undefined =>
  ownPublicKeys(wallet)?.map((publicKey) => addressOfPublicKey(publicKey, form));
