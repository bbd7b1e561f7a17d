import { type DeliveryReceipt, READ_BACK_FAULTS } from '#core/members/delivery.ts';
import type { ReadBack } from '#core/members/read-back.ts';
import {
  type DeliverableIndex,
  type ManifestUnit,
  type ReceiptContext,
  verifyDeliveryReceipt,
  verifyReadBackFollowsPrevious,
} from '#core/members/verify-receipts.ts';
import { isDocument } from '#core/storage/thaw.ts';
import { formatCount } from '#core/text/format-count.ts';
import type { Vault } from '#core/vault.ts';
import { createColdFinding } from '#core/verify/cold.ts';
import {
  createCappedFindingCollector,
  createNote,
  createUnknownFinding,
  createViolation,
  type Finding,
  type FindingCollector,
  getWorstFindingStatus,
} from '#core/verify/proof.ts';
import type { MemberReport } from '#core/verify/verify-report.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { memoizeFirstCall } from '#io/async/memoize.ts';
import { toColdFindings } from '../access/cold.ts';
import { buildDeliverableObjectIndex } from '../chain/shared-objects.ts';
import { FORMAT_KEY, getDeliveryReceiptKey, getDestinationMarkerKey, getReadBackKey } from '../layout/layout.ts';
import type { Document } from '../logs/documents.ts';
import { listVaultSubfolderNames } from '../logs/manifests.ts';
import { hashDestinationUrl } from './deliveries.ts';
import { findNewestDocumentSeq, PROOFS, RECEIPTS } from './documents.ts';
import { type MemberVerifyContext, verifyMemberDocuments } from './verify-documents.ts';
import {
  type VerifiedRegistry,
  verifyDestinationMatchesRegistration,
  verifyMemberVersions,
} from './verify-registry.ts';

/** The newest numbers of a member's receipts and proofs. */
export type MemberHeads = Pick<MemberReport, 'member' | 'receipts' | 'proofs'>;

/** Members to inspect at once; each takes a few listing requests. */
const MEMBER_CONCURRENCY = 16;

/**
 * Finds every member with receipts or proofs. Call this before reading anything else: everything that these receipts
 * mention is then in the vault already.
 */
export async function listMemberHeads(vault: Vault): Promise<MemberHeads[]> {
  const names = new Set([
    ...(await listVaultSubfolderNames(vault, 'deliveries')),
    ...(await listVaultSubfolderNames(vault, 'proofs')),
  ]);
  const readHead = async (member: string) => {
    const proofs = await findNewestDocumentSeq(vault, PROOFS, member);
    return { member, proofs, receipts: await findNewestDocumentSeq(vault, RECEIPTS, member) };
  };
  const heads = await mapConcurrent([...names].toSorted(), readHead, MEMBER_CONCURRENCY);
  return heads.filter(({ receipts, proofs }) => receipts + proofs > 0);
}

/**
 * Verifies the receipts and proofs of members, one member at a time. They must be numbered without a gap, signed by
 * a trusted key, cite the one before them, and match what `units` add. Resolves to the reports.
 */
export async function verifyMemberDeliveries(
  context: DeliveriesContext,
  heads: readonly MemberHeads[],
  units: readonly ManifestUnit[],
): Promise<MemberReport[]> {
  if (heads.length === 0) return [];

  // Receipts cannot be compared with documents that are cold.
  const shared = await buildDeliverableObjectIndex(context.vault, units).catch(toColdFindings);
  if (Array.isArray(shared)) return heads.map((each) => toUncheckedReport(each, shared));

  const findColdDocuments = memoizeFirstCall(() => findColdChainDocuments(context.vault));
  return Array.fromAsync(heads, async (each) => {
    const registry = await verifyMemberVersions(context, each.member);
    const report = await verifyMemberRecords({ ...context, shared, registry }, each);

    const cold = report.status === 'violated' ? await findColdDocuments() : [];
    return cold.length === 0 ? report : toUncheckedReport(each, cold);
  });
}

const toUncheckedReport = (heads: MemberHeads, findings: Finding[]): MemberReport => ({
  ...heads,
  status: 'unknown',
  totals: null,
  head: null,
  findings,
});

/** The first cold document of a chain or of the registry, if there is one. */
async function findColdChainDocuments(vault: Vault): Promise<Finding[]> {
  for (const prefix of ['chain/', 'members/'])
    for await (const { key, isArchived } of vault.list(prefix))
      if (isArchived === true && isDocument(key)) return [createColdFinding(key)];
  return [];
}

/** Verifies the registry versions of members that have no deliveries yet. */
export async function verifyRegistryOfUndeliveredMembers(
  context: MemberVerifyContext,
  heads: readonly MemberHeads[],
): Promise<Finding[]> {
  const delivered = new Set(heads.map(({ member }) => member));
  const others = (await listVaultSubfolderNames(context.vault, 'members')).filter((member) => !delivered.has(member));
  return (await mapConcurrent(others, (member) => verifyMemberVersions(context, member))).flatMap(
    ({ findings }) => findings,
  );
}

export interface DeliveriesContext extends MemberVerifyContext {
  /** Collects the signers of the receipts and proofs. */
  readonly signers: Set<string>;
}

interface MemberContext extends DeliveriesContext {
  readonly shared: DeliverableIndex;
  readonly registry: VerifiedRegistry;
}

