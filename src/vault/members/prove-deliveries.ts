import pLimit from 'p-limit';
import { type DeliveryReceipt, type DeliveryTotals, READ_BACK_FAULTS } from '../../core/members/delivery.ts';
import {
  proveReadBack,
  proveReceipt,
  type Shared,
  type Standing,
  type Unit,
} from '../../core/members/delivery-proof.ts';
import type { ReadBack } from '../../core/members/read-back.ts';
import { collectFindings, type Finding, type FindingCollector, statusOf, violation } from '../../core/proof.ts';
import type { Vault } from '../../core/vault.ts';
import { sharedObjects } from '../chain/shared-objects.ts';
import type { Document } from '../documents.ts';
import { deliveryKey, FORMAT_KEY, placeKey, proofKey } from '../layout.ts';
import { nodesIn } from '../manifests.ts';
import { sideBySide } from '../side-by-side.ts';
import { placeOf } from './deliveries.ts';
import { newestOf, PROOFS, RECEIPTS } from './documents.ts';
import { type ProofContext, provenDocuments } from './links.ts';
import { type ProvenRegistry, proveDestination, proveRegistry } from './prove-registry.ts';

/** The result for one member's receipts and proofs. */
export interface MemberReport {
  readonly member: string;
  readonly status: 'proven' | 'violated' | 'unknown';
  /** Number of the newest receipt and of the newest proof, over all registrations. */
  readonly receipts: number;
  readonly proofs: number;
  /** From the newest receipt; null if none can be read. */
  readonly totals: DeliveryTotals | null;
  /** The newest receipt. Compare it with a copy from elsewhere: nothing else shows a missing last receipt. */
  readonly head: { readonly seq: number; readonly sha256: string } | null;
  readonly findings: readonly Finding[];
}

/** The newest numbers of a member's receipts and proofs. */
export type Reach = Pick<MemberReport, 'member' | 'receipts' | 'proofs'>;

/** Each member takes a few listings. */
const MEMBERS_AT_ONCE = 16;

/**
 * Finds every member with receipts or proofs. Call this before reading anything else: everything that these receipts
 * mention is then in the vault already.
 */
export async function reachOfMembers(vault: Vault): Promise<Reach[]> {
  const limit = pLimit(MEMBERS_AT_ONCE);
  const names = new Set([...(await nodesIn(vault, 'deliveries')), ...(await nodesIn(vault, 'proofs'))]);
  const reach = [...names].toSorted().map((member) =>
    limit(async () => {
      const proofs = await newestOf(vault, PROOFS, member);
      return { member, proofs, receipts: await newestOf(vault, RECEIPTS, member) };
    }),
  );
  return (await Promise.all(reach)).filter(({ receipts, proofs }) => receipts + proofs > 0);
}

/**
 * Proves the receipts and proofs of members, one member after the other. They must be numbered without a gap, signed by
 * a trusted key, cite the one before them, and match what `units` add. Resolves to the reports and the signers.
 */
export async function proveMembers(
  context: ProofContext,
  reach: readonly Reach[],
  units: readonly Unit[],
): Promise<{ readonly members: readonly MemberReport[]; readonly signers: ReadonlySet<string> }> {
  const members: MemberReport[] = [];
  const signers = new Set<string>();
  if (reach.length === 0) return { members, signers };
  const shared = await sharedObjects(context.vault, units);
  for (const each of reach) members.push(await proveDeliveries({ ...context, shared, signers }, each));
  return { members, signers };
}

/** Proves the registry of members to whom nothing was delivered yet. */
export async function proveUndelivered(context: ProofContext, reach: readonly Reach[]): Promise<Finding[]> {
  const delivered = new Set(reach.map(({ member }) => member));
  const others = (await nodesIn(context.vault, 'members')).filter((member) => !delivered.has(member));
  return (await sideBySide(others, (member) => proveRegistry(context, member))).flatMap(({ findings }) => findings);
}

interface DeliveryContext extends ProofContext {
  readonly shared: Shared;
  readonly signers: Set<string>;
}

interface MemberContext extends DeliveryContext {
  readonly registry: ProvenRegistry;
}

async function proveDeliveries(shared: DeliveryContext, reach: Reach): Promise<MemberReport> {
  const found = collectFindings();
  const registry = await proveRegistry(shared, reach.member);
  found.add(registry.findings);
  const context: MemberContext = { ...shared, registry };
  const newest = await proveReceipts(context, reach, found);
  await proveProofs(context, reach, newest, found);
  const findings = found.all();
  const head = newest === undefined ? null : { seq: newest.value.seq, sha256: newest.sha256 };
  return { ...reach, status: statusOf(findings), totals: newest?.value.totals ?? null, head, findings };
}

