import { type DeliveryReceipt, READ_BACK_FAULTS } from '#core/members/delivery.ts';
import type { ReadBack } from '#core/members/read-back.ts';
import {
  buildContextAfterReceipt,
  type DeliverableIndex,
  type ManifestUnit,
  type ReceiptContext,
  verifyDeliveryReceipt,
  verifyReadBackFollowsPrevious,
} from '#core/members/verify-receipts.ts';
import { Seq, Sha256 } from '#core/names.ts';
import type { Vault } from '#core/vault.ts';
import type { KnownMember } from '#core/verify/checkpoint.ts';
import { createViolation, type Finding, getWorstFindingStatus } from '#core/verify/proof.ts';
import type { MemberReport } from '#core/verify/verify-report.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { buildDeliverableObjectIndex } from '../chain/shared-objects.ts';
import { getReadBackKey } from '../layout/layout.ts';
import type { Document } from '../logs/documents.ts';
import { readOrAddFinding } from '../logs/verify-log.ts';
import {
  assertCitesPrevious,
  type DocumentKind,
  type MemberDocument,
  PROOFS,
  RECEIPTS,
  readSignedDocuments,
  requireSignedDocument,
  type SignedDocument,
} from '../members/documents.ts';
import type { DeliveriesContext, MemberHeads } from '../members/verify-deliveries.ts';
import { verifyDestinationMatchesRegistration, verifyMemberVersions } from '../members/verify-registry.ts';

/** Builds the checkpoint entries from which a later verification of these members can resume. */
export async function buildMemberCheckpoints(
  vault: Vault,
  members: readonly MemberReport[],
  units: readonly ManifestUnit[],
): Promise<KnownMember[]> {
  const shared = await buildDeliverableObjectIndex(vault, units);
  const reached = await mapConcurrent(members, async ({ member, status, head, proofs }): Promise<KnownMember[]> => {
    if (status !== 'proven' || head === null) return [];
    const { value } = await requireSignedDocument(vault, RECEIPTS, member, head.seq);
    // Whether the member has objects beyond its last completely delivered manifests. No object is listed twice, so
    // comparing the counts is enough.
    const isAhead = buildContextAfterReceipt(value, shared, units).deliveredObjects.size !== value.totals.objects;
    const last = proofs === 0 ? null : await requireSignedDocument(vault, PROOFS, member, proofs);
    const newest = last && { seq: last.value.seq, sha256: last.sha256 };
    const receipts = { seq: Seq.parse(head.seq), sha256: Sha256.parse(head.sha256) };
    return [{ member, receipts, proofs: newest, isAhead }];
  });
  return reached.flat();
}

/**
 * Verifies the receipts and read-backs written since a checkpoint. A finding here only signals that something may be
 * wrong; the full verification that follows gives the exact cause.
 */
export async function verifyMembersSinceCheckpoint(
  context: DeliveriesContext,
  heads: readonly MemberHeads[],
  units: readonly ManifestUnit[],
  known: readonly KnownMember[],
): Promise<MemberReport[]> {
  const shared = await buildDeliverableObjectIndex(context.vault, units);
  return mapConcurrent(heads, async (each): Promise<MemberReport> => {
    const before = known.find(({ member }) => member === each.member);
    const findings: Finding[] = [];
    const newest =
      before &&
      (await readOrAddFinding(findings, each.member, () =>
        verifyMemberSinceCheckpoint(context, each, units, shared, before, findings),
      ));
    if (newest === undefined)
      findings.push(createViolation('LINK_MISSING', each.member, `${each.member} is not in the checkpoint`));
    const head = newest === undefined ? null : { seq: newest.value.seq, sha256: newest.sha256 };
    return { ...each, status: getWorstFindingStatus(findings), totals: newest?.value.totals ?? null, head, findings };
  });
}

/** Resolves to the newest receipt. Rejects with `NotADocument`. */
async function verifyMemberSinceCheckpoint(
  context: DeliveriesContext,
  { member, receipts, proofs }: MemberHeads,
  units: readonly ManifestUnit[],
  shared: DeliverableIndex,
  known: KnownMember,
  findings: Finding[],
): Promise<Document<DeliveryReceipt>> {
  const registry = await verifyMemberVersions(context, member);
  findings.push(...registry.findings);
  let newest: SignedDocument<DeliveryReceipt> | undefined;
  let state: ReceiptContext = { before: undefined, known: true, deliveredObjects: new Set(), isComplete: true };
  let { isAhead } = known;
  const newReceipts = readDocumentsSinceCheckpoint(context, RECEIPTS, member, known.receipts, receipts, findings);
  for await (const receipt of newReceipts) {
    const { key, value } = receipt;
    context.signers.add(value.signer);
    if (newest === undefined) state = buildContextAfterReceipt(value, shared, units);
    else {
      const { since: registered } = newest.value;
      if (value.since < registered)
        findings.push(createViolation('LINK_BROKEN', key, `${key} is of an earlier registration`));
      if (isAhead && value.since === registered)
        findings.push(createViolation('DELIVERED_UNKNOWN', key, `${key} needs older receipts`));
      isAhead &&= value.since === registered;
      if (value.since !== registered)
        state = { before: undefined, known: true, deliveredObjects: new Set(), isComplete: true };
      findings.push(
        ...verifyDestinationMatchesRegistration(key, value, registry),
        ...verifyDeliveryReceipt(key, value, state, shared),
      );
      state = { ...state, before: value };
    }
    newest = receipt;
  }
  let last: ReadBack | undefined;
  const newProofs = readDocumentsSinceCheckpoint(context, PROOFS, member, known.proofs, proofs, findings);
  for await (const { key, value } of newProofs) {
    context.signers.add(value.signer);
    if (value.seq !== known.proofs?.seq) {
      findings.push(...verifyDestinationMatchesRegistration(key, value, registry));
      findings.push(...verifyReadBackFollowsPrevious(key, value, last?.since === value.since ? last : undefined));
    }
    last = value;
  }
  if (newest === undefined) return requireSignedDocument(context.vault, RECEIPTS, member, known.receipts.seq);
  const isOfNewest = newest.value.since === last?.since;
  const tooMany = isOfNewest && last !== undefined && last.proven > newest.value.totals.unproven;
  const isDamaged = READ_BACK_FAULTS.includes(last?.fault?.name ?? '') && newest.value.since <= (last?.since ?? 0);
  if (last !== undefined && (isDamaged || last.receipts > receipts || tooMany)) {
    const key = getReadBackKey(member, last.seq);
    findings.push(createViolation('READ_BACK_WRONG', key, `${key} is in doubt`));
  }
  return newest;
}

/** The newest document of the checkpoint, and all later ones, each with a good signature by a trusted key. */
async function* readDocumentsSinceCheckpoint<T extends MemberDocument>(
  { vault, network, trust }: DeliveriesContext,
  kind: DocumentKind<T>,
  member: string,
  checkpointHead: KnownMember['proofs'],
  lastSeq: number,
  findings: Finding[],
): AsyncGenerator<SignedDocument<T>> {
  let before: SignedDocument<T> | undefined;
  const after = (checkpointHead?.seq ?? 1) - 1;
  for await (const document of readSignedDocuments(vault, kind, member, { after, last: lastSeq })) {
    const { key, value, sha256 } = document;
    const isKnown = value.seq === checkpointHead?.seq;
    if (!isKnown) assertCitesPrevious(before, document);
    if (!trust.has(value.signer) || value.network !== network || (isKnown && sha256 !== checkpointHead.sha256))
      findings.push(createViolation('LINK_FOREIGN', key, `${key} is in doubt`));
    yield document;
    before = document;
  }
}
