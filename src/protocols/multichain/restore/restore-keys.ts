import { formatCount } from '#core/text/format-count.ts';
import type { NodePorts } from '../../contracts/fetched.ts';
import { readTip } from '../chain.ts';
import { type Balance, type KeysDocument, parseKeysDocument } from '../document.ts';
import { readNodeState } from '../fence/other-nodes.ts';
import { importMissingEntries, RESCAN_TIMEOUT_MS } from '../import.ts';
import { createWalletRpc, type WalletRpc } from '../rpc.ts';
import type { MultiChainNode } from '../schema.ts';
import {
  findOffChainStreams,
  joinFirstTenNames,
  type Subscription,
  subscribeToKnownMissingEntities,
} from '../subscriptions.ts';
import { readBalances } from '../wallet.ts';
import { withUnlockedWallet } from '../wallet-lock.ts';
import { preflightRestore } from './preflight.ts';

/**
 * Imports captured keys into a running node. Existing keys are left unchanged, so it is safe to rerun after an
 * interruption. Resolves to a summary once the node has every address and has rescanned the chain.
 * Rejects with `KeysDamaged`, `ImportIncomplete`, or an error of `preflightRestore` or `createWalletRpc`.
 */
export async function restoreKeys(
  node: MultiChainNode,
  bytes: Uint8Array,
  ports: NodePorts,
): Promise<Readonly<Record<string, string>>> {
  const set = parseKeysDocument(bytes);
  const { canMine, chainWarnings } = await preflightRestore(node, set, ports);
  const rpc = await createWalletRpc(node, ports, RESCAN_TIMEOUT_MS);
  // Pause first: a node that gets the only miner's key starts mining immediately, even without peers.
  if (canMine && chainWarnings.length > 0) await rpc.callOnce('pause', ['mining']);
  const { keys, others, size } = await withUnlockedWallet(node, rpc, ports, () =>
    importMissingEntries(node.name, rpc, set),
  );
  const { known: added, unknown } = await subscribeToKnownMissingEntities(rpc, set);
  const known = set.keys.length + set.watchOnly.length + set.scripts.length;
  const unavailable = (await findOffChainStreams(rpc)).filter((stream) => stream.unavailable > 0);
  return {
    keys: `${keys} imported, ${set.keys.length - keys} already there`,
    watchOnly: `${others} imported, ${set.watchOnly.length + set.scripts.length - others} already there`,
    ...(size > known && {
      others: formatCount(
        size - known,
        'address that is not in the backup was left unchanged',
        'addresses that are not in the backup were left unchanged',
      ),
    }),
    subscriptions: `${added.length} added`,
    ...(unknown.length > 0 && { missing: describeUnknownSubscriptions(unknown) }),
    ...(unavailable.length > 0 && {
      offChain: `items of ${joinFirstTenNames(unavailable)} are not available yet: they come back only from a peer that has subscribed`,
    }),
    chain: describeHeightRelativeToCapture((await readTip(rpc)).height, set.lastBlock.height),
    balances: await describeBalanceChangesSinceCapture(rpc, set),
    ...(await fetchResumeAdvice(node, rpc, chainWarnings)),
  };
}

const describeHeightRelativeToCapture = (currentHeight: number, capturedHeight: number): string =>
  currentHeight < capturedHeight
    ? `at block ${currentHeight}, ${formatCount(capturedHeight - currentHeight, 'block')} behind the backup: the transactions of those blocks are missing`
    : `at block ${currentHeight}; the backup was made at block ${capturedHeight}`;

const describeUnknownSubscriptions = (unknown: readonly Subscription[]): string =>
  `subscriptions to streams or assets that the node has not seen yet (${unknown.length}): ${joinFirstTenNames(unknown)}. Run this again when it has caught up, and before its first backup`;

async function fetchResumeAdvice(
  { blockchain }: MultiChainNode,
  rpc: WalletRpc,
  chainWarnings: readonly string[],
): Promise<Record<string, string>> {
  const { isPaused, isFrozen } = await readNodeState(rpc);
  const cli = `multichain-cli ${blockchain}`;
  const resume = `\`${cli} resume mining\`, and remove \`paused\` from its options`;
  const mining =
    chainWarnings.length === 0
      ? `PAUSED. The node has caught up with its peers: run ${resume}`
      : `PAUSED. A longer chain may exist: ${chainWarnings.join('; ')}. Do not restart the node without -paused=4. When its \`getblockcount\` is as high as that of every surviving node, run ${resume}`;
  return {
    ...(isFrozen && { incoming: `PAUSED. First run \`${cli} resume incoming\`` }),
    ...(isPaused && { mining }),
  };
}

/** A difference in balances is reported but is not an error, because the chain may have advanced since the capture. */
async function describeBalanceChangesSinceCapture(
  rpc: WalletRpc,
  { balances, lastBlock, ...set }: KeysDocument,
): Promise<string> {
  const addresses = [...set.keys, ...set.watchOnly, ...set.scripts].map(({ address }) => address);
  const now = await readBalances(rpc, addresses);
  const differing = addresses.filter(
    (address) => toComparableBalanceText(now[address]) !== toComparableBalanceText(balances[address]),
  );
  const when = `since the backup (block ${lastBlock.height})`;
  return differing.length === 0
    ? `unchanged for all ${addresses.length} addresses ${when}`
    : `changed for ${formatCount(differing.length, 'address', 'addresses')} ${when}, such as ${differing[0]}`;
}

const toComparableBalanceText = (balance: Balance = []): string =>
  balance
    .map(({ assetref = '', qty }) => `${assetref} ${qty}`)
    .sort()
    .join();
