import { ChainManifest } from '#core/chain/chain.ts';
import { tryOrUndefined } from '#core/errors.ts';
import { createForeignHistoryFault, type Destination, isSubscribedToChain } from '#core/members/delivery.ts';
import type { Member, MemberFault } from '#core/members/members.ts';
import type { Vault } from '#core/vault.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { matchesKeyFingerprint, verifySignature } from '#io/crypto/signatures.ts';
import { getChainManifestKey, getPublicKeyObjectKey, getSignatureKey } from '../layout/layout.ts';
import { NotADocument, parseCanonicalDocument } from '../logs/documents.ts';
import { listVaultSubfolderNames } from '../logs/manifests.ts';
import { probeNewestNumber } from '../logs/numbered.ts';
import { VaultOutdated } from './compare-logs.ts';
import { readDeliveredState } from './deliveries.ts';
import { type MemberDeliverySession, readStreamUntilSizeLimit } from './delivery-session.ts';

type MemberCopy = Pick<MemberDeliverySession, 'url' | 'cursors' | 'readDocumentFromDestination'>;

/**
 * Returns the error if a member has runs that this vault lacks. Writes nothing, and reads one object of the member for
 * each chain if it has none. Undefined if the member does not allow reading. Rejects like `Destination.read`.
 */
export async function findRunsOnlyAtMember(
  vault: Vault,
  member: Member,
  destination: Destination,
  signal: AbortSignal,
): Promise<VaultOutdated | undefined> {
  const readDocumentFromDestination = async (key: string) => {
    const bytes = await destination.read?.(key, signal);
    return bytes && readStreamUntilSizeLimit(bytes);
  };
  const { cursors } = await readDeliveredState(vault, member);
  const copy = { url: destination.url, cursors, readDocumentFromDestination };
  for (const node of await listVaultSubfolderNames(vault, 'chain')) {
    if (!isSubscribedToChain(member, node)) continue;
    const found = await detectSignedManifestOnlyAtMember(vault, copy, node);
    if (found instanceof VaultOutdated) return found;
  }
  return undefined;
}

/**
 * Checks whether a member has signed manifests of a chain that the vault is missing. Manifests are linked, so checking
 * the member's newest is enough. Undefined if that manifest is not validly signed, because a third party wrote it.
 */
export async function detectSignedManifestOnlyAtMember(
  vault: Vault,
  session: MemberCopy,
  node: string,
): Promise<VaultOutdated | MemberFault | undefined> {
  const newest = await findNewestUnreceiptedManifestAtMember(session, node);
  if (newest === undefined) return undefined;
  const { key, bytes } = newest;
  // Read our manifest after the member's, because a concurrent delivery may have just stored the member's copy.
  const ours = await vault.get(key);
  if (ours !== undefined && Buffer.compare(ours, bytes) === 0) return undefined;
  const signer = tryOrUndefined(() => parseCanonicalDocument(key, bytes, ChainManifest).signer, NotADocument);
  if (signer === undefined) return undefined;
  const ownKey = await vault.get(getPublicKeyObjectKey(signer));
  // Fall back to the member's copy of the key: a vault restored from before a key rotation lacks the newer key.
  const publicKey = ownKey ?? (await session.readDocumentFromDestination(getPublicKeyObjectKey(signer)));
  const signature = await session.readDocumentFromDestination(getSignatureKey(key, sha256(bytes)));
  if (publicKey === undefined || signature === undefined || !matchesKeyFingerprint(signer, publicKey)) return undefined;
  if (!verifySignature(Buffer.from(publicKey).toString(), bytes, signature)) return undefined;
  return ownKey === undefined ? createForeignHistoryFault(session.url, key) : new VaultOutdated(session.url, key);
}

/** Finds the member's newest manifest beyond the receipts, by exponential search. One read if there is none. */
async function findNewestUnreceiptedManifestAtMember(
  session: MemberCopy,
  node: string,
): Promise<{ readonly key: string; readonly bytes: Uint8Array } | undefined> {
  let newest: { key: string; bytes: Uint8Array } | undefined;
  await probeNewestNumber(async (seq) => {
    const key = getChainManifestKey(node, seq);
    const bytes = await session.readDocumentFromDestination(key);
    if (bytes !== undefined) newest = { key, bytes };
    return bytes !== undefined;
  }, session.cursors[node]?.seq);
  return newest;
}

/** Says what one member's copy has shown. Resolves to what any member's has shown. */
export type ReportComparison = (found?: VaultOutdated) => Promise<VaultOutdated | undefined>;

/** A member that answers later than this does not hold up the others. */
const COMPARISON_WAIT_MS = 2_000;

/**
 * Lets deliveries that start together wait for each other's comparisons. If one member is ahead, a member that lacks
 * those runs must not get this vault's own in their place: it could never follow the others again.
 */
export function shareComparisons(members: readonly Member[]): (member: Member) => ReportComparison {
  const pending = new Set(members.filter(({ check }) => check?.reads === true));
  const { promise: done, resolve } = Promise.withResolvers<void>();
  const timer = setTimeout(resolve, pending.size === 0 ? 0 : COMPARISON_WAIT_MS);
  let outdated: VaultOutdated | undefined;
  return (member) => async (found) => {
    outdated ??= found;
    pending.delete(member);
    if (pending.size === 0) {
      clearTimeout(timer);
      resolve();
    }
    await done;
    return outdated;
  };
}
