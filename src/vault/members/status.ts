import type { ChainManifest } from '#core/chain/chain.ts';
import type { ChainLag } from '#core/members/api.ts';
import { type DeliveryPosition, getFullyDeliveredPosition, isSubscribedToChain } from '#core/members/delivery.ts';
import type { Member } from '#core/members/members.ts';
import { allowsReadBack, type ReadBack } from '#core/members/read-back.ts';
import { ColdObject, type Vault } from '#core/vault.ts';
import { type DeliveryTotals } from '#core/verify/delivery-totals.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import type { Document } from '../logs/documents.ts';
import { HISTORY, readHeadManifest, readSealedManifest } from '../logs/manifest-log.ts';
import { listVaultSubfolderNames } from '../logs/manifests.ts';
import { isDamageError } from './deliverables.ts';
import { readDeliveredState, readDeliveryReceiptsNewestFirst } from './deliveries.ts';
import type { UnreadableMember } from './members.ts';
import { loadNewestReadBack } from './read-backs.ts';

/** A member's status, read from the vault alone. */
export interface MemberStatus {
  readonly member: Member;
  readonly totals: DeliveryTotals;
  readonly lastReceiptAt: string | null;
  readonly chains: readonly ChainLag[];
  /** From 0 to 1, by blocks of all its chains; null if the histories are empty. */
  readonly progress: number | null;
  /** Seconds until the member has everything, at its latest speed. Null unless a delivery is running. */
  readonly estimateSeconds: number | null;
  /** The newest read-back record; null if the member does not allow it or there is none yet. */
  readonly readBack: ReadBack | null;
}

/** Number of receipts to measure the speed over: some thousands of objects. */
const RATE_SAMPLE_RECEIPTS = 20;

/** The newest manifest of every chain, to compare members with. */
export type ChainHeads = ReadonlyMap<string, Document<ChainManifest> | undefined>;

/** `onDamage` is called for a damaged chain, which is then left out. Without it, rejects with the damage. */
export async function readChainHeads(
  vault: Vault,
  onDamage?: (node: string, error: unknown) => void,
): Promise<ChainHeads> {
  const heads = new Map<string, Document<ChainManifest> | undefined>();
  for (const node of await listVaultSubfolderNames(vault, 'chain')) {
    try {
      heads.set(node, await readHeadManifest(vault, HISTORY, node));
    } catch (error) {
      if (onDamage === undefined || !isDamageError(error)) throw error;
      onDamage(node, error);
    }
  }
  return heads;
}

export async function readMemberStatusWithEstimate(
  vault: Vault,
  member: Member,
  heads?: ChainHeads,
  now = new Date(),
): Promise<MemberStatus> {
  const summary = await readMemberSummary(vault, member, heads);
  const { deliveredBlocks, totalBlocks } = sumBlockProgress(summary.chains);
  const isUnderWay = deliveredBlocks < totalBlocks && isBeingDelivered(summary, now);
  const rate = isUnderWay ? await estimateDeliveredBlocksPerSecond(vault, member) : undefined;
  return { ...summary, estimateSeconds: rate === undefined ? null : Math.ceil((totalBlocks - deliveredBlocks) / rate) };
}

/** A running delivery writes a receipt more often than this. */
const MAX_RECEIPT_GAP_MS = 15 * 60_000;

/** Whether a delivery seems to be running: its last receipt is recent, and already left a sealed manifest open. */
const isBeingDelivered = ({ member, chains, lastReceiptAt: at }: MemberSummary, now: Date): boolean =>
  member.state === 'active' &&
  member.environmentBackupTarget &&
  at !== null &&
  now.getTime() - Date.parse(at) < MAX_RECEIPT_GAP_MS &&
  chains.some(({ behindSince }) => behindSince !== null && behindSince <= at);

export type MemberSummary = Omit<MemberStatus, 'estimateSeconds'>;

