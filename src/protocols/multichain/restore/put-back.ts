import type { NodePorts } from '../../fetched.ts';
import { readTip } from '../chain.ts';
import { type Balance, type KeysDocument, readKeys } from '../document.ts';
import { stateOf } from '../fence/other-nodes.ts';
import { importWallet, RESCAN_MS } from '../import.ts';
import { type WalletRpc, walletRpc } from '../rpc.ts';
import type { MultiChainNode } from '../schema.ts';
import { addSubscriptions, findOffChainStreams, joinNames, type Subscription } from '../subscriptions.ts';
import { balancesOf } from '../wallet.ts';
import { whileUnlocked } from '../wallet-lock.ts';
import { preflightRestore } from './preflight.ts';

/**
 * Imports captured keys into the node, which runs. What it has already is left as it is, so that this can be done again
 * after an interruption. Resolves when the node owns every address and has read the chain for it, and says what it did.
 * Rejects with `KeysDamaged`, `ImportIncomplete`, or an error of `preflightRestore` or `walletRpc`.
 */
export async function putBack(
  node: MultiChainNode,
  bytes: Uint8Array,
  ports: NodePorts,
): Promise<Readonly<Record<string, string>>> {
  const set = readKeys(bytes);
  const { canMine, doubts } = await preflightRestore(node, set, ports);
  const rpc = await walletRpc(node, ports, RESCAN_MS);
  // The key of the only miner makes blocks at once, also without a peer.
  if (canMine && doubts.length > 0) await rpc.change('pause', ['mining']);
  const { keys, others, size } = await whileUnlocked(node, rpc, ports, () => importWallet(node.name, rpc, set));
  const { known: added, unknown } = await addSubscriptions(rpc, set);
  const known = set.keys.length + set.watchOnly.length + set.scripts.length;
  const unavailable = (await findOffChainStreams(rpc)).filter((stream) => stream.unavailable > 0);
  return {
    keys: `${keys} imported, ${set.keys.length - keys} already there`,
    watchOnly: `${others} imported, ${set.watchOnly.length + set.scripts.length - others} already there`,
    ...(size > known && { others: `${size - known} other addresses of this node stay as they are` }),
    subscriptions: `${added.length} added`,
    ...(unknown.length > 0 && { missing: describeUnknown(unknown) }),
    ...(unavailable.length > 0 && {
      offChain: `items of ${joinNames(unavailable)} are not available yet: they come back only from a peer that has subscribed`,
    }),
    chain: describeHeight((await readTip(rpc)).height, set.lastBlock.height),
    balances: await compareBalances(rpc, set),
    ...(await describePause(node, rpc, doubts)),
  };
}

const describeHeight = (now: number, then: number): string =>
  now < then
    ? `at block ${now}, ${then - now} before the capture: the transactions of those blocks are missing`
    : `at block ${now}, ${now - then} after the capture`;

const describeUnknown = (unknown: readonly Subscription[]): string =>
  `subscriptions to what the node does not know yet (${unknown.length}): ${joinNames(unknown)}. Run this again when it has caught up, and before its first backup`;

async function describePause(
  { blockchain }: MultiChainNode,
  rpc: WalletRpc,
  doubts: readonly string[],
): Promise<Record<string, string>> {
  const { isPaused, isFrozen } = await stateOf(rpc);
  const cli = `multichain-cli ${blockchain}`;
  const resume = `\`${cli} resume mining\`, and remove \`paused\` from its options`;
  const mining =
    doubts.length === 0
      ? `PAUSED. The node has caught up with its peers: run ${resume}`
      : `PAUSED. A longer chain may exist: ${doubts.join('; ')}. Do not restart the node without -paused=4. When its \`getblockcount\` is as high as that of every surviving node, run ${resume}`;
  return {
    ...(isFrozen && { incoming: `PAUSED. First run \`${cli} resume incoming\`` }),
    ...(isPaused && { mining }),
  };
}

/** Reported and not judged: the chain may have gone on since the capture. */
async function compareBalances(rpc: WalletRpc, { balances, lastBlock, ...set }: KeysDocument): Promise<string> {
  const addresses = [...set.keys, ...set.watchOnly, ...set.scripts].map(({ address }) => address);
  const now = await balancesOf(rpc, addresses);
  const differing = addresses.filter((address) => amounts(now[address]) !== amounts(balances[address]));
  const when = `at the capture (block ${lastBlock.height})`;
  return differing.length === 0
    ? `of all ${addresses.length} addresses as ${when}`
    : `of ${differing.length} addresses other than ${when}, such as ${differing[0]}`;
}

const amounts = (balance: Balance = []): string =>
  balance
    .map(({ assetref = '', qty }) => `${assetref} ${qty}`)
    .sort()
    .join();