async function verifyMemberRecords(context: MemberContext, heads: MemberHeads): Promise<MemberReport> {
  const found = createCappedFindingCollector();
  found.add(context.registry.findings);
  const newest = await verifyDeliveryReceipts(context, heads, found);
  await verifyReadBacks(context, heads, newest, found);
  const findings = found.list();
  const head = newest === undefined ? null : { seq: newest.value.seq, sha256: newest.sha256 };
  return { ...heads, status: getWorstFindingStatus(findings), totals: newest?.value.totals ?? null, head, findings };
}

/** Resolves to the newest receipt, if it can be read. */
async function verifyDeliveryReceipts(
  context: MemberContext,
  { member, receipts, proofs }: MemberHeads,
  found: FindingCollector,
): Promise<Document<DeliveryReceipt> | undefined> {
  const destinations = new Set<string>();
  let newest: Document<DeliveryReceipt> | undefined;
  let state: ReceiptContext = { before: undefined, known: true, deliveredObjects: new Set(), isComplete: true };
  for await (const { document, before, findings } of verifyMemberDocuments(context, RECEIPTS, member, receipts)) {
    found.add(findings);
    newest = document;
    if (document === undefined) {
      state = { ...state, before: undefined, known: false, isComplete: false };
      continue;
    }
    const { key, value } = document;
    context.signers.add(value.signer);
    const since = before?.value.since ?? value.since;
    if (value.since < since) {
      const text = `${key} belongs to registration ${value.since}, but the one before it to the later registration ${since}`;
      found.add([createViolation('LINK_BROKEN', key, text)]);
    }
    if (value.since !== since)
      state = { before: undefined, known: true, deliveredObjects: new Set(), isComplete: true };
    found.add(verifyDestinationMatchesRegistration(key, value, context.registry));
    if (proofs === 0 && !destinations.has(value.destination))
      found.add(await notePrefilledDestination(context.vault, document));
    destinations.add(value.destination);
    found.add(verifyDeliveryReceipt(key, value, state, context.shared));
    state = { ...state, before: value, known: true };
  }
  return newest;
}

/**
 * Every vault writes the format file first. If it already existed, another vault may have filled the destination. The
 * first release did not check for that; later releases write a marker when they do.
 */
async function notePrefilledDestination(
  vault: Vault,
  { key: about, value }: Document<DeliveryReceipt>,
): Promise<Finding[]> {
  const { member, delivered, destination } = value;
  if (!delivered.some(({ key, outcome }) => key === FORMAT_KEY && outcome === 'there')) return [];
  if ((await vault.stat(getDestinationMarkerKey(member, hashDestinationUrl(destination), 'begun'))) !== undefined)
    return [];
  const text = `${destination} had files before ${about}, which the operator may not read: it was not checked whether they are from another vault`;
  return [createNote('PLACE_UNCHECKED', about, text)];
}

async function verifyReadBacks(
  context: MemberContext,
  { member, receipts, proofs }: MemberHeads,
  newestReceipt: Document<DeliveryReceipt> | undefined,
  found: FindingCollector,
): Promise<void> {
  let highestReceipt: number = 0;
  let last: ReadBack | undefined = undefined;
  let known = true;
  for await (const { document, before, findings } of verifyMemberDocuments(context, PROOFS, member, proofs)) {
    found.add(findings);
    last = document?.value;
    if (document !== undefined) {
      const { key, value } = document;
      context.signers.add(value.signer);
      highestReceipt = Math.max(highestReceipt, value.receipts);
      found.add(verifyDestinationMatchesRegistration(key, value, context.registry));
      if (known)
        found.add(
          verifyReadBackFollowsPrevious(key, value, before?.value.since === value.since ? before.value : undefined),
        );
    }
    known = document !== undefined;
  }
  const unproven = newestReceipt?.value.since === last?.since ? newestReceipt?.value.totals.unproven : undefined;
  if (last !== undefined && unproven !== undefined && last.proven > unproven) {
    const text = `${getReadBackKey(member, last.seq)} says that ${formatCount(last.proven, 'file was', 'files were')} unverified, but the receipts say ${unproven}`;
    found.add([createViolation('READ_BACK_WRONG', getReadBackKey(member, last.seq), text)]);
  }
  found.add(reportDamageFromLastReadBack(last, newestReceipt));
  if (highestReceipt <= receipts) return;
  const about = getDeliveryReceiptKey(member, highestReceipt);
  const text = `a read-back mentions ${about}, but the newest receipt is ${receipts}: removed, or not copied yet`;
  found.add([createUnknownFinding('RECEIPTS_MISSING', about, text)]);
}

/** Reports damage that the newest read-back found at the member. The copy's current state is not known here. */
function reportDamageFromLastReadBack(
  lastReadBack: ReadBack | undefined,
  newestReceipt: Document<DeliveryReceipt> | undefined,
): Finding[] {
  const fault = lastReadBack?.fault ?? undefined;
  if (lastReadBack === undefined || fault === undefined || !READ_BACK_FAULTS.includes(fault.name)) return [];
  // Ignore the damage if the member has registered a destination again since that read-back, which resends all files.
  if ((newestReceipt?.value.since ?? 0) > lastReadBack.since) return [];
  const about = getReadBackKey(lastReadBack.member, lastReadBack.seq);
  const text = `${about} says ${fault.name} about ${fault.key} at ${lastReadBack.destination}, and no later read-back found it repaired`;
  return [createUnknownFinding('MEMBER_COPY_DAMAGED', about, text)];
}