/** Like `readMemberStatusWithEstimate`, without the estimate, which needs more than the newest receipt. */
export async function readMemberSummary(vault: Vault, member: Member, heads?: ChainHeads): Promise<MemberSummary> {
  const { cursors, totals: all, head } = await readDeliveredState(vault, member);
  const hasReadBacks = allowsReadBack(member) || all.unproven > 0;
  const readBack = (hasReadBacks ? (await loadNewestReadBack(vault, member)).newest : undefined) ?? null;
  const totals = { ...all, unproven: all.unproven - (readBack?.proven ?? 0) };
  // A member that has left is owed nothing.
  const owed = member.state === 'left' ? [] : (heads ?? (await readChainHeads(vault)));
  const wanted = [...owed].filter(([node]) => isSubscribedToChain(member, node));
  const chains = await Promise.all(
    wanted.map(([node, newest]) => readChainLag(vault, node, newest, getFullyDeliveredPosition(cursors[node], member))),
  );
  const { deliveredBlocks, totalBlocks } = sumBlockProgress(chains);
  return {
    member,
    totals,
    chains,
    readBack,
    lastReceiptAt: head?.value.since === member.since ? head.value.at : null,
    progress: totalBlocks === 0 ? null : Math.min(1, deliveredBlocks / totalBlocks),
  };
}

/** Sums over all chains the blocks that the member has, and the blocks that are backed up. */
const sumBlockProgress = (chains: readonly ChainLag[]) => ({
  deliveredBlocks: chains.reduce((sum, { block }) => sum + (block ?? -1) + 1, 0),
  totalBlocks: chains.reduce((sum, { head }) => sum + (head ?? -1) + 1, 0),
});

/** About ten small reads for each member: `npm run bench -- list-members` measures 10,000 of them. */
const STATUS_CONCURRENCY = 32;

/** Reads many members. `damaged` has those that cannot be read. `onDamage`: see `readChainHeads`. */
const inspectEach =
  <S>(inspect: (vault: Vault, member: Member, heads: ChainHeads) => Promise<S>) =>
  async (vault: Vault, members: readonly Member[], onDamage?: (node: string, error: unknown) => void) => {
    const heads = members.length === 0 ? new Map() : await readChainHeads(vault, onDamage);
    const damaged: UnreadableMember[] = [];
    const tryInspect = (member: Member): Promise<S | undefined> =>
      inspect(vault, member, heads).catch((error: unknown) => {
        if (!isDamageError(error) && !(error instanceof ColdObject)) throw error;
        damaged.push({ id: member.member, fault: error });
        return undefined;
      });
    const found = await mapConcurrent(members, tryInspect, STATUS_CONCURRENCY);
    return { statuses: found.filter((status) => status !== undefined), damaged };
  };

export const readMemberStatuses = inspectEach(readMemberStatusWithEstimate);
export const readMemberSummaries = inspectEach(readMemberSummary);

async function readChainLag(
  vault: Vault,
  node: string,
  newest: Document<ChainManifest> | undefined,
  position: DeliveryPosition | undefined,
): Promise<ChainLag> {
  const head = newest?.value.head?.number ?? null;
  const block = position?.block ?? null;
  // After restoring an older vault, the member may have more manifests than the vault.
  const manifests = Math.max(0, (newest?.value.seq ?? 0) - (position?.seq ?? 0));
  const next = manifests > 0 ? await readSealedManifest(vault, HISTORY, node, (position?.seq ?? 0) + 1) : undefined;
  // After a reorganisation, the chain may end before the member's last block.
  const blocks = Math.max(0, (head ?? -1) - (block ?? -1));
  return { node, block, head, blocks, manifests, behindSince: next?.value.sealedAt ?? null };
}

/** Undefined if there are fewer than two receipts, or no block was added between them. */
async function estimateDeliveredBlocksPerSecond(vault: Vault, member: Member): Promise<number | undefined> {
  const points: { at: number; blocks: number }[] = [];
  for await (const { value } of readDeliveryReceiptsNewestFirst(vault, member.member)) {
    if (value.since !== member.since || points.length === RATE_SAMPLE_RECEIPTS) break;
    const blocks = Object.values(value.cursors).reduce(
      (sum, cursor) => sum + (getFullyDeliveredPosition(cursor, member)?.block ?? -1) + 1,
      0,
    );
    points.push({ at: Date.parse(value.at), blocks });
  }
  const last = points[0];
  const first = points.at(-1);
  if (last === undefined || first === undefined || last.at <= first.at || last.blocks <= first.blocks) return undefined;
  return ((last.blocks - first.blocks) * 1000) / (last.at - first.at);
}