/** Resolves to the newest receipt, if it can be read. */
async function proveReceipts(
  context: MemberContext,
  { member, receipts, proofs }: Reach,
  found: FindingCollector,
): Promise<Document<DeliveryReceipt> | undefined> {
  const places = new Set<string>();
  let newest: Document<DeliveryReceipt> | undefined;
  let standing: Standing = { before: undefined, known: true, there: new Set(), whole: true };
  for await (const { document, before, findings } of provenDocuments(context, RECEIPTS, member, receipts)) {
    found.add(findings);
    newest = document;
    if (document === undefined) {
      standing = { ...standing, before: undefined, known: false, whole: false };
      continue;
    }
    const { key, value } = document;
    context.signers.add(value.signer);
    const since = before?.value.since ?? value.since;
    if (value.since < since) {
      const text = `${key} is of registration ${value.since}, but the one before it is of the later ${since}`;
      found.add([violation('LINK_BROKEN', key, text)]);
    }
    if (value.since !== since) standing = { before: undefined, known: true, there: new Set(), whole: true };
    found.add(proveDestination(key, value, context.registry));
    if (proofs === 0 && !places.has(value.destination)) found.add(await takenBefore(context.vault, document));
    places.add(value.destination);
    found.add(proveReceipt(key, value, standing, context.shared));
    standing = { ...standing, before: value, known: true };
  }
  return newest;
}

/**
 * Every vault stores the format first. If it was there already, another vault may have filled the place. The first
 * release did not look at that; later ones leave a mark.
 */
async function takenBefore(vault: Vault, { key: about, value }: Document<DeliveryReceipt>): Promise<Finding[]> {
  const { member, delivered, destination } = value;
  if (!delivered.some(({ key, outcome }) => key === FORMAT_KEY && outcome === 'there')) return [];
  if ((await vault.stat(placeKey(member, placeOf(destination), 'begun'))) !== undefined) return [];
  const text = `${destination} had files before ${about}, and the member does not let us read: not checked whose history they are`;
  return [{ level: 'note', code: 'PLACE_UNCHECKED', about, text }];
}

async function proveProofs(
  context: MemberContext,
  { member, receipts, proofs }: Reach,
  newest: Document<DeliveryReceipt> | undefined,
  found: FindingCollector,
): Promise<void> {
  let [most, last]: [number, ReadBack | undefined] = [0, undefined];
  let known = true;
  for await (const { document, before, findings } of provenDocuments(context, PROOFS, member, proofs)) {
    found.add(findings);
    last = document?.value;
    if (document !== undefined) {
      const { key, value } = document;
      context.signers.add(value.signer);
      most = Math.max(most, value.receipts);
      found.add(proveDestination(key, value, context.registry));
      if (known) found.add(proveReadBack(key, value, before?.value.since === value.since ? before.value : undefined));
    }
    known = document !== undefined;
  }
  const unproven = newest?.value.since === last?.since ? newest?.value.totals.unproven : undefined;
  if (last !== undefined && unproven !== undefined && last.proven > unproven) {
    const text = `${proofKey(member, last.seq)} says that ${last.proven} objects were unproven, but the receipts say ${unproven}`;
    found.add([violation('READ_BACK_WRONG', proofKey(member, last.seq), text)]);
  }
  found.add(lastFault(last, newest));
  if (most <= receipts) return;
  const about = deliveryKey(member, most);
  const text = `a proof mentions ${about}, but the newest receipt is ${receipts}: removed, or not copied yet`;
  found.add([{ level: 'unknown', code: 'RECEIPTS_MISSING', about, text }]);
}

/** The newest proof may say that the member's copy is damaged. What lies there now is not known here. */
function lastFault(last: ReadBack | undefined, newest: Document<DeliveryReceipt> | undefined): Finding[] {
  const fault = last?.fault ?? undefined;
  if (last === undefined || fault === undefined || !READ_BACK_FAULTS.includes(fault.name)) return [];
  // The member has registered again since then.
  if ((newest?.value.since ?? 0) > last.since) return [];
  const about = proofKey(last.member, last.seq);
  const text = `${about} says ${fault.name} about ${fault.key} at ${last.destination}, and no later proof says that it is good again`;
  return [{ level: 'unknown', code: 'MEMBER_COPY_DAMAGED', about, text }];
}
