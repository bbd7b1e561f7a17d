import pLimit from 'p-limit';
import type { ChainManifest } from '../../core/chain/chain.ts';
import { type DeliveryTotals, type Reach, reachOf, takesChain } from '../../core/members/delivery.ts';
import type { Member } from '../../core/members/members.ts';
import { grantsReads, type ReadBack } from '../../core/members/read-back.ts';
import type { Vault } from '../../core/vault.ts';
import { HISTORY } from '../chain/history.ts';
import type { Document } from '../documents.ts';
import { readHead, readSealed } from '../links.ts';
import { nodesIn } from '../manifests.ts';
import { isDamage } from './deliverables.ts';
import { deliveredTo, receiptsOf } from './deliveries.ts';
import type { UnreadableMember } from './members.ts';
import { readBacksOf } from './read-backs.ts';

/** How far a member is behind one chain's history. */
interface ChainLag {
  readonly node: string;
  /** The member's last block, and the last one of the history; null if there is none. */
  readonly block: number | null;
  readonly head: number | null;
  readonly blocks: number;
  /** Manifests that the member lacks. */
  readonly manifests: number;
  /** When the oldest of them was sealed; null if none is missing. */
  readonly behindSince: string | null;
}

/** A member's status, read from the vault alone. */
export interface MemberStatus {
  readonly member: Member;
  readonly totals: DeliveryTotals;
  readonly lastReceiptAt: string | null;
  readonly chains: readonly ChainLag[];
  /** From 0 to 1, by blocks of all its chains; null if the histories are empty. */
  readonly progress: number | null;
  /** Seconds until the member has everything, at its latest speed. Null if unknown or nothing is missing. */
  readonly estimateSeconds: number | null;
  /** The newest proof from reading back; null if the member does not allow it or there is none yet. */
  readonly readBack: ReadBack | null;
}

/** Number of receipts to measure the speed over: some thousands of objects. */
const RECEIPTS_FOR_A_RATE = 20;

/** The newest manifest of every chain, to compare members with. */
export type ChainHeads = ReadonlyMap<string, Document<ChainManifest> | undefined>;

/** `onDamage` is called for a damaged chain, which is then left out. Without it, rejects with the damage. */
export async function chainHeads(vault: Vault, onDamage?: (node: string, error: unknown) => void): Promise<ChainHeads> {
  const heads = new Map<string, Document<ChainManifest> | undefined>();
  for (const node of await nodesIn(vault, 'chain')) {
    try {
      heads.set(node, await readHead(vault, HISTORY, node));
    } catch (error) {
      if (onDamage === undefined || !isDamage(error)) throw error;
      onDamage(node, error);
    }
  }
  return heads;
}

export async function memberStatus(vault: Vault, member: Member, heads?: ChainHeads): Promise<MemberStatus> {
  const standing = await memberStanding(vault, member, heads);
  const { there, wholly } = blocksOf(standing.chains);
  const rate = there < wholly ? await blocksPerSecond(vault, member) : undefined;
  return { ...standing, estimateSeconds: rate === undefined ? null : Math.ceil((wholly - there) / rate) };
}

export type MemberStanding = Omit<MemberStatus, 'estimateSeconds'>;

/** Like `memberStatus`, without the estimate, which needs more than the newest receipt. */
export async function memberStanding(vault: Vault, member: Member, heads?: ChainHeads): Promise<MemberStanding> {
  const { cursors, totals: all, head } = await deliveredTo(vault, member);
  const looks = grantsReads(member) || all.unproven > 0;
  const readBack = (looks ? (await readBacksOf(vault, member)).newest : undefined) ?? null;
  const totals = { ...all, unproven: all.unproven - (readBack?.proven ?? 0) };
  const wanted = [...(heads ?? (await chainHeads(vault)))].filter(([node]) => takesChain(member, node));
  const chains = await Promise.all(
    wanted.map(([node, newest]) => lagOf(vault, node, newest, reachOf(cursors[node], member))),
  );
  const { there, wholly } = blocksOf(chains);
  return {
    member,
    totals,
    chains,
    readBack,
    lastReceiptAt: head?.value.since === member.since ? head.value.at : null,
    progress: wholly === 0 ? null : Math.min(1, there / wholly),
  };
}

