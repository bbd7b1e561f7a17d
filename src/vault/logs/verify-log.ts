import type * as z from 'zod';
import { tryParseJson } from '#core/parsing/json.ts';
import { ChainDamaged, type Tombstone } from '#core/sets/manifest.ts';
import { ObjectTooLarge, type Vault } from '#core/vault.ts';
import type { KnownLog } from '#core/verify/checkpoint.ts';
import { isColdFinding } from '#core/verify/cold.ts';
import { createUnknownFinding, createViolation, type Finding } from '#core/verify/proof.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { toColdFindings } from '../access/cold.ts';
import {
  getManifestKey,
  getManifestsPrefix,
  getTombstoneKey,
  getTombstonesPrefix,
  parseKeyNumber,
} from '../layout/layout.ts';
import { type Document, listUnknownFeatures, NotADocument, readDocument, UnknownFormat } from './documents.ts';
import { findAcceptedGap, toAcceptedGapNote } from './gaps.ts';
import { withListedTombstones } from './listed-tombstones.ts';
import { type ManifestFields, type ManifestLog, SETS } from './manifest-log.ts';
import { readTombstone, type StoredManifest } from './manifests.ts';
import { listDocumentNumbers, type NumberedKeys } from './numbered.ts';
import { checkTrustedSignature, type EvidenceReader } from './trust.ts';

/** One number of a log: its manifest, if it could be read, and what is wrong with it. */
export interface LogEntry {
  readonly seq: number;
  readonly manifest: StoredManifest | undefined;
  /** Absent if the tombstone's signature or manifest digest is wrong. Unverified if no public key was given. */
  readonly tombstone: Document<Tombstone> | undefined;
  readonly findings: readonly Finding[];
}

export interface VerifiedLog {
  readonly entries: readonly LogEntry[];
  /** Problems with the manifest log as a whole, rather than with one manifest. */
  readonly findings: readonly Finding[];
}

/** What an earlier verification has found valid. */
export interface CheckpointBaseline<T> {
  readonly log: T;
  /** Whether the object with this key was written after the checkpoint. */
  readonly isNew: (key: string) => boolean;
}

/**
 * Verifies a node's manifest log: numbered from 1 without a gap that is not accepted, each manifest signed by a trusted key and citing the
 * one before it. Missing manifests at the end show only if the newest one is known from elsewhere. `known`: reads only
 * what came after it.
 */
export async function verifyManifestLog(
  context: VerifyContext,
  known?: CheckpointBaseline<KnownLog>,
): Promise<VerifiedLog> {
  const { vault, node } = context;
  const manifests = known?.log.manifests ?? [];
  const seqs = await listDocumentNumbers(vault, getManifestsPrefix(node));
  const head = seqs.at(-1) ?? 0;
  const entries: LogEntry[] = [];
  const slots = mapSlotsToSeqs(manifests);
  const after = seqs.filter((seq) => seq > manifests.length);
  let before: PreviousManifestDigest | undefined = manifests.at(-1);
  const listed = await withListedTombstones(vault, node, Math.min(manifests.length, head) + 1);
  for (const read of await mapConcurrent(after, (seq) => verifyStoredEntry({ ...context, vault: listed }, seq))) {
    entries.push(addLinkCheckToEntry(read, before, slots));
    before = read.manifest;
  }
  const expired = seqs.filter((seq) => seq <= manifests.length && known?.isNew(getTombstoneKey(node, seq)) === true);
  const ofExpired = await mapConcurrent(expired, (seq) => verifyStoredEntry(context, seq));
  const findings = ofExpired.flatMap(({ own, ofTombstone }) => [...own, ...ofTombstone]);
  findings.push(
    ...reportManifestNumberZero(seqs, getManifestKey(node, 0)),
    ...(await findTombstonesAfter(listed, node, head)),
  );
  return withoutAcceptedGaps(context, { entries, findings });
}

/** Replaces the entries of missing manifests by a note about the whole log, if an operator has accepted their gap. */
export async function withoutAcceptedGaps(context: VerifyContext, log: VerifiedLog): Promise<VerifiedLog> {
  const gaps = await mapConcurrent(log.entries, async ({ seq, findings }) =>
    findings.some(({ code }) => code === 'MANIFEST_MISSING') ? findAcceptedGap(context, context.node, seq) : undefined,
  );
  const notes = new Map(gaps.flatMap((gap) => (gap === undefined ? [] : [[gap.key, toAcceptedGapNote(gap)] as const])));
  return {
    entries: log.entries.filter((_, index) => gaps[index] === undefined),
    findings: [...log.findings, ...notes.values()],
  };
}

