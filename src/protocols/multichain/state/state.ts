import * as z from 'zod';
import { Instant } from '../../../core/names.ts';
import type { Captured } from '../../../core/sets/receipts.ts';
import type { Fetched, LocalFetchPorts } from '../../fetched.ts';
import type { NodeCheck } from '../../ledger.ts';
import { Block, ChainParameters, KeysDocument } from '../document.ts';
import { type WalletRpc, walletRpc } from '../rpc.ts';
import type { MultiChainNode } from '../schema.ts';
import { listAddresses } from '../wallet.ts';
import { whileAsleep } from './asleep.ts';
import { readCopied } from './copied-wallet.ts';
import { piecesOf } from './files.ts';
import { CopiedForm, RECORD_PATH, readingOf, STATE_CONTENT, type StateRecord } from './reading.ts';
import { assertRestartable, refuseUnseen, replica } from './replica.ts';
import type { State } from './schema.ts';

/** The full state of a stopped replica, where the config has one. */
export const stateOf = (node: MultiChainNode): readonly Fetched[] =>
  node.state === undefined ? [] : [stateCapture(node, node.state)];

function stateCapture(node: MultiChainNode, state: State): Fetched {
  const source = { kind: 'multichain', at: node.rpc };
  return {
    ...{ component: 'state', source, onAws: { elsewhere: source } },
    call: `stop ${node.name} (${state.stop}), copy ${state.folder}, start it again (${state.start})`,
    halts: replica(node, state),
    capture: (ports) => capture(node, state, ports),
  };
}

/** Of `getinfo`. */
const Info = z.looseObject({ version: z.string() });

async function capture(node: MultiChainNode, state: State, ports: LocalFetchPorts): Promise<Captured> {
  const startedAt = instant(ports.now());
  const rpc = await walletRpc(node, ports);
  await assertRestartable(node, rpc, ports);
  const { version } = await rpc.call('getinfo', [], Info);
  const asked = await recordOf(node, rpc);
  const parameters = await rpc.call('getblockchainparams', [], ChainParameters);
  await refuseUnseen(node, state);
  const copy = async () => {
    const since = performance.now();
    const own = await readCopied(node, state.folder, parameters);
    const record: StateRecord =
      own === undefined ? asked : { ...asked, keys: own.length, form: CopiedForm.parse(parameters) };
    const pieces = await piecesOf(state.folder, { path: RECORD_PATH, bytes: Buffer.from(JSON.stringify(record)) });
    const artifact = await ports.storePieces(pieces, { name: '.tar', content: STATE_CONTENT });
    return { artifact, own, record, copying: performance.now() - since };
  };
  const { value, milliseconds } = await ports.halted(() => whileAsleep(node, state, copy));
  const after = await rpc.call('getlastblockinfo', [], Block);
  return {
    ...{ startedAt, endedAt: instant(ports.now()), artifacts: [value.artifact] },
    reading: readingOf(value.record, value.own),
    versions: { multichain: version },
    notes: {
      block: `${asked.height} ${asked.hash}`,
      blockAfter: `${after.height} ${after.hash}`,
      secondsStopped: (milliseconds / 1000).toFixed(1),
      secondsCopied: (value.copying / 1000).toFixed(1),
      ...(value.own === undefined && { wallet: 'in another form: only the numbers of its keys are compared' }),
    },
  };
}

async function recordOf({ blockchain }: MultiChainNode, rpc: WalletRpc): Promise<StateRecord> {
  const { handshakelocal } = await rpc.call('getruntimeparams', [], KeysDocument.shape.runtime);
  const { height, hash } = await rpc.call('getlastblockinfo', [], Block);
  const keys = [...(await listAddresses(rpc)).values()].filter(({ ismine, isscript }) => ismine && !isscript).length;
  const format = 'ledgerhold/multichain-state/1';
  return { format, chain: blockchain, height, hash, identity: handshakelocal || null, keys };
}

const instant = (at: Date): Instant => Instant.parse(at.toISOString());

/** A run would refuse to stop the node, and store no set. */
const replicaCheck: NodeCheck<MultiChainNode> = {
  id: 'multichain-replica',
  title: 'MultiChain replica',
  run: async (node, ports) => {
    if (node.state === undefined) return [];
    await refuseUnseen(node, node.state);
    await assertRestartable(node, await walletRpc(node, ports), ports);
    return [{ level: 'ok', text: `${node.name}: runs in ${node.state.folder}, and its end will be seen` }];
  },
};

export const stateChecks: readonly NodeCheck<MultiChainNode>[] = [replicaCheck];
