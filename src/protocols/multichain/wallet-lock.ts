import * as z from 'zod';
import type { NodePorts } from '../contracts/fetched.ts';
import type { Secret } from '../schema/values.ts';
import { WalletCallFailed, WalletLocked } from './errors.ts';
import type { WalletRpc } from './rpc.ts';

/** The response of `getwalletinfo`. Only an encrypted wallet has `unlocked_until`: Unix seconds, or 0 while locked. */
export const WalletInfo = z.looseObject({
  keypoolsize: z.int().min(0).optional(),
  unlocked_until: z.number().optional(),
});
export type WalletInfo = z.infer<typeof WalletInfo>;

/**
 * Resolves to undefined if the node cannot read its pool of unused keys, as when the end of `wallet.dat` is damaged.
 * `getinfo` and `getwalletinfo` fail then, and `dumpprivkey` still gives out every key.
 */
export async function ignoreDamagedWalletError<T>(call: Promise<T>): Promise<T | undefined> {
  try {
    return await call;
  } catch (error) {
    if (error instanceof WalletCallFailed && /: -1 .*KeyPool/.test(error.message)) return undefined;
    throw error;
  }
}

/** Undefined for a damaged wallet. */
export const readWalletInfoUnlessDamaged = (rpc: WalletRpc): Promise<WalletInfo | undefined> =>
  ignoreDamagedWalletError(rpc.call('getwalletinfo', [], WalletInfo));

export const isEncrypted = (info: WalletInfo | undefined): boolean => info?.unlocked_until !== undefined;

/** Does not compare with the local clock: the node locks an expired wallet itself before it responds. */
export const isWalletLocked = (info: WalletInfo | undefined): boolean => info?.unlocked_until === 0;

/** A damaged wallet returns no info, so it is probed with `dumpprivkey`, which checks the lock before the address. */
async function needsUnlock(rpc: WalletRpc): Promise<boolean> {
  const info = await readWalletInfoUnlessDamaged(rpc);
  if (info !== undefined) return isWalletLocked(info);
  try {
    await rpc.call('dumpprivkey', ['no-address'], z.string());
  } catch (error) {
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the call is meant to fail, and its error is the answer
    if (error instanceof WalletLocked) return true;
    if (!(error instanceof WalletCallFailed)) throw error;
  }
  return false;
}

/** One year. A locked node does not mine, send or connect, so an active node must stay unlocked. */
export const LONG_UNLOCK_SECONDS = 31_536_000;

/** Limited, so that the wallet locks itself again if the run is killed. */
const RUN_UNLOCK_SECONDS = 3600;

/** One queue per RPC URL. Captures run concurrently, and one must not lock the wallet while another uses it. */
const unlockQueues = new Map<string, Promise<unknown>>();

/**
 * Unlocks a locked wallet if the config has its passphrase, runs `work`, and locks it again. An unlocked wallet is left
 * alone, because `walletpassphrase` would overwrite its expiry time.
 */
export async function withUnlockedWallet<T>(
  { rpc: url, walletPassphrase }: { readonly rpc: string; readonly walletPassphrase?: Secret | undefined },
  rpc: WalletRpc,
  ports: Pick<NodePorts, 'secret'>,
  work: () => Promise<T>,
): Promise<T> {
  if (walletPassphrase === undefined) return await work();
  const queued = (unlockQueues.get(url) ?? Promise.resolve()).then(async () => {
    if (!(await needsUnlock(rpc))) return await work();
    await rpc.callOnce('walletpassphrase', [await ports.secret(walletPassphrase), RUN_UNLOCK_SECONDS]);
    try {
      return await work();
    } finally {
      // Ignore a failure to lock: it must not hide the result of `work`, and the unlock expires anyway.
      await rpc.callOnce('walletlock', []).catch(() => undefined);
    }
  });
  unlockQueues.set(
    url,
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the caller gets the failure, and this only orders the queue
    queued.catch(() => undefined),
  );
  return await queued;
}
