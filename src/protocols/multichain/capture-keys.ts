import * as z from 'zod';
import { readOrElse } from '#core/errors.ts';
import { toInstant } from '#core/names.ts';
import { buildCopyNotes } from '#core/sets/ledger-copies.ts';
import type { Captured } from '#core/sets/receipts.ts';
import { readAccess } from '#io/system/file-access.ts';
import type { FetchPorts, LocalFetchPorts } from '../contracts/fetched.ts';
import { readNodeFiles } from '../shared/node-files.ts';
import { readSettledBlock, readTip, selectMiners } from './chain.ts';
import { CONF_FILES } from './conf.ts';
import { ChainParameters, KEYS_CONTENT, KeysDocument, toKeysReading } from './document.ts';
import { readHandshakeAddresses } from './fence/other-nodes.ts';
import { findOwnAddressUsedByOtherActiveNode, type TwinNode } from './fence/twin.ts';
import { buildKnownPeersNote, Connection, type CopiedNode, readAllCopies, stripPort } from './health/copies.ts';
import { createWalletRpc, ignoreRefusedCall, type WalletRpc } from './rpc.ts';
import { getDataFolder, type MultiChainNode } from './schema.ts';
import { listSubscribedStreamsAndAssets } from './subscriptions.ts';
import { callRpcForAddressGroups, exportWallet, readBalances, readUnlistedKeys } from './wallet.ts';
import {
  ignoreDamagedWalletError,
  isEncrypted,
  readWalletInfoUnlessDamaged,
  withUnlockedWallet,
} from './wallet-lock.ts';

type KeysNode = TwinNode & CopiedNode & Pick<MultiChainNode, 'walletPassphrase' | 'addresses'>;

/**
 * Captures the wallet's keys over JSON-RPC while the node runs. `copiedAddresses` lists the addresses owned by an
 * earlier copy of the wallet; the capture fails unless it gets the key of each. `folder` has config files to store.
 */
export async function captureKeys(
  node: KeysNode,
  ports: FetchPorts & Pick<LocalFetchPorts, 'readPreviousFacts'>,
  copiedAddresses: readonly string[] = [],
  folder?: string,
): Promise<Captured> {
  const startedAt = toInstant(ports.now());
  const rpc = await createWalletRpc(node, ports);
  const document = await withUnlockedWallet(node, rpc, ports, () => fetchKeysDocument(node, rpc, copiedAddresses));
  const network = await fetchPeerNotes(node, rpc, document, ports);
  const previous = await readOrElse(
    async () => ports.readPreviousFacts?.(),
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- a damaged earlier backup must not cost this one, and only peers in an outage lose their credit
    () => undefined,
  );
  const found = await readAllCopies(node, rpc, ports, previous);
  const copies = { ...buildCopyNotes(found, node.acceptLoss), ...buildKnownPeersNote(found) };
  const conf = folder === undefined ? undefined : await readNodeFiles(folder, CONF_FILES);
  const dataFolder = getDataFolder(node);
  const access = dataFolder === undefined ? undefined : readAccess(dataFolder, Object.keys(conf?.files ?? {}));
  const seeds = await listSeeds(rpc, document);
  const bytes = Buffer.from(JSON.stringify({ ...document, seeds, files: conf?.files, access }));
  try {
    const artifact = await ports.store(bytes, { name: '.json', content: KEYS_CONTENT });
    return {
      startedAt,
      endedAt: toInstant(ports.now()),
      artifacts: [artifact],
      reading: toKeysReading(document),
      versions: { multichain: Info.safeParse(document.node).data?.version ?? 'unknown' },
      notes: { ...buildReceiptNotes(document), ...network, ...copies, ...conf?.notes },
    };
  } finally {
    bytes.fill(0);
  }
}

/** The response of `getinfo`. */
const Info = z.looseObject({ version: z.string() });

/** Fetches everything about the node that cannot be recovered from its peers. */
async function fetchKeysDocument(
  node: KeysNode,
  rpc: WalletRpc,
  copiedAddresses: readonly string[],
): Promise<KeysDocument> {
  const parameters = await rpc.call('getblockchainparams', [], ChainParameters);
  const info = await ignoreDamagedWalletError(rpc.call('getinfo', [], Info));
  const runtime = await rpc.call('getruntimeparams', [], KeysDocument.shape.runtime);
  const listed = await exportWallet(node.name, rpc, parameters, copiedAddresses);
  const unlisted = await readUnlistedKeys(node.name, rpc, parameters, listed, node.addresses ?? []);
  const found = { ...listed, keys: [...listed.keys, ...unlisted] };
  const wallet = await readWalletInfoUnlessDamaged(rpc);
  const addresses = Object.values(found).flatMap((each) => each.map(({ address }) => address));
  // The node rejects balance queries for addresses that it does not list.
  const hidden = new Set(found.keys.filter((key) => key.unlisted === true).map(({ address }) => address));
  const lastBlock = await readTip(rpc);
  return {
    format: 'ledgerhold/multichain-keys/1',
    parameters,
    lastBlock,
    settledBlock: await ignoreRefusedCall(readSettledBlock(rpc, lastBlock)),
    node: info ?? {},
    runtime,
    wallet: wallet ?? {},
    ...found,
    permissions: (
      await callRpcForAddressGroups(rpc, 'listpermissions', addresses, KeysDocument.shape.permissions)
    ).flat(),
    ...(await listSubscribedStreamsAndAssets(rpc)),
    balances: await readBalances(
      rpc,
      addresses.filter((address) => !hidden.has(address)),
    ),
  };
}

/** Must not return secrets, because the receipt is not encrypted. */
function buildReceiptNotes(document: KeysDocument): Record<string, string> {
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
    // Pool keys that no address uses yet. JSON-RPC cannot export them, and a restored node generates new ones.
    ...(wallet.keypoolsize === undefined
      ? { wallet: 'damaged' }
      : { unusedKeysNotCaptured: String(wallet.keypoolsize) }),
  };
}

async function fetchPeerNotes(
  node: KeysNode,
  rpc: WalletRpc,
  { keys }: KeysDocument,
  ports: FetchPorts,
): Promise<Record<string, string>> {
  const handshakes = await ignoreRefusedCall(readHandshakeAddresses(rpc));
  if (handshakes === undefined) return {};
  const owned = new Set(keys.map(({ address }) => address));
  const twin = await readOrElse(
    () => findOwnAddressUsedByOtherActiveNode(node, handshakes, owned, ports),
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- it must not cost the backup, and the check of the running node shows it
    () => undefined,
  );
  return { peers: String(handshakes.peers.length), ...(twin !== undefined && { twin }) };
}

/** The port of an inbound connection is not the one on which that peer listens, so the chain's default stands for it. */
async function listSeeds(rpc: WalletRpc, { parameters }: KeysDocument): Promise<string[]> {
  const peers = (await ignoreRefusedCall(rpc.call('getpeerinfo', [], z.array(Connection)))) ?? [];
  const seeds = peers
    .toSorted((a, b) => Number(a.inbound) - Number(b.inbound))
    .map(({ addr, inbound }) => (inbound ? `${stripPort(addr)}:${Number(parameters['default-network-port'])}` : addr));
  return [...new Set(seeds)].filter((seed) => /^\S+:\d+$/.test(seed));
}
