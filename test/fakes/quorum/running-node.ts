import { type Account, decodeTransaction } from './accounts.ts';
import { type Chain, type Database, insertBlocks, readHead } from './chain.ts';
import type { RaftService } from './raft-state.ts';
import { type Rules, resolveValidators } from './rules.ts';
import { readAccount } from './state.ts';

/** A mock GoQuorum process that runs as a node. */
export interface RunningNode {
  readonly datadir: string;
  readonly url: string;
  readonly account: Account;
  readonly database: Database;
  readonly rules: Rules;
  /** The namespaces of `--http.api`. */
  readonly apis: readonly string[];
  /** The ids in `static-nodes.json`. */
  readonly staticNodes: readonly string[];
  readonly acceptsPeers: boolean;
  /** In seconds of the network's clock. */
  readonly startedAt: number;
  readonly raft: RaftService | undefined;
  /** The fields of each transaction that the node was sent. */
  readonly pool: Uint8Array[][];
  /** Sealing that begins while the node has forgotten its validators stays without any until the next block. */
  sealing: 'off' | 'on' | 'without validators';
  /** A crash has taken the node back to block 0. It waits for a peer with more blocks than it has stored. */
  readonly isFastSyncing: boolean;
  /** After a start the node has lost a change of validators at this block, until it is asked twice for them there. */
  readonly forgotten: { readonly number: number; queries: number } | undefined;
  /** Ends the process with status 2. */
  panic(message: string): void;
}

/** GoQuorum follows only votes from its last checkpoint on, and here that is block 0. */
export function findForgottenChange(chain: Chain, rules: Rules): RunningNode['forgotten'] {
  const first = resolveValidators(rules, chain[0], chain[0]);
  const block = chain.find(({ signers }) => signers.some((signer) => !first.includes(signer)));
  return block && { number: block.number - 1, queries: 0 };
}

export const knowsValidators = ({ forgotten }: RunningNode): boolean =>
  forgotten === undefined || forgotten.queries >= 2;

export function startSealing(node: RunningNode): void {
  if (node.sealing === 'off') node.sealing = knowsValidators(node) ? 'on' : 'without validators';
}

export function findPeers(node: RunningNode, nodes: readonly RunningNode[]): RunningNode[] {
  return nodes.filter(
    (other) =>
      other !== node &&
      node.acceptsPeers &&
      other.acceptsPeers &&
      other.database.chain[0].hash === node.database.chain[0].hash &&
      (node.staticNodes.includes(other.account.id) || other.staticNodes.includes(node.account.id)),
  );
}

/** One transaction that can follow the node's head, from its own pool or a peer's. */
export function selectTransactions(node: RunningNode, nodes: readonly RunningNode[]): Uint8Array[][] {
  const { state } = readHead(node.database.chain);
  const pending = [node, ...findPeers(node, nodes)].flatMap(({ pool }) => pool);
  const next = pending.find((fields) => {
    const { from, nonce } = decodeTransaction(fields);
    return readAccount(state, from).nonce === nonce;
  });
  return next === undefined ? [] : [next];
}

/** Offers blocks from the network, and returns whether the node took them. */
export function offerBlocks(node: RunningNode, blocks: readonly Uint8Array[]): boolean {
  if (!knowsValidators(node)) return false;
  try {
    insertBlocks(node.database, blocks, node.rules);
    if (node.sealing !== 'off') node.sealing = 'on';
    return true;
  } catch {
    return false;
  }
}

/** Takes the peer's blocks, as far as the node's own rules allow, and drops those that a crash has hidden. */
export function download(node: RunningNode, peer: RunningNode): void {
  const missing = peer.database.chain.filter(({ number, hash }) => node.database.chain[number]?.hash !== hash);
  const blocks = missing.map(({ bytes }) => bytes);
  if (missing[0]?.parentHash === readHead(node.database.chain).hash) blocks.every((one) => offerBlocks(node, [one]));
  else offerBlocks(node, blocks);
  node.database.hidden = [];
}
