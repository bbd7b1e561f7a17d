import * as z from 'zod';
import { Instant } from '../../core/names.ts';
import type { Captured } from '../../core/sets/receipts.ts';
import type { FetchPorts } from '../fetched.ts';
import { Block, ChainParameters, KEYS_CONTENT, KeysDocument, readingOf } from './document.ts';
import { type RpcNode, type WalletRpc, walletRpc } from './rpc.ts';
import { aboutAddresses, balancesOf, listAll, readWallet } from './wallet.ts';

/**
 * Captures the wallet's keys over JSON-RPC while the node runs. `copied`: own addresses of a wallet that was copied before; each
 * must have its key.
 */
export async function captureKeys(node: RpcNode, ports: FetchPorts, copied: readonly string[] = []): Promise<Captured> {
  const startedAt = instant(ports.now());
  const document = await readNode(node.name, await walletRpc(node, ports), copied);
  const bytes = Buffer.from(JSON.stringify(document));
  try {
    const artifact = await ports.store(bytes, { name: '.json', content: KEYS_CONTENT });
    return {
      ...{ startedAt, endedAt: instant(ports.now()), artifacts: [artifact] },
      reading: readingOf(document),
      versions: { multichain: String(document.node['version']) },
      notes: notesOf(document),
    };
  } finally {
    bytes.fill(0);
  }
}

/** Of `getinfo`. */
const Info = z.looseObject({ version: z.string() });

/** Everything about the node that its peers cannot give back. */
async function readNode(name: string, rpc: WalletRpc, copied: readonly string[]): Promise<KeysDocument> {
  const parameters = await rpc.call('getblockchainparams', [], ChainParameters);
  const node = await rpc.call('getinfo', [], Info);
  const runtime = await rpc.call('getruntimeparams', [], KeysDocument.shape.runtime);
  const found = await readWallet(name, rpc, parameters, copied);
  const wallet = await rpc.call('getwalletinfo', [], KeysDocument.shape.wallet);
  const addresses = Object.values(found).flatMap((each) => each.map(({ address }) => address));
  const lastBlock = await rpc.call('getlastblockinfo', [], Block);
  const { permissions, streams, assets } = KeysDocument.shape;
  return {
    format: 'ledgerhold/multichain-keys/1',
    ...{ parameters, lastBlock, node, runtime, wallet, ...found },
    permissions: (await aboutAddresses(rpc, 'listpermissions', addresses, permissions)).flat(),
    streams: (await listAll(rpc, 'liststreams', streams.element)).filter(isSubscribed),
    assets: (await listAll(rpc, 'listassets', assets.element)).filter(isSubscribed),
    balances: await balancesOf(rpc, addresses),
  };
}

const isSubscribed = (each: Readonly<Record<string, unknown>>): boolean => each['subscribed'] === true;

/** For the receipt, which anybody may read: numbers alone. */
const notesOf = ({ parameters, keys, watchOnly, scripts, wallet }: KeysDocument): Record<string, string> => ({
  chain: parameters['chain-name'],
  keys: String(keys.length),
  ...(keys.some(({ unlisted }) => unlisted) && { unlisted: String(keys.filter(({ unlisted }) => unlisted).length) }),
  watchOnly: String(watchOnly.length),
  scripts: String(scripts.length),
  addresses: String(keys.length + watchOnly.length + scripts.length),
  // Keys that no address uses yet. JSON-RPC does not give them out, and a restored node makes new ones.
  unusedKeysNotCaptured: String(wallet.keypoolsize),
});

const instant = (at: Date): Instant => Instant.parse(at.toISOString());
