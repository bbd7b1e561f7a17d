import * as z from 'zod';
import { toInstant } from '#core/names.ts';
import type { Captured } from '#core/sets/receipts.ts';
import type { Fetched, LocalFetchPorts } from '../../contracts/fetched.ts';
import type { NodeCheck } from '../../contracts/ledger.ts';
import { readTip } from '../chain.ts';
import { ChainParameters, KeysDocument } from '../document.ts';
import { createWalletRpc, type WalletRpc } from '../rpc.ts';
import type { MultiChainNode } from '../schema.ts';
import { isOwnKey, listWalletAddresses } from '../wallet.ts';
import { loadWalletAddresses } from './copied-wallet.ts';
import { splitDataFolderIntoTarChunks } from './files.ts';
import { CopiedAddressFormat, RECORD_PATH, STATE_CONTENT, type StateRecord, toStateReading } from './reading.ts';
import {
  assertReplicaRunsLocally,
  assertWalletUsableAfterRestart,
  createReplicaControls,
  withRestartGuard,
} from './replica.ts';
import type { ReplicaConfig } from './schema.ts';

/** Returns the component that captures a stopped replica's data folder, or none if the config has no `state`. */
export const listDataFolderComponentIfConfigured = (node: MultiChainNode): readonly Fetched[] =>
  node.state === undefined ? [] : [createDataFolderComponent(node, node.state)];

function createDataFolderComponent(node: MultiChainNode, state: ReplicaConfig): Fetched {
  const source = { kind: 'multichain', at: node.rpc };
  return {
    component: 'state',
    source,
    onAws: { elsewhere: source },
    call: `stop ${node.name} (${state.stop}), copy ${state.folder}, start it again (${state.start})`,
    halts: createReplicaControls(node, state),
    capture: (ports) => captureDataFolder(node, state, ports),
  };
}

/** The response of `getinfo`. */
const Info = z.looseObject({ version: z.string() });

async function captureDataFolder(
  node: MultiChainNode,
  state: ReplicaConfig,
  ports: LocalFetchPorts,
): Promise<Captured> {
  const startedAt = toInstant(ports.now());
  const rpc = await createWalletRpc(node, ports);
  await assertWalletUsableAfterRestart(node, rpc, ports);
  const { version } = await rpc.call('getinfo', [], Info);
  const reported = await fetchStateRecord(node, rpc);
  const parameters = await rpc.call('getblockchainparams', [], ChainParameters);
  await assertReplicaRunsLocally(node, state);
  const archiveDataFolder = async () => {
    const since = performance.now();
    const ownedAddresses = await loadWalletAddresses(node, state.folder, parameters);
    const record: StateRecord =
      ownedAddresses === undefined
        ? reported
        : { ...reported, keys: ownedAddresses.length, form: CopiedAddressFormat.parse(parameters) };
    const chunks = await splitDataFolderIntoTarChunks(state.folder, {
      path: RECORD_PATH,
      bytes: Buffer.from(JSON.stringify(record)),
    });
    const artifact = await ports.storeChunks(chunks, { name: '.tar', content: STATE_CONTENT });
    return { artifact, own: ownedAddresses, record, copying: performance.now() - since };
  };
  const { value, milliseconds } = await ports.withServiceStopped(() =>
    withRestartGuard(node, state, archiveDataFolder),
  );
  const after = await readTip(rpc);
  return {
    startedAt,
    endedAt: toInstant(ports.now()),
    artifacts: [value.artifact],
    reading: toStateReading(value.record, value.own),
    versions: { multichain: version },
    notes: {
      block: `${reported.height} ${reported.hash}`,
      blockAfter: `${after.height} ${after.hash}`,
      secondsStopped: (milliseconds / 1000).toFixed(1),
      secondsCopied: (value.copying / 1000).toFixed(1),
      ...(value.own === undefined && { wallet: 'in another form: only the numbers of its keys are compared' }),
    },
  };
}

async function fetchStateRecord({ blockchain }: MultiChainNode, rpc: WalletRpc): Promise<StateRecord> {
  const { handshakelocal } = await rpc.call('getruntimeparams', [], KeysDocument.shape.runtime);
  const { height, hash } = await readTip(rpc);
  const keys = [...(await listWalletAddresses(rpc)).values()].filter(isOwnKey).length;
  const format = 'ledgerhold/multichain-state/1';
  return { format, chain: blockchain, height, hash, identity: handshakelocal || null, keys };
}

/** Checks that the replica can be stopped and restarted safely. Otherwise a run would refuse, and store no set. */
export const replicaCheck: NodeCheck<MultiChainNode> = {
  id: 'multichain-replica',
  title: 'MultiChain replica',
  isProbe: true,
  run: async (node, ports) => {
    if (node.state === undefined) return [];
    await assertReplicaRunsLocally(node, node.state);
    await assertWalletUsableAfterRestart(node, await createWalletRpc(node, ports), ports);
    return [{ level: 'ok', text: `${node.name}: runs in ${node.state.folder}, so its stop can be confirmed` }];
  },
};
