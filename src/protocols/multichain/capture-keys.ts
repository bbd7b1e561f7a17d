import * as z from 'zod';
import { Instant } from '../../core/names.ts';
import type { Captured } from '../../core/sets/receipts.ts';
import type { FetchPorts } from '../fetched.ts';
import { readTip, selectMiners } from './chain.ts';
import { ChainParameters, KEYS_CONTENT, KeysDocument, readingOf } from './document.ts';
import { greetingOf } from './fence/other-nodes.ts';
import { findTwin, type TwinNode } from './fence/twin.ts';
import { unlessRefused, type WalletRpc, walletRpc } from './rpc.ts';
import type { MultiChainNode } from './schema.ts';
import { readSubscribed } from './subscriptions.ts';
import { aboutAddresses, balancesOf, readUnlisted, readWallet } from './wallet.ts';
import { isEncrypted, readWalletInfo, unlessDamaged, whileUnlocked } from './wallet-lock.ts';

type KeysNode = TwinNode & Pick<MultiChainNode, 'walletPassphrase' | 'addresses'>;

/**
 * Captures the wallet's keys over JSON-RPC while the node runs. `copied`: own addresses of a wallet that was copied before; each
 * must have its key.
 */
export async function captureKeys(
  node: KeysNode,
  ports: FetchPorts,
  copied: readonly string[] = [],
): Promise<Captured> {
  const startedAt = instant(ports.now());
  const rpc = await walletRpc(node, ports);
  const document = await whileUnlocked(node, rpc, ports, () => readNode(node, rpc, copied));
  const network = await readNetworkNotes(node, rpc, document, ports);
  const bytes = Buffer.from(JSON.stringify(document));
  try {
    const artifact = await ports.store(bytes, { name: '.json', content: KEYS_CONTENT });
    return {
      ...{ startedAt, endedAt: instant(ports.now()), artifacts: [artifact] },
      reading: readingOf(document),
      versions: { multichain: Info.safeParse(document.node).data?.version ?? 'unknown' },
      notes: { ...notesOf(document), ...network },
    };
  } finally {
    bytes.fill(0);
  }
}

/** Of `getinfo`. */
const Info = z.looseObject({ version: z.string() });

/** Everything about the node that its peers cannot give back. */
async function readNode(node: KeysNode, rpc: WalletRpc, copied: readonly string[]): Promise<KeysDocument> {
  const parameters = await rpc.call('getblockchainparams', [], ChainParameters);
  const info = await unlessDamaged(rpc.call('getinfo', [], Info));
  const runtime = await rpc.call('getruntimeparams', [], KeysDocument.shape.runtime);
  const listed = await readWallet(node.name, rpc, parameters, copied);
  const unlisted = await readUnlisted(node.name, rpc, parameters, listed, node.addresses ?? []);
  const found = { ...listed, keys: [...listed.keys, ...unlisted] };
  const wallet = await readWalletInfo(rpc);
  const addresses = Object.values(found).flatMap((each) => each.map(({ address }) => address));
  // The node refuses to say the balance of an address that it does not list.
  const hidden = new Set(found.keys.filter((key) => key.unlisted === true).map(({ address }) => address));
  return {
    format: 'ledgerhold/multichain-keys/1',
    parameters,
    lastBlock: await readTip(rpc),
    node: info ?? {},
    runtime,
    wallet: wallet ?? {},
    ...found,
    permissions: (await aboutAddresses(rpc, 'listpermissions', addresses, KeysDocument.shape.permissions)).flat(),
    ...(await readSubscribed(rpc)),
    balances: await balancesOf(
      rpc,
      addresses.filter((address) => !hidden.has(address)),
    ),
  };
}

/** For the receipt, which anybody may read: no secret. */
function notesOf(document: KeysDocument): Record<string, string> {
  const { parameters, lastBlock, keys, watchOnly, scripts, wallet, permissions } = document;
  const unlisted = keys.filter((key) => key.unlisted === true).length;
  const miners = selectMiners(permissions).filter((miner) => keys.some(({ address }) => address === miner)).length;
  return {
    chain: parameters['chain-name'],
    block: `${lastBlock.height} ${lastBlock.hash}`,
    keys: String(keys.length),
    ...(unlisted > 0 && { unlisted: String(unlisted) }),
    ...(miners > 0 && { miners: String(miners) }),
    watchOnly: String(watchOnly.length),
    scripts: String(scripts.length),
    addresses: String(keys.length + watchOnly.length + scripts.length),
    ...(isEncrypted(wallet) && { wallet: 'encrypted' }),
    // Keys that no address uses yet. JSON-RPC does not give them out, and a restored node makes new ones.
    ...(wallet.keypoolsize === undefined
      ? { wallet: 'damaged' }
      : { unusedKeysNotCaptured: String(wallet.keypoolsize) }),
  };
}

async function readNetworkNotes(
  node: KeysNode,
  rpc: WalletRpc,
  { keys }: KeysDocument,
  ports: FetchPorts,
): Promise<Record<string, string>> {
  const greeting = await unlessRefused(greetingOf(rpc));
  if (greeting === undefined) return {};
  const twin = await findTwin(node, greeting, new Set(keys.map(({ address }) => address)), ports);
  return { peers: String(greeting.peers.length), ...(twin !== undefined && { twin }) };
}

const instant = (at: Date): Instant => Instant.parse(at.toISOString());
