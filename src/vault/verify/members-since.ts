import type { KnownMember } from '../../core/checkpoint.ts';
import { type DeliveryReceipt, READ_BACK_FAULTS } from '../../core/members/delivery.ts';
import {
  proveReadBack,
  proveReceipt,
  type Shared,
  type Standing,
  standingAfter,
  type Unit,
} from '../../core/members/delivery-proof.ts';
import type { ReadBack } from '../../core/members/read-back.ts';
import { Seq, Sha256 } from '../../core/names.ts';
import { type Finding, statusOf, violation } from '../../core/proof.ts';
import type { Vault } from '../../core/vault.ts';
import { sharedObjects } from '../chain/shared-objects.ts';
import type { Document } from '../documents.ts';
import { proofKey } from '../layout.ts';
import {
  expectCitation,
  type Kind,
  type OfMember,
  PROOFS,
  RECEIPTS,
  type SignedDocument,
  signedAfter,
  signedAt,
} from '../members/documents.ts';
import type { ProofContext } from '../members/links.ts';
import type { MemberReport, Reach } from '../members/prove-deliveries.ts';
import { proveDestination, proveRegistry } from '../members/prove-registry.ts';
import { orFinding } from '../prove-links.ts';
import { sideBySide } from '../side-by-side.ts';

/** Where a later proof of these members can go on. */
export async function reachedBy(
  vault: Vault,
  members: readonly MemberReport[],
  units: readonly Unit[],
): Promise<KnownMember[]> {
  const shared = await sharedObjects(vault, units);
  const reached = await sideBySide(members, async ({ member, status, head, proofs }): Promise<KnownMember[]> => {
    if (status !== 'proven' || head === null) return [];
    const { value } = await signedAt(vault, RECEIPTS, member, head.seq);
    // No object is listed twice, so the number is enough.
    const isAhead = standingAfter(value, shared, units).there.size !== value.totals.objects;
    const last = proofs === 0 ? null : await signedAt(vault, PROOFS, member, proofs);
    const newest = last && { seq: last.value.seq, sha256: last.sha256 };
    const receipts = { seq: Seq.parse(head.seq), sha256: Sha256.parse(head.sha256) };
    return [{ member, receipts, proofs: newest, isAhead }];
  });
  return reached.flat();
}

/**
 * Proves what receipts and proofs say since a checkpoint. A finding here says only that there is a doubt: the proof from the
 * beginning says which.
 */
export async function proveMembersSince(
  context: ProofContext,
  reach: readonly Reach[],
  units: readonly Unit[],
  known: readonly KnownMember[],
): Promise<{ readonly members: readonly MemberReport[]; readonly signers: ReadonlySet<string> }> {
  const given = { units, shared: await sharedObjects(context.vault, units), signers: new Set<string>() };
  const members = await sideBySide(reach, async (each): Promise<MemberReport> => {
    const before = known.find(({ member }) => member === each.member);
    const findings: Finding[] = [];
    const newest =
      before && (await orFinding(findings, each.member, () => proveOne(context, each, given, before, findings)));
    if (newest === undefined)
      findings.push(violation('LINK_MISSING', each.member, `${each.member} is not in the checkpoint`));
    const head = newest === undefined ? null : { seq: newest.value.seq, sha256: newest.sha256 };
    return { ...each, status: statusOf(findings), totals: newest?.value.totals ?? null, head, findings };
  });
  return { members, signers: given.signers };
}

interface Given {
  readonly units: readonly Unit[];
  readonly shared: Shared;
  readonly signers: Set<string>;
}

/** Resolves to the newest receipt. Rejects with `NotADocument`. */
async function proveOne(
  context: ProofContext,
  { member, receipts, proofs }: Reach,
  { units, shared, signers }: Given,
  known: KnownMember,
  findings: Finding[],
): Promise<Document<DeliveryReceipt>> {
  const registry = await proveRegistry(context, member);
  findings.push(...registry.findings);
  let newest: SignedDocument<DeliveryReceipt> | undefined;
  let standing: Standing = { before: undefined, known: true, there: new Set(), whole: true };
  let { isAhead } = known;
  for await (const receipt of since(context, RECEIPTS, member, known.receipts, receipts, findings)) {
    const { key, value } = receipt;
    signers.add(value.signer);
    if (newest === undefined) standing = standingAfter(value, shared, units);
    else {
      const { since: registered } = newest.value;
      if (value.since < registered)
        findings.push(violation('LINK_BROKEN', key, `${key} is of an earlier registration`));
      if (isAhead && value.since === registered)
        findings.push(violation('DELIVERED_UNKNOWN', key, `${key} needs older receipts`));
      isAhead &&= value.since === registered;
      if (value.since !== registered) standing = { before: undefined, known: true, there: new Set(), whole: true };
      findings.push(...proveDestination(key, value, registry), ...proveReceipt(key, value, standing, shared));
      standing = { ...standing, before: value };
    }
    newest = receipt;
  }
  let last: ReadBack | undefined;
  for await (const { key, value } of since(context, PROOFS, member, known.proofs, proofs, findings)) {
    signers.add(value.signer);
    if (value.seq !== known.proofs?.seq) {
      findings.push(...proveDestination(key, value, registry));
      findings.push(...proveReadBack(key, value, last?.since === value.since ? last : undefined));
    }
    last = value;
  }
  if (newest === undefined) return signedAt(context.vault, RECEIPTS, member, known.receipts.seq);
  const isOfNewest = newest.value.since === last?.since;
  const tooMany = isOfNewest && last !== undefined && last.proven > newest.value.totals.unproven;
  const isDamaged = READ_BACK_FAULTS.includes(last?.fault?.name ?? '') && newest.value.since <= (last?.since ?? 0);
  if (last !== undefined && (isDamaged || last.receipts > receipts || tooMany)) {
    findings.push(
      violation('READ_BACK_WRONG', proofKey(member, last.seq), `${proofKey(member, last.seq)} is in doubt`),
    );
  }
  return newest;
}

/** The newest document of the checkpoint, and all later ones, each with a good signature by a trusted key. */
async function* since<T extends OfMember & { readonly network: string }>(
  { vault, network, trust }: ProofContext,
  kind: Kind<T>,
  member: string,
  known: KnownMember['proofs'],
  last: number,
  findings: Finding[],
): AsyncGenerator<SignedDocument<T>> {
  let before: SignedDocument<T> | undefined;
  for await (const document of signedAfter(vault, kind, member, { after: (known?.seq ?? 1) - 1, last })) {
    const { key, value, sha256 } = document;
    const isKnown = value.seq === known?.seq;
    if (!isKnown) expectCitation(before, document);
    if (!trust.has(value.signer) || value.network !== network || (isKnown && sha256 !== known.sha256))
      findings.push(violation('LINK_FOREIGN', key, `${key} is in doubt`));
    yield document;
    before = document;
  }
}
