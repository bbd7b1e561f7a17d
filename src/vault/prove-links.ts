import type { KnownLog } from '../core/checkpoint.ts';
import { type Finding, violation } from '../core/proof.ts';
import { ChainDamaged, type Tombstone } from '../core/sets/manifest.ts';
import type { Vault } from '../core/vault.ts';
import { type Document, NotADocument, readDocument, UnknownFormat } from './documents.ts';
import { manifestKey, manifestsPrefix, numberOf, signatureKey, tombstoneKey, tombstonesPrefix } from './layout.ts';
import { type Log, type ManifestFields, SETS } from './links.ts';
import { readTombstone, type StoredManifest } from './manifests.ts';
import { numbersToProve } from './numbered.ts';
import { sideBySide } from './side-by-side.ts';
import { checkSigned, type Trust } from './trust.ts';

/** One number of a log: its manifest, if it could be read, and what is wrong with it. */
export interface LogEntry {
  readonly seq: number;
  readonly manifest: StoredManifest | undefined;
  /** Absent if its signature or citation is wrong. Without a public key it is as uncertain as the manifest. */
  readonly tombstone: Document<Tombstone> | undefined;
  readonly findings: readonly Finding[];
}

interface ProvenLog {
  readonly entries: readonly LogEntry[];
  /** About the log as a whole. */
  readonly findings: readonly Finding[];
}

/** What an earlier proof has found good. */
export interface Known<T> {
  readonly log: T;
  /** Whether an object was written since then. */
  readonly isNew: (key: string) => boolean;
}

/**
 * Proves the log of a node's sets: numbered without a gap from 1, each manifest signed by a trusted key and citing the
 * one before it. Missing manifests at the end show only if the newest one is known from elsewhere. `known`: reads only
 * what came after it.
 */
export async function proveLog(
  vault: Vault,
  node: string,
  network: string | undefined,
  trust: Trust,
  known?: Known<KnownLog>,
): Promise<ProvenLog> {
  const manifests = known?.log.manifests ?? [];
  const seqs = await numbersToProve(vault, manifestsPrefix(node));
  const head = seqs.at(-1) ?? 0;
  const entries: LogEntry[] = [];
  const context: ProofContext = { vault, node, network, trust, slots: slotsOf(manifests) };
  const after = seqs.filter((seq) => seq > manifests.length);
  let before: Cited | undefined = manifests.at(-1);
  for (const read of await sideBySide(after, (seq) => readEntry(context, seq))) {
    entries.push(inPlace(context, read, before));
    before = read.manifest;
  }
  const expired = seqs.filter((seq) => seq <= manifests.length && known?.isNew(tombstoneKey(node, seq)) === true);
  const ofExpired = await sideBySide(expired, (seq) => readEntry(context, seq));
  const findings = ofExpired.flatMap(({ own, ofTombstone }) => [...own, ...ofTombstone]);
  findings.push(...proveFirst(seqs, manifestKey(node, 0)), ...(await orphanedTombstones(vault, node, head)));
  return { entries, findings };
}

/** No manifest has the number 0. `zero`: its key. */
export const proveFirst = (seqs: readonly number[], zero: string): Finding[] =>
  seqs[0] === 0 ? [violation('MANIFEST_FOREIGN', zero, `${zero} is not a manifest: they are numbered from 1`)] : [];

export const slotsOf = (manifests: KnownLog['manifests']): Map<string, number> =>
  new Map(manifests.map(({ slot }, n) => [slot, n + 1]));

/** The manifest that the next one must cite. */
type Cited = Pick<StoredManifest, 'sha256'>;

export interface ProofContext {
  readonly vault: Vault;
  readonly node: string;
  readonly network: string | undefined;
  readonly trust: Trust;
  /** Slots so far, with the number of their manifest. */
  readonly slots: Map<string, number>;
}

/** Proves one manifest. `before` is the one that it must cite, if that could be read. */
export async function proveEntry(
  context: ProofContext,
  seq: number,
  before: StoredManifest | undefined,
): Promise<LogEntry> {
  return inPlace(context, await readEntry(context, seq), before);
}

type Alone = Omit<LogEntry, 'findings'> & {
  readonly own: readonly Finding[];
  readonly ofTombstone: readonly Finding[];
};

/** Proves everything that does not need the manifest before it. */
async function readEntry(context: ProofContext, seq: number): Promise<Alone> {
  const { manifest, findings: own } = await proveManifest(context, SETS, seq);
  if (manifest === undefined) return { seq, manifest, tombstone: undefined, own, ofTombstone: [] };
  return { seq, manifest, own, ...(await provenTombstone(context, manifest)) };
}

function inPlace(context: ProofContext, read: Alone, before: Cited | undefined): LogEntry {
  const { seq, manifest, tombstone, own, ofTombstone } = read;
  return {
    seq,
    manifest,
    tombstone,
    findings: [...own, ...provePlace(context, manifest, seq, before), ...ofTombstone],
  };
}

/** Fields that say where a manifest belongs. */
interface Chained extends ManifestFields {
  readonly network: string;
  readonly previous: string | null;
  readonly signer: string;
}