/** Reports a manifest with the number 0, because numbering starts at 1. `zeroKey` is that manifest's key. */
export const reportManifestNumberZero = (seqs: readonly number[], zeroKey: string): Finding[] =>
  seqs[0] === 0
    ? [createViolation('MANIFEST_FOREIGN', zeroKey, `${zeroKey} is not a manifest: they are numbered from 1`)]
    : [];

/** Maps each slot seen so far to the number of its manifest, to detect two manifests for one slot. */
export const mapSlotsToSeqs = (manifests: KnownLog['manifests']): Map<string, number> =>
  new Map(manifests.map(({ slot }, n) => [slot, n + 1]));

/** The manifest that the next one must cite. */
type PreviousManifestDigest = Pick<StoredManifest, 'sha256'>;

export interface VerifyContext extends EvidenceReader {
  readonly node: string;
}

/** Verifies one manifest. `before` is the previous manifest, if readable. */
export async function verifyLogEntry(context: VerifyContext, seq: number, before?: StoredManifest): Promise<LogEntry> {
  return addLinkCheckToEntry(await verifyStoredEntry(context, seq), before, new Map());
}

type UnlinkedEntry = Omit<LogEntry, 'findings'> & {
  readonly own: readonly Finding[];
  readonly ofTombstone: readonly Finding[];
};

/** Reads a manifest and its tombstone, and runs the checks that do not need the previous manifest. */
async function verifyStoredEntry(context: VerifyContext, seq: number): Promise<UnlinkedEntry> {
  const { manifest, findings: own } = await verifyManifestOrigin(context, SETS, seq);
  if (manifest === undefined) return { seq, manifest, tombstone: undefined, own, ofTombstone: [] };
  return { seq, manifest, own, ...(await verifyTombstone(context, manifest)) };
}

function addLinkCheckToEntry(
  { own, ofTombstone, ...entry }: UnlinkedEntry,
  before: PreviousManifestDigest | undefined,
  slots: Map<string, number>,
): LogEntry {
  const ofLink = verifyManifestLink(slots, entry.manifest, entry.seq, before);
  return { ...entry, findings: [...own, ...ofLink, ...ofTombstone] };
}

/** Fields that say where a manifest belongs. */
interface LinkedManifestFields extends ManifestFields {
  readonly network: string;
  readonly previous: string | null;
  readonly signer: string;
}

const isInPlace = (
  value: Pick<LinkedManifestFields, 'network' | 'node' | 'seq'>,
  { network = value.network, node }: Pick<VerifyContext, 'network' | 'node'>,
  seq: number,
): boolean => value.seq === seq && value.node === node && value.network === network;

/** Verifies a manifest's number, node and signature. Does not check its link to the previous manifest. */
export async function verifyManifestOrigin<M extends LinkedManifestFields>(
  context: VerifyContext,
  log: ManifestLog<M>,
  seq: number,
): Promise<{ readonly manifest: Document<M> | undefined; readonly findings: Finding[] }> {
  const { vault, node } = context;
  const key = log.getKey(node, seq);
  const { document: manifest, findings } = await readLogEntry(vault, key, log.schema, 'MANIFEST_MISSING', 'manifests');
  if (findings.some(({ code }) => code === 'FORMAT_UNKNOWN'))
    findings.push(...(await verifyNewerManifest(context, key)));
  if (manifest === undefined) return { manifest, findings };
  const { value } = manifest;
  if (!isInPlace(value, context, seq)) {
    const text = `${key} holds manifest ${value.seq} of ${value.node} in ${value.network}: moved or replayed`;
    findings.push(createViolation('MANIFEST_FOREIGN', key, text));
  }
  findings.push(...(await verifyDocumentSignature(context, manifest, value.signer)));
  return { manifest, findings };
}

/** A forger must not turn damage into "written by a newer release". Another format version may be signed otherwise. */
async function verifyNewerManifest(context: VerifyContext, key: string): Promise<Finding[]> {
  const bytes = await context.vault.get(key);
  const json = bytes && tryParseJson(bytes);
  if (bytes === undefined || listUnknownFeatures(json).length === 0) return [];
  return verifyDocumentSignature(context, { key, bytes }, String((json as { signer?: unknown }).signer));
}

/** Verifies that a manifest cites the one before it, and that no other has its slot. Call it oldest first. */
export function verifyManifestLink<M extends LinkedManifestFields>(
  slots: Map<string, number>,
  manifest: Document<M> | undefined,
  seq: number,
  before: PreviousManifestDigest | undefined,
): Finding[] {
  if (manifest === undefined) return [];
  const { key, value } = manifest;
  const findings: Finding[] = [];
  const cited = before === undefined && seq === 1 ? null : before?.sha256;
  if (cited !== undefined && value.previous !== cited) {
    findings.push(createViolation('CHAIN_BROKEN', key, `${key} does not refer to the manifest before it`));
  }
  const twin = slots.get(value.slot);
  if (twin !== undefined)
    findings.push(
      createViolation('SLOT_TWICE', key, `the backup for ${value.slot} was stored twice, as ${twin} and as ${seq}`),
    );
  slots.set(value.slot, seq);
  return findings;
}

