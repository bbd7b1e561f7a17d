import * as z from 'zod';
import type { ChainManifest } from '#core/chain/chain.ts';
import { defineError } from '#core/errors.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { matchesKeyFingerprint, verifySignature } from '#io/crypto/signatures.ts';
import { createSeqRange } from '../access/concurrency.ts';
import { listFolderNames } from '../access/listing.ts';
import { FORKS_PREFIX, getEndorsementKey, getPublicKeyObjectKey, getSignatureKey } from '../layout/layout.ts';
import { type Document, readDocument, readIfIntact } from '../logs/documents.ts';
import { findAcceptedGap } from '../logs/gaps.ts';
import { type ManifestLog, SETS } from '../logs/manifest-log.ts';
import { findNewestNumber, probeNewestNumber, toLog } from '../logs/numbered.ts';
import { checkTrustedSignature, UNKNOWN_SIGNER_REMEDY } from '../logs/trust.ts';
import { isAsSigned } from '../members/compare-logs.ts';

/** Nothing was taken from this copy. */
export const CatchUpRefused = defineError('CatchUpRefused', 'violation');

/** The copy continues a branch that an earlier catch-up has set aside. */
export const CopyOnOldBranch = defineError('CopyOnOldBranch', 'refused', (url: string, fork: string) => [
  `${url} has the backups that were set aside in ${fork}, and not those that replaced them`,
  'Keep its files, and use an empty location in its place.',
]);

/** Another copy of the vault. A member's store cannot be listed, and has only chains. */
export interface Copy {
  readonly vault: Vault;
  readonly isMember: boolean;
  /** It shows the chosen versions of a bucket, whose manifests are verified. One that it lacks is lost for good. */
  readonly isRecovered?: boolean;
  /** Nothing that the bucket has received since this time counts. */
  readonly asOf?: string | undefined;
}

/** A backup that a copy has, or had, and that is not brought back. */
export const LeftOutBackup = z.object({
  backup: z.string(),
  slot: z.string().optional(),
  /**
   * - `damaged`: one of its files has no version with the right digest
   * - `cold`: one of its files must be thawed first
   * - `expired`: it has a tombstone, but its files still have versions
   * - `later`: it was stored after `asOf`
   * - `set-aside`: an earlier `catch-up` has moved it to `forks/`
   * - `other-history`: it is not linked to the manifests that were taken
   * - `unknown-key`, `unsigned`: no version of its manifest has a signature of a trusted key
   */
  reason: z.enum(['damaged', 'cold', 'expired', 'later', 'set-aside', 'other-history', 'unknown-key', 'unsigned']),
  /** When the store received the tombstone of an expired backup, or the manifest of any other. */
  at: z.string().optional(),
});
export type LeftOutBackup = z.infer<typeof LeftOutBackup>;

export type AnyManifest = Manifest | ChainManifest;

/** A log of which the copy has manifests that the vault lacks. */
export interface Branches {
  readonly log: ManifestLog<AnyManifest>;
  readonly node: string;
  /** The number of the last manifest that both have; 0 if there is none. */
  readonly common: number;
  /** The manifests after it, oldest first. `own` is empty unless the vault has forked. `theirs` are verified. */
  readonly own: readonly Document<AnyManifest>[];
  readonly theirs: readonly Document<AnyManifest>[];
}

export interface BranchContext {
  readonly vault: Vault;
  readonly copy: Copy;
  readonly network: string;
  /** Trusted keys by fingerprint. Keys that one of them endorses in the copy are added. */
  readonly trust: Map<string, string>;
  /** Collects the copy's public keys, endorsements and accepted gaps that its manifests need. */
  readonly keysNeeded: Set<string>;
  readonly signal: AbortSignal;
}

/** Undefined if the vault has all of the copy's manifests. Rejects with `CatchUpRefused` or `CopyOnOldBranch`. */
export async function readBranches(
  context: BranchContext,
  log: ManifestLog<AnyManifest>,
  node: string,
): Promise<Branches | undefined> {
  const { vault, copy, signal } = context;
  const numbered = toLog(log.getPrefix(node));
  const exists = async (n: number) => (await copy.vault.get(numbered.keyOf(n))) !== undefined;
  const theirHead = await (copy.isMember ? probeNewestNumber(exists) : findNewestNumber(copy.vault, numbered));
  const ownHead = await findNewestNumber(vault, numbered);
  let common = Math.min(ownHead, theirHead);
  while (common > 0 && !(await isCommonManifest(context, log, node, common))) common -= 1;
  if (common === theirHead) return undefined;
  await assertBranchNotSetAside(vault, copy.vault, log.getKey(node, common + 1));

  const lost = new Set<number>();
  const isLostForGood = async (seq: number) =>
    copy.isRecovered === true ? !(await exists(seq)) : isInAcceptedGap(context, log, node, seq);
  const readBranch = async (from: Vault, head: number) => {
    const read = (seq: number) =>
      requireIntact(from, log, node, seq).catch(async (error: unknown) => {
        const isFaultOfCopy = error instanceof CatchUpRefused && from === copy.vault;
        if (!isFaultOfCopy || !(await isLostForGood(seq))) throw error;

        lost.add(seq);
        return [];
      });
    return (await mapConcurrent(createSeqRange(head).slice(common), read)).flat();
  };
  const [own, theirs] = await Promise.all([readBranch(vault, ownHead), readBranch(copy.vault, theirHead)]);
  let previous = common === 0 ? null : (await requireIntact(vault, log, node, common)).sha256;
  const signers = new Set<string>();
  const others: Document<AnyManifest>[] = [];
  for (const manifest of theirs) {
    signal.throwIfAborted();
    const { key, value, sha256 } = manifest;
    const isLinked = value.previous === previous || lost.has(value.seq - 1);
    if (!isLinked || value.network !== context.network || log.getKey(value.node, value.seq) !== key)
      throw new CatchUpRefused(`${key} in ${copy.vault.url} does not continue this history`, 'Use another copy.');

    // Each key may endorse the next, so the first manifest of each is verified in order.
    if (signers.has(value.signer)) others.push(manifest);
    else await assertSignedByTrustedKey(context, manifest);
    signers.add(value.signer);
    previous = sha256;
  }

  await mapConcurrent(others, (manifest) => assertSignedByTrustedKey(context, manifest));
  return { log, node, common, own, theirs };
}