/** Blocks of all chains together: those that the member has, and all. */
const blocksOf = (chains: readonly ChainLag[]) => ({
  there: chains.reduce((sum, { block }) => sum + (block ?? -1) + 1, 0),
  wholly: chains.reduce((sum, { head }) => sum + (head ?? -1) + 1, 0),
});

/** About ten small reads for each member: `npm run bench -- list-members` measures 10,000 of them. */
const LOOKS_AT_ONCE = 32;

/** `damaged` has the members that cannot be read; they do not stop the others. */
interface Looked<S> {
  readonly statuses: readonly S[];
  readonly damaged: readonly UnreadableMember[];
}

type OnDamage = (node: string, error: unknown) => void;

/** The status of many members. `onDamage`: see `chainHeads`. */
export const memberStatuses = (
  vault: Vault,
  members: readonly Member[],
  onDamage?: OnDamage,
): Promise<Looked<MemberStatus>> => looksAt(memberStatus, vault, members, onDamage);

/** Like `memberStatuses`, without the estimates. */
export const memberStandings = (
  vault: Vault,
  members: readonly Member[],
  onDamage?: OnDamage,
): Promise<Looked<MemberStanding>> => looksAt(memberStanding, vault, members, onDamage);

async function looksAt<S>(
  look: (vault: Vault, member: Member, heads: ChainHeads) => Promise<S>,
  vault: Vault,
  members: readonly Member[],
  onDamage?: OnDamage,
): Promise<Looked<S>> {
  const [heads, limit] = [members.length === 0 ? new Map() : await chainHeads(vault, onDamage), pLimit(LOOKS_AT_ONCE)];
  const damaged: UnreadableMember[] = [];
  const lookOrReport = (member: Member): Promise<S | undefined> =>
    look(vault, member, heads).catch((error: unknown) => {
      if (!isDamage(error)) throw error;
      damaged.push({ id: member.member, fault: error });
      return undefined;
    });
  const found = await Promise.all(members.map((member) => limit(() => lookOrReport(member))));
  return { statuses: found.filter((status) => status !== undefined), damaged };
}

async function lagOf(
  vault: Vault,
  node: string,
  newest: Document<ChainManifest> | undefined,
  reach: Reach | undefined,
): Promise<ChainLag> {
  const head = newest?.value.head?.number ?? null;
  const block = reach?.block ?? null;
  // After restoring an older vault, the member may have more manifests than the vault.
  const manifests = Math.max(0, (newest?.value.seq ?? 0) - (reach?.seq ?? 0));
  const next = manifests > 0 ? await readSealed(vault, HISTORY, node, (reach?.seq ?? 0) + 1) : undefined;
  // After a reorganisation, the chain may end before the member's last block.
  const blocks = Math.max(0, (head ?? -1) - (block ?? -1));
  return { node, block, head, blocks, manifests, behindSince: next?.value.sealedAt ?? null };
}

/** Undefined if there are fewer than two receipts, or no block was added between them. */
async function blocksPerSecond(vault: Vault, member: Member): Promise<number | undefined> {
  const points: { at: number; blocks: number }[] = [];
  for await (const { value } of receiptsOf(vault, member.member)) {
    if (value.since !== member.since || points.length === RECEIPTS_FOR_A_RATE) break;
    const blocks = Object.values(value.cursors).reduce(
      (sum, cursor) => sum + (reachOf(cursor, member)?.block ?? -1) + 1,
      0,
    );
    points.push({ at: Date.parse(value.at), blocks });
  }
  const [last, first] = [points[0], points.at(-1)];
  if (last === undefined || first === undefined || last.at <= first.at || last.blocks <= first.blocks) return undefined;
  return ((last.blocks - first.blocks) * 1000) / (last.at - first.at);
}
