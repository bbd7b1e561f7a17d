import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { addressOfPublicKey, type PublicForm } from '../addresses.ts';
import { reading } from './files.ts';
import { ownPublicKeys } from './wallet-dat.ts';

export const WALLET_PATH = 'wallet.dat';

/** What the last copy of each node's wallet has. The keys are captured after it, by the same process and run. */
const copied = new WeakMap<object, readonly string[]>();

export const copiedAddresses = (node: object): readonly string[] => copied.get(node) ?? [];

/** Own addresses in the `wallet.dat` of a stopped node, and keeps them for `copiedAddresses`. Undefined if it has another form. */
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
    // Private keys are in it.
    wallet.fill(0);
  }
}

export const ownAddresses = (wallet: Buffer, form: PublicForm): readonly string[] | undefined =>
  ownPublicKeys(wallet)?.map((publicKey) => addressOfPublicKey(publicKey, form));
