import { resolve } from 'node:path';
import { isSameJson } from '#core/canonical.ts';
import { tryOrUndefined } from '#core/errors.ts';
import type { DeliveryReceipt } from '#core/members/delivery.ts';
import { getStoreUrl, type MemberDestination } from '#core/members/destination.ts';
import { Member } from '#core/members/members.ts';
import type { ReadBack } from '#core/members/read-back.ts';
import { getMemberPrefix } from '#core/names.ts';
import { createUnknownFinding, createViolation, type Finding } from '#core/verify/proof.ts';
import { getMemberKey, getMembersPrefix } from '../layout/layout.ts';
import type { Document } from '../logs/documents.ts';
import { toLog } from '../logs/numbered.ts';
import type { EvidenceReader } from '../logs/trust.ts';
import { readLogEntries } from '../logs/verify-log.ts';
import { computeSelfDigest } from './members.ts';

/** The versions of one member, by number, and what is wrong with them. */
export interface VerifiedRegistry {
  readonly versions: ReadonlyMap<number, Member>;
  readonly findings: readonly Finding[];
}

/**
 * Verifies that a member's versions are numbered without a gap, unedited, and follow from each other. They are not
 * signed: whoever may write to the vault can still append a version, or remove the newest ones.
 */
export async function verifyMemberVersions(
  { vault, network }: Pick<EvidenceReader, 'vault' | 'network'>,
  id: string,
): Promise<VerifiedRegistry> {
  const findings: Finding[] = [];
  const versions = new Map<number, Member>();
  const entries = await readLogEntries(vault, toLog(getMembersPrefix(id)), Member, 'ones');
  for (const { n, key, findings: own, document, before } of entries) {
    findings.push(...own);
    if (document === undefined) continue;
    const { value } = document;
    if (value.member === id && value.n === n && value.network === (network ?? value.network)) {
      versions.set(n, value);
      findings.push(...verifyRegistryVersion(document, n === 1 ? null : before));
    } else findings.push(createViolation('LINK_FOREIGN', key, `${key} holds version ${value.n} of ${value.member}`));
  }
  return { versions, findings };
}

/** Verifies a version's checksum, link and destination. `before`: null for the first, undefined if unreadable. */
function verifyRegistryVersion(
  { key, value }: Document<Member>,
  before: Document<Member> | null | undefined,
): Finding[] {
  const findings: Finding[] = [];
  if (computeSelfDigest(value) !== value.self)
    findings.push(createViolation('DOCUMENT_DAMAGED', key, `${key} was edited`));
  if (before === undefined) return findings;
  if (value.previous !== (before?.sha256 ?? null)) {
    findings.push(createViolation('LINK_BROKEN', key, `${key} does not refer to the version before it`));
  }
  const was = { destination: before?.value.destination ?? null, since: before?.value.since ?? 0 };
  const now = { destination: value.destination, since: value.since };
  const isRight =
    value.what === 'register'
      ? now.destination !== null && now.since === value.n
      : value.what === 'invite'
        ? now.destination === null && now.since === 0
        : isSameJson(was, now);
  if (isRight) return findings;
  const text = `${key} has a destination, or a \`since\`, that does not fit its action \`${value.what}\``;
  return [...findings, createViolation('REGISTRY_WRONG', key, text)];
}

/** The address that receipts name for a registered destination. A folder's address is a path here. */
function getDestinationAddress(destination: MemberDestination, network: string, member: string): string {
  const memberPrefix = getMemberPrefix(network, member);
  if (destination.kind === 'store') return getStoreUrl(destination.address, memberPrefix);
  return destination.kind === 'bucket'
    ? `s3://${destination.bucket}/${memberPrefix}`
    : resolve(destination.path, memberPrefix);
}

/** Compares the destination in a signed receipt or proof with the registration that it names. */
export function verifyDestinationMatchesRegistration(
  documentKey: string,
  recordedDestination: DeliveryReceipt | ReadBack,
  { versions }: VerifiedRegistry,
): Finding[] {
  const { network, member, since } = recordedDestination;
  const about = getMemberKey(member, since);
  const registered = versions.get(since);
  if (registered === undefined) {
    const text = `${documentKey} names ${about}, which is not here: removed, or not copied yet`;
    return [createUnknownFinding('REGISTRY_MISSING', about, text)];
  }
  const { destination } = registered;
  const address = destination === null ? 'nothing' : getDestinationAddress(destination, network, member);
  if (isSameDestination(address, recordedDestination.destination)) return [];
  return [
    createViolation(
      'REGISTRY_WRONG',
      about,
      `${about} registers ${address}, but ${documentKey} went to ${recordedDestination.destination}`,
    ),
  ];
}

/** Receipts store a folder as a `file:` URL, and Node versions differ in which characters they escape. */
function isSameDestination(registeredAddress: string, recordedUrl: string): boolean {
  if (!recordedUrl.startsWith('file:///')) return registeredAddress === recordedUrl;
  return registeredAddress === tryOrUndefined(() => decodeURIComponent(recordedUrl.slice('file://'.length)));
}
