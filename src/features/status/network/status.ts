import { isChainNode } from '#config/order.ts';
import type { Assessment } from '#core/checks/findings.ts';
import { isColdFinding } from '#core/verify/cold.ts';
import type { UnreadableMember } from '#vault/members/members.ts';
import { createSharingAssessor } from '../../checks/assess.ts';
import { assessInOnePass } from '../../checks/one-pass.ts';
import type { VaultReads } from '../../checks/vault-reads.ts';
import { type JudgedMember, judgeMembers } from '../../members/standing.ts';
import type { Context } from '../../shared/context.ts';
import { areVaultsOnThisMachine, isNetworkMount } from '../../shared/inventory/vault-place.ts';
import { type ChainStatus, readChainStatus } from './chain-status.ts';
import { type OpenCopies, readCopies, selectCopies } from './copies.ts';
import { createCachedExternalStateReader } from './external-state.ts';
import { addLocks } from './locks.ts';
import { type NodeStatus, readNodeStatuses } from './node-status.ts';
import { type OtherNodes, readOtherNodes } from './other-nodes.ts';

export interface NetworkStatus {
  readonly status: 'ON_TIME' | 'OVERDUE' | 'NO_SETS' | 'DAMAGED';
  readonly network: string;
  /** The vault's URL. */
  readonly vault: string;
  readonly hasSecondVault: boolean;
  /** No copy of some node's backups would survive the loss of this machine. */
  readonly isOnOneMachine?: boolean;
  /** The time that all ages refer to. */
  readonly now: Date;
  readonly nodes: readonly NodeStatus[];
  readonly chains: readonly ChainStatus[];
  /** What `restore copy` has created of nodes that the config lacks. */
  readonly otherCopies?: OpenCopies | undefined;
  readonly otherNodes?: OtherNodes | undefined;
  readonly members: readonly JudgedMember[];
  readonly unreadableMembers: readonly UnreadableMember[];
  /** A message for each damaged chain, on which the members' progress is unknown. */
  readonly unknownProgress: readonly string[];
  readonly assessment: Assessment;
}

/** A person at a terminal should not wait for a node that is down. */
const QUICK_TIMEOUT_SECONDS = 3;

/**
 * Its function reads the backup status of every node, chain and member, and runs the checks. Running nodes are queried
 * only once a minute. `isThorough` waits longer for them, and reads the keys of every kept backup.
 */
export function createNetworkStatusReader(ctx: Context, { isThorough = false } = {}): () => Promise<NetworkStatus> {
  const { config } = ctx;
  const readExternalState = createCachedExternalStateReader(ctx);
  const assess = createSharingAssessor(
    ctx,
    isThorough ? {} : { timeoutSeconds: QUICK_TIMEOUT_SECONDS, samplesKeys: true },
  );

  const describe = async (checked: Assessment, reads: VaultReads): Promise<NetworkStatus> => {
    const { vault, now } = reads;
    const assessment = await addLocks(ctx, vault, checked);
    const [statuses, copies, otherNodes] = await Promise.all([
      readNodeStatuses(ctx, assessment, reads, readExternalState),
      readCopies(ctx, vault),
      readOtherNodes(ctx, vault),
    ]);
    const nodes = statuses.map((each) => ({ ...each, copies: selectCopies(copies, (node) => node === each.node) }));
    const chains = await Promise.all(
      config.nodes.filter(isChainNode).map((node) => readChainStatus(ctx, node, assessment, reads)),
    );
    const overview = await reads.readMembersOverview();
    const { unreadable, warnings: unknownProgress } = overview;
    const isDamaged =
      unreadable.length + unknownProgress.length > 0 ||
      assessment.findings.some(({ alarm }) => alarm === 'SET_DAMAGED');
    return {
      status: isDamaged ? 'DAMAGED' : computeOverallBackupStatus([...nodes, ...chains]),
      network: config.network,
      vault: vault.url,
      hasSecondVault: config.secondVault !== undefined,
      isOnOneMachine: await isOnOneMachine(ctx, overview.statuses),
      now,
      nodes,
      chains,
      otherCopies: selectCopies(copies, (node) => !nodes.some((each) => each.node === node)),
      otherNodes,
      members: await judgeMembers(ctx, overview, now),
      unreadableMembers: unreadable,
      unknownProgress,
      assessment,
    };
  };
  return () => assessInOnePass(ctx, assess, describe);
}

async function isOnOneMachine(ctx: Context, members: readonly JudgedMember['status'][]): Promise<boolean> {
  const { config } = ctx;
  if (config.aws !== undefined || !(await areVaultsOnThisMachine(ctx))) return false;
  // Members receive only chains.
  if (!config.nodes.every(isChainNode)) return true;

  for (const { member } of members) {
    const { state, destination } = member;
    if (state !== 'active' || destination === null) continue;
    if (destination.kind !== 'folder' || (await isNetworkMount(destination.path))) return false;
  }
  return true;
}

function computeOverallBackupStatus(backups: readonly (NodeStatus | ChainStatus)[]): NetworkStatus['status'] {
  if (backups.some(({ damaged }) => !damaged.every(isColdFinding))) return 'DAMAGED';
  if (backups.every(({ last }) => last === undefined)) return 'NO_SETS';
  return backups.some(({ overdue }) => overdue) ? 'OVERDUE' : 'ON_TIME';
}
