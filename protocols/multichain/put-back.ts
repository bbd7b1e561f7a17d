import * as z from 'zod';
import type { NodePorts } from '../fetched.ts';
import { type Balance, ChainParameters, type KeysDocument, readKeys } from './document.ts';
import { KeysOfOtherNode, OtherChain } from './errors.ts';
import { importWallet } from './import.ts';
import { type WalletRpc, walletRpc } from './rpc.ts';
import type { MultiChainNode } from './schema.ts';
import { balancesOf, listAll } from './wallet.ts';

/** A rescan reads the whole chain, and the node answers after it. */
export const RESCAN_MS = 24 * 3_600_000;

/**
 * Imports captured keys into the node, which runs. What it has already is left as it is, so that this can be done again
 * after an interruption. Resolves when the node owns every address and has read the chain for it, and says what it did.
 * Rejects with `KeysDamaged`, `KeysOfOtherNode`, `OtherChain`, `ImportIncomplete`, or an error of `walletRpc`.
 */
export async function putBack(
  node: MultiChainNode,
  bytes: Uint8Array,
  ports: NodePorts,
): Promise<Readonly<Record<string, string>>> {
  const set = readKeys(bytes);
  const held = new Set(set.keys.map(({ address }) => address));
  const lacking = (node.addresses ?? []).filter((address) => !held.has(address));
  if (lacking.length > 0) throw new KeysOfOtherNode(node.name, lacking);
  const rpc = await walletRpc(node, ports, RESCAN_MS);
  const parameters = await rpc.call('getblockchainparams', [], ChainParameters);
  if (parameters['genesis-hash'] !== set.parameters['genesis-hash']) {
    throw new OtherChain(node.name, set.parameters['chain-name']);
  }
  const { keys, others, size } = await importWallet(node.name, rpc, set);
  const { added, unknown } = await subscribe(rpc, set);
  const known = set.keys.length + set.watchOnly.length + set.scripts.length;
  return {
    keys: `${keys} imported, ${set.keys.length - keys} already there`,
    watchOnly: `${others} imported, ${set.watchOnly.length + set.scripts.length - others} already there`,
    ...(size > known && { others: `${size - known} other addresses of this node stay as they are` }),
    subscriptions: `${added} added`,
    ...(unknown.length > 0 && { missing: unknownText(unknown) }),
    chain: heightText(await heightOf(rpc), set.lastBlock.height),
    balances: await comparedBalances(rpc, set),
  };
}

const heightText = (now: number, then: number): string =>
  now < then
    ? `at block ${now}, ${then - now} before the capture: balances are right only when the node has caught up`
    : `at block ${now}, ${now - then} after the capture`;

interface Subscribed {
  readonly added: number;
  /** A node that has not caught up does not know the newer streams and assets. */
  readonly unknown: readonly string[];
}

/** To the streams and assets that the old node followed. */
async function subscribe(rpc: WalletRpc, { streams, assets }: KeysDocument): Promise<Subscribed> {
  const there = [
    ...(await listAll(rpc, 'liststreams', z.looseObject({ createtxid: z.string(), subscribed: z.boolean() }))),
    ...(await listAll(rpc, 'listassets', z.looseObject({ issuetxid: z.string().nullish(), subscribed: z.boolean() }))),
  ];
  const isSubscribed = new Map(
    there.map(({ subscribed, createtxid, issuetxid }) => [createtxid ?? issuetxid, subscribed]),
  );
  const wanted = [
    ...streams.map(({ createtxid: id, name }) => ({ id, name })),
    ...assets.flatMap(({ issuetxid: id, name }) => (typeof id === 'string' ? [{ id, name }] : [])),
  ];
  const missing = wanted.filter(({ id }) => isSubscribed.get(id) === false).map(({ id }) => id);
  if (missing.length > 0) await rpc.change('subscribe', [missing]);
  const unknown = wanted.filter(({ id }) => !isSubscribed.has(id)).map(({ id, name }) => name ?? id);
  return { added: missing.length, unknown };
}

/** With `autosubscribe` there can be thousands. */
const NAMED = 10;

function unknownText(unknown: readonly string[]): string {
  const names = [...unknown.slice(0, NAMED), ...(unknown.length > NAMED ? ['…'] : [])].join(', ');
  return `subscriptions to what the node does not know yet (${unknown.length}): ${names}. Run this again when it has caught up, and before its first backup`;
}

/** Told and not judged: the chain may have gone on since the capture, or not have arrived here yet. */
async function comparedBalances(rpc: WalletRpc, { balances, lastBlock, ...set }: KeysDocument): Promise<string> {
  const addresses = [...set.keys, ...set.watchOnly, ...set.scripts].map(({ address }) => address);
  const now = await balancesOf(rpc, addresses);
  const differing = addresses.filter((address) => amounts(now[address]) !== amounts(balances[address]));
  const when = `at the capture (block ${lastBlock.height})`;
  return differing.length === 0
    ? `of all ${addresses.length} addresses as ${when}`
    : `of ${differing.length} addresses other than ${when}, such as ${differing[0]}`;
}

const heightOf = (rpc: WalletRpc): Promise<number> => rpc.call('getblockcount', [], z.int());

const amounts = (balance: Balance = []): string =>
  balance
    .map(({ assetref = '', qty }) => `${assetref} ${qty}`)
    .sort()
    .join();