async function verifyTombstone(
  context: VerifyContext,
  manifest: StoredManifest,
): Promise<Pick<UnlinkedEntry, 'tombstone' | 'ofTombstone'>> {
  const { network, node, seq } = manifest.value;
  const key = getTombstoneKey(node, seq);
  const own: Finding[] = [];
  const tombstone = await readOrAddFinding(own, key, () => readTombstone(context.vault, node, seq));
  if (tombstone !== undefined) {
    own.push(...(await verifyDocumentSignature(context, tombstone, tombstone.value.signer)));
    if (tombstone.value.manifest !== manifest.sha256 || !isInPlace(tombstone.value, { network, node }, seq)) {
      own.push(createViolation('TOMBSTONE_FOREIGN', key, `${key} is about another manifest`));
    }
  }
  const isUnusable = own.some((finding) => finding.level === 'violation' || isColdFinding(finding));
  return { tombstone: isUnusable ? undefined : tombstone, ofTombstone: own };
}

/** Code of findings about a signer whose key was not given, and that no given key endorses. */
export const SIGNER_UNTRUSTED = 'SIGNER_UNTRUSTED';

export async function verifyDocumentSignature(
  { vault, trust }: Pick<VerifyContext, 'vault' | 'trust'>,
  document: { readonly key: string; readonly bytes: Uint8Array },
  signer: string,
): Promise<Finding[]> {
  const { key } = document;
  const checked = await checkTrustedSignature(vault, trust, document, signer).catch(toColdFindings);
  if (Array.isArray(checked)) return checked;
  if (checked === 'good') return [];
  if (checked === 'missing')
    return [createViolation('SIGNATURE_MISSING', key, `${key} has no signature over its bytes`)];
  if (checked === 'wrong')
    return [createViolation('SIGNATURE_WRONG', key, `the signature of ${key} does not match its bytes`)];
  if (trust.size > 0) return [createViolation(SIGNER_UNTRUSTED, key, `${key} is signed by an unknown key, ${signer}`)];
  const text = `${key}: no public key was given, so its signature cannot be verified`;
  return [createUnknownFinding('NO_PUBLIC_KEY', key, text)];
}

export async function findTombstonesAfter(vault: Vault, node: string, head: number): Promise<Finding[]> {
  const found: Finding[] = [];
  for await (const { key } of vault.list(getTombstonesPrefix(node), getTombstoneKey(node, head), 1)) {
    if (key.startsWith(`${getTombstonesPrefix(node)}summaries/`)) break;
    const seq = parseKeyNumber(key);
    if (seq !== undefined)
      found.push(createViolation('MANIFEST_MISSING', key, `${key} exists, but manifest ${seq} is missing`));
  }
  return found;
}

/** Reads an entry that a log must have, because it has `newer` ones. Without a document, a finding says why. */
export async function readLogEntry<T>(vault: Vault, key: string, schema: z.ZodType<T>, code: string, newer: string) {
  const findings: Finding[] = [];
  const document = await readOrAddFinding(findings, key, () => readDocument(vault, key, schema));
  if (document === undefined && findings.length === 0)
    findings.push(createViolation(code, key, `${key} is missing, but newer ${newer} exist`));
  return { key, document, findings };
}

/** Reads every entry of an unsigned log, oldest first, each with the one before it. */
export async function readLogEntries<T>(vault: Vault, log: NumberedKeys, schema: z.ZodType<T>, newer: string) {
  const numbers = await listDocumentNumbers(vault, log.prefix);
  const read = await mapConcurrent(numbers, async (n) => ({
    n,
    ...(await readLogEntry(vault, log.keyOf(n), schema, 'LINK_MISSING', newer)),
  }));
  return read.map((entry, at) => ({ ...entry, before: read[at - 1]?.document }));
}

/** Reads a document, and adds a finding if it cannot be read. Throws other errors, such as an unreachable vault. */
export async function readOrAddFinding<T>(
  findings: Finding[],
  about: string,
  read: () => Promise<T>,
): Promise<T | undefined> {
  try {
    return await read();
  } catch (error) {
    if (error instanceof NotADocument || error instanceof ChainDamaged || error instanceof ObjectTooLarge) {
      findings.push(createViolation('DOCUMENT_DAMAGED', about, error.message));
    } else if (error instanceof UnknownFormat) {
      findings.push(createUnknownFinding('FORMAT_UNKNOWN', about, error.message));
    } else findings.push(...toColdFindings(error));
    return undefined;
  }
}
