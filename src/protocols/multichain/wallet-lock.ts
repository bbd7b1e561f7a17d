import * as z from 'zod';
import type { NodePorts } from '../fetched.ts';
import type { Secret } from '../values.ts';
import { WalletCallFailed, WalletLocked } from './errors.ts';
import type { WalletRpc } from './rpc.ts';

/** Of `getwalletinfo`. Only an encrypted wallet has `unlocked_until`: seconds since 1970, or 0 while it is locked. */
export const WalletInfo = z.looseObject({
  keypoolsize: z.int().min(0).optional(),
  unlocked_until: z.number().optional(),
});
export type WalletInfo = z.infer<typeof WalletInfo>;

/**
 * Resolves to undefined if the node cannot read its pool of unused keys, as when the end of `wallet.dat` is damaged. `getinfo` and
 * `getwalletinfo` fail then, and `dumpprivkey` still gives out every key.
 */
export async function unlessDamaged<T>(call: Promise<T>): Promise<T | undefined> {
  try {
    return await call;
  } catch (error) {
    if (error instanceof WalletCallFailed && /: -1 .*KeyPool/.test(error.message)) return undefined;
    throw error;
  }
}

/** Undefined for a damaged wallet. */
export const readWalletInfo = (rpc: WalletRpc): Promise<WalletInfo | undefined> =>
  unlessDamaged(rpc.call('getwalletinfo', [], WalletInfo));

export const isEncrypted = (info: WalletInfo | undefined): boolean => info?.unlocked_until !== undefined;

/** A node locks its wallet before it answers a call that comes after the time, so its own clock decides. */
export const isLocked = (info: WalletInfo | undefined): boolean => info?.unlocked_until === 0;

/** A damaged wallet has no info. `dumpprivkey` looks at the lock before it looks at the address. */
async function needsUnlock(rpc: WalletRpc): Promise<boolean> {
  const info = await readWalletInfo(rpc);
  if (info !== undefined) return isLocked(info);
  try {
    await rpc.call('dumpprivkey', ['no-address'], z.string());
  } catch (error) {
    if (error instanceof WalletLocked) return true;
    if (!(error instanceof WalletCallFailed)) throw error;
  }
  return false;
}

/** A year. A locked node does not mine, send or connect, so a node that works stays unlocked. */
export const LONG_UNLOCK_SECONDS = 31_536_000;

/** Ends by itself if the run is killed. */
const RUN_UNLOCK_SECONDS = 3600;

/** By address of the node. Captures run side by side, and one must not lock the wallet under another. */
const turns = new Map<string, Promise<unknown>>();

/**
 * Does the work with a locked wallet unlocked, if the config has its passphrase, and locks it again. A wallet that is unlocked
 * already is left alone: `walletpassphrase` would replace its time.
 */
export async function whileUnlocked<T>(
  { rpc: url, walletPassphrase }: { readonly rpc: string; readonly walletPassphrase?: Secret | undefined },
  rpc: WalletRpc,
  ports: Pick<NodePorts, 'secret'>,
  work: () => Promise<T>,
): Promise<T> {
  if (walletPassphrase === undefined) return await work();
  const turn = (turns.get(url) ?? Promise.resolve()).then(async () => {
    if (!(await needsUnlock(rpc))) return await work();
    await rpc.change('walletpassphrase', [await ports.secret(walletPassphrase), RUN_UNLOCK_SECONDS]);
    try {
      return await work();
    } finally {
      // The work's own result or error matters more, and the unlock ends by itself.
      await rpc.change('walletlock', []).catch(() => undefined);
    }
  });
  turns.set(
    url,
    turn.catch(() => undefined),
  );
  return await turn;
}