/** Proves number, node and signature of a manifest, without the one before it. */
export async function proveManifest<M extends Chained>(
  context: ProofContext,
  log: Log<M>,
  seq: number,
): Promise<{ readonly manifest: Document<M> | undefined; readonly findings: Finding[] }> {
  const { vault, node } = context;
  const key = log.keyOf(node, seq);
  const findings: Finding[] = [];
  const manifest = await orFinding(findings, key, () => readDocument(vault, key, log.schema));
  if (manifest === undefined) {
    if (findings.length === 0)
      findings.push(violation('MANIFEST_MISSING', key, `${key} is missing, but newer manifests exist`));
    return { manifest, findings };
  }
  const { value } = manifest;
  if (
    value.seq !== seq ||
    value.node !== node ||
    (context.network !== undefined && value.network !== context.network)
  ) {
    const text = `${key} holds manifest ${value.seq} of ${value.node} in ${value.network}: moved or replayed`;
    findings.push(violation('MANIFEST_FOREIGN', key, text));
  }
  findings.push(...(await proveSignature(context, manifest, value.signer)));
  return { manifest, findings };
}

/** Proves that a manifest cites the one before it, and that no other has its slot. Call it oldest first. */
export function provePlace<M extends Chained>(
  { slots }: Pick<ProofContext, 'slots'>,
  manifest: Document<M> | undefined,
  seq: number,
  before: Cited | undefined,
): Finding[] {
  if (manifest === undefined) return [];
  const { key, value } = manifest;
  const findings: Finding[] = [];
  const cited = before === undefined && seq === 1 ? null : before?.sha256;
  if (cited !== undefined && value.previous !== cited) {
    findings.push(violation('CHAIN_BROKEN', key, `${key} does not cite the manifest before it`));
  }
  const twin = slots.get(value.slot);
  if (twin !== undefined)
    findings.push(violation('SLOT_TWICE', key, `slot ${value.slot} was sealed twice, as ${twin} and as ${seq}`));
  slots.set(value.slot, seq);
  return findings;
}

async function provenTombstone(
  context: ProofContext,
  manifest: StoredManifest,
): Promise<Pick<Alone, 'tombstone' | 'ofTombstone'>> {
  const { network, node, seq } = manifest.value;
  const key = tombstoneKey(node, seq);
  const own: Finding[] = [];
  const tombstone = await orFinding(own, key, () => readTombstone(context.vault, node, seq));
  if (tombstone !== undefined) {
    own.push(...(await proveSignature(context, tombstone, tombstone.value.signer)));
    const said = tombstone.value;
    if (said.manifest !== manifest.sha256 || said.seq !== seq || said.node !== node || said.network !== network) {
      own.push(violation('TOMBSTONE_FOREIGN', key, `${key} is about another manifest`));
    }
  }
  return { tombstone: own.some(({ level }) => level === 'violation') ? undefined : tombstone, ofTombstone: own };
}

/** Code of findings about a signer whose key was not given, and that no given key endorses. */
export const SIGNER_UNTRUSTED = 'SIGNER_UNTRUSTED';

export async function proveSignature(
  { vault, trust }: Pick<ProofContext, 'vault' | 'trust'>,
  document: { readonly key: string; readonly bytes: Uint8Array },
  signer: string,
): Promise<Finding[]> {
  const { key, bytes } = document;
  const checked = await checkSigned(vault, trust, signer, bytes, (digest) => signatureKey(key, digest));
  if (checked === 'good') return [];
  if (checked === 'missing') return [violation('SIGNATURE_MISSING', key, `${key} has no signature over its bytes`)];
  if (checked === 'wrong')
    return [violation('SIGNATURE_WRONG', key, `the signature of ${key} does not match its bytes`)];
  if (trust.size > 0)
    return [violation(SIGNER_UNTRUSTED, key, `${key} is signed by ${signer}, which no given key endorses`)];
  const text = `${key}: no public key was given, so its signature proves nothing`;
  return [{ level: 'unknown', code: 'NO_PUBLIC_KEY', about: key, text }];
}

async function orphanedTombstones(vault: Vault, node: string, head: number): Promise<Finding[]> {
  const found: Finding[] = [];
  for await (const { key } of vault.list(tombstonesPrefix(node))) {
    const seq = numberOf(key);
    if (seq !== undefined && seq > head) {
      found.push(violation('MANIFEST_MISSING', key, `${key} exists, but manifest ${seq} is missing`));
    }
  }
  return found;
}

/** Reads a document, and adds a finding if it cannot be read. Throws other errors, such as a silent vault. */
export async function orFinding<T>(findings: Finding[], about: string, read: () => Promise<T>): Promise<T | undefined> {
  try {
    return await read();
  } catch (error) {
    if (error instanceof NotADocument || error instanceof ChainDamaged) {
      findings.push(violation('DOCUMENT_DAMAGED', about, error.message));
    } else if (error instanceof UnknownFormat) {
      findings.push({ level: 'unknown', code: 'FORMAT_UNKNOWN', about, text: error.message });
    } else throw error;
    return undefined;
  }
}
