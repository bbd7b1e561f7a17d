import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { sealBlock } from './blocks.ts';
import { insertBlocks, readHead } from './chain.ts';
import { type RaftLog, type RaftService } from './raft-state.ts';
import { download, type RunningNode, selectTransactions } from './running-node.ts';

export interface RaftOptions {
  readonly folder: string;
  readonly nodeId: string;
  readonly staticNodes: readonly string[];
  readonly joinExisting: number | undefined;
  readonly head: string;
}

type RaftNode = RunningNode & { readonly raft: RaftService };

const LOG_FILE = 'raft-wal/log.json';

export function startRaft({ folder, nodeId, staticNodes, joinExisting, head }: RaftOptions): RaftService {
  const raftId = joinExisting ?? staticNodes.indexOf(nodeId) + 1;
  if (raftId === 0)
    throw new Error('Raft-based consensus requires either (1) an initial peers list, or (2) --raftjoinexisting');
  const isNew = !existsSync(join(folder, LOG_FILE));
  const members = joinExisting === undefined ? Object.fromEntries(staticNodes.map((id, at) => [at + 1, id])) : {};
  const log: RaftLog = isNew
    ? { raftId, members, lastId: staticNodes.length, base: head }
    : { ...JSON.parse(readFileSync(join(folder, LOG_FILE), 'utf8')), raftId };
  for (const name of ['raft-wal', 'raft-snap', 'quorum-raft-state']) mkdirSync(join(folder, name), { recursive: true });
  return { folder, log, isNew, acknowledged: new Set() };
}

export function stopRaft({ folder, log }: RaftService): void {
  writeFileSync(join(folder, LOG_FILE), JSON.stringify(log));
}

const listMembers = ({ raft }: RaftNode, nodes: readonly RunningNode[]): RaftNode[] =>
  nodes.filter(
    (node): node is RaftNode => node.raft !== undefined && raft.log.members[node.raft.log.raftId] === node.account.id,
  );

/** The node that has run longest among those that see a majority of their cluster. */
export function findLeader(nodes: readonly RunningNode[]): RaftNode | undefined {
  return nodes
    .filter((node): node is RaftNode => node.raft?.log.members[node.raft.log.raftId] !== undefined)
    .find((node) => listMembers(node, nodes).length > Object.keys(node.raft.log.members).length / 2);
}

/** One second of Raft: the leader mints a block if there is a transaction, and replicates its log. */
export async function stepRaft(nodes: readonly RunningNode[], now: number): Promise<void> {
  const leader = findLeader(nodes);
  if (leader === undefined) return;
  const transactions = selectTransactions(leader, nodes);
  if (transactions.length > 0) {
    const timestamp = BigInt(now) * 1_000_000_000n;
    const proposal = {
      engine: 'raft',
      timestamp,
      transactions,
      listed: [],
      proposer: leader.account,
      signers: [],
    } as const;
    const { database, rules } = leader;
    insertBlocks(database, [await sealBlock(readHead(database.chain), proposal)], rules);
  }
  for (const follower of listMembers(leader, nodes)) replicate(leader, follower);
}

function replicate(leader: RaftNode, follower: RaftNode): void {
  const { log } = follower.raft;
  if (follower.raft.isNew && leader.raft.acknowledged.has(log.raftId)) {
    follower.panic('tocommit is out of range. Was the raft log corrupted, truncated, or lost?');
    return;
  }
  follower.raft.isNew = false;
  leader.raft.acknowledged.add(log.raftId);
  // A joining node gets a snapshot, and downloads the chain up to it.
  if (Object.keys(log.members).length === 0) log.base = leader.raft.log.base;
  log.members = leader.raft.log.members;
  log.lastId = leader.raft.log.lastId;
  if (log.base === leader.raft.log.base) download(follower, leader);
}

/** The methods of the namespace `raft`. */
export function createRaftApi(node: RunningNode, listNodes: () => readonly RunningNode[]) {
  function requireLeader(): RaftNode {
    const leader = findLeader(listNodes());
    if (leader === undefined || !listMembers(leader, [node]).length) throw new Error('no leader is currently elected');
    return leader;
  }
  return {
    raft_leader: () => requireLeader().account.id,
    raft_cluster: () =>
      Object.entries(node.raft?.log.members ?? {}).map(([raftId, nodeId]) => ({ nodeId, raftId: Number(raftId) })),
    raft_removePeer(raftId: number): null {
      const { log } = requireLeader().raft;
      log.members = Object.fromEntries(Object.entries(log.members).filter(([id]) => Number(id) !== raftId));
      return null;
    },
    raft_addPeer(enode: string): number {
      const { log } = requireLeader().raft;
      const nodeId = new URL(enode).username;
      if (Object.values(log.members).includes(nodeId)) {
        throw new Error(`node with this enode has already been added to the cluster: ${nodeId}`);
      }
      log.lastId += 1;
      log.members = { ...log.members, [log.lastId]: nodeId };
      return log.lastId;
    },
  };
}