/** If the copy has lost a manifest, the next one still has its digest. */
async function isCommonManifest(
  context: BranchContext,
  log: ManifestLog<AnyManifest>,
  node: string,
  seq: number,
): Promise<boolean> {
  const { vault, copy } = context;
  if (await hasSameBytes(vault, copy.vault, log.getKey(node, seq))) return true;
  if (!(await isInAcceptedGap(context, log, node, seq))) return false;

  const own = await readIfIntact(vault, log.getKey(node, seq), log.schema);
  const next = await readIfIntact(copy.vault, log.getKey(node, seq + 1), log.schema);
  return own !== undefined && next?.value.previous === own.sha256;
}

/** Whether the copy lacks this manifest, and has a trusted acceptance of that. The vault then needs the acceptance too. */
async function isInAcceptedGap(
  context: BranchContext,
  log: ManifestLog<AnyManifest>,
  node: string,
  seq: number,
): Promise<boolean> {
  const { copy, network, trust, keysNeeded } = context;
  if (log !== SETS || (await copy.vault.stat(log.getKey(node, seq))) !== undefined) return false;

  const gap = await findAcceptedGap({ vault: copy.vault, network, trust }, node, seq);
  if (gap === undefined) return false;

  await assertSignedByTrustedKey(context, gap);
  for (const key of listSignedKeys(gap)) keysNeeded.add(key);
  return true;
}

export const listSignedKeys = ({ key, sha256 }: Document<unknown>): string[] => [getSignatureKey(key, sha256), key];

export async function hasSameBytes(one: Vault, other: Vault, key: string, otherKey = key): Promise<boolean> {
  const [a, b] = await Promise.all([one.get(key), other.get(otherKey)]);
  return a !== undefined && b !== undefined && Buffer.compare(a, b) === 0;
}

/** Without this, two copies on different branches would replace each other in turn. */
async function assertBranchNotSetAside(vault: Vault, copy: Vault, firstKey: string): Promise<void> {
  for (const id of await listFolderNames(vault, 'forks')) {
    const fork = `${FORKS_PREFIX}${id}`;
    if (await hasSameBytes(copy, vault, firstKey, `${fork}/${firstKey}`)) throw new CopyOnOldBranch(copy.url, fork);
  }
}

/** A damaged manifest must not be taken for the start of a branch. */
async function requireIntact(vault: Vault, log: ManifestLog<AnyManifest>, node: string, seq: number) {
  const key = log.getKey(node, seq);
  const manifest = (await isAsSigned(vault, key, await vault.get(key)))
    ? await readDocument(vault, key, log.schema)
    : undefined;
  if (manifest !== undefined) return manifest;
  throw new CatchUpRefused(
    `${key} in ${vault.url} is missing, or has changed since it was stored`,
    'Put the original file back from another copy, and run this again.',
  );
}

export async function assertSignedByTrustedKey(
  context: BranchContext,
  { key, value: { signer }, bytes }: Document<{ readonly signer: string }>,
): Promise<void> {
  const { vault } = context.copy;
  if (!context.trust.has(signer)) await trustKeyIfEndorsed(context, signer);
  context.keysNeeded.add(getPublicKeyObjectKey(signer));
  const result = await checkTrustedSignature(vault, context.trust, { key, bytes }, signer);
  if (result === 'untrusted')
    throw new CatchUpRefused(`${key} in ${vault.url} is signed by ${signer}, an unknown key`, UNKNOWN_SIGNER_REMEDY);
  if (result !== 'good')
    throw new CatchUpRefused(`the signature of ${key} in ${vault.url} is ${result}`, 'Use another copy.');
}

/** A vault from before a key rotation knows the newer key only through the copy. */
async function trustKeyIfEndorsed({ copy: { vault }, trust, keysNeeded }: BranchContext, fingerprint: string) {
  const pem = await vault.get(getPublicKeyObjectKey(fingerprint));
  if (pem === undefined || !matchesKeyFingerprint(fingerprint, pem)) return;
  for (const [by, endorser] of trust) {
    const signature = await vault.get(getEndorsementKey(fingerprint, by));
    if (signature === undefined || !verifySignature(endorser, pem, signature)) continue;
    trust.set(fingerprint, Buffer.from(pem).toString());
    keysNeeded.add(getEndorsementKey(fingerprint, by));
    return;
  }
}
