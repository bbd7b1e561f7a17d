import { LedgerholdError } from '#core/errors.ts';
import type { NodePorts } from '../../contracts/fetched.ts';
import type { Reduced } from '../../contracts/ledger.ts';
import { WalletDamaged, WalletNotWritten } from '../errors.ts';
import { createWalletRpc } from '../rpc.ts';
import type { MultiChainNode } from '../schema.ts';
import { RestartLocksWallet } from '../state/errors.ts';
import { assertWalletUsableAfterRestart } from '../state/replica.ts';
import { assertNodeCanWriteToFolder } from '../wallet-files.ts';

/**
 * Drops `state` or `walletFolder` from the node's config if they cannot be captured now, so that the keys still are.
 */
export async function omitUncapturable(node: MultiChainNode, ports: NodePorts): Promise<Reduced<MultiChainNode>> {
  const { state, walletFolder, ...rest } = node;
  if (state === undefined && walletFolder === undefined) return { node, omitted: [] };
  const omitted: string[] = [];
  const isCapturable = async (componentLabel: string, check: () => Promise<void>): Promise<boolean> => {
    try {
      await check();
      return true;
    } catch (error) {
      if (!(error instanceof LedgerholdError)) throw error;
      // Leave other errors to the run, which hits them too and reports them.
      if (![WalletDamaged, WalletNotWritten, RestartLocksWallet].some((kind) => error instanceof kind)) return true;
      omitted.push(`the backup has no ${componentLabel}: ${error.message}. ${error.remedy}`);
      return false;
    }
  };
  const keepsState =
    state !== undefined &&
    (await isCapturable('state', async () =>
      assertWalletUsableAfterRestart(node, await createWalletRpc(node, ports), ports),
    ));
  const keepsFiles =
    walletFolder !== undefined &&
    (await isCapturable('copies of the wallet', () => assertNodeCanWriteToFolder(node, walletFolder, ports)));
  return { node: { ...rest, ...(keepsState && { state }), ...(keepsFiles && { walletFolder }) }, omitted };
}
