import { ChainAgreement, type ChainManifest, ChainRecord, HistoryDamaged } from '#core/chain/chain.ts';
import type { StoredObject, Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { createCachedView } from '../access/cached-view.ts';
import { type Attempt, getAgreementKey, getChainManifestKey, parseKeyNumber } from '../layout/layout.ts';
import { type Document, readDocument } from '../logs/documents.ts';
import { HISTORY, readSealedManifest } from '../logs/manifest-log.ts';

export interface HistoryEntry {
  readonly record: Document<ChainRecord>;
  /** Number of the manifest that added the record. */
  readonly seq: number;
  /** False if a later manifest says that a reorganisation removed these blocks. */
  readonly canonical: boolean;
}

export interface History {
  /** In the order in which they were sealed. */
  readonly entries: readonly HistoryEntry[];
  /** Oldest first. */
  readonly manifests: readonly Document<ChainManifest>[];
  readonly head: Document<ChainManifest> | undefined;
  /** The manifests that took records out of the chain, oldest first. */
  readonly reorganisations: readonly ChainManifest[];
}

/** Records to read at once: enough to hide the latency of a bucket. */
const READ_CONCURRENCY = 16;

/**
 * Reads all manifests and finds the valid records. With `lastSeq`, returns the history as of that manifest, even if its
 * blocks have been orphaned since. Rejects with `ChainDamaged` or `HistoryDamaged`. `omitted`: the keys of manifests and
 * records to leave out, which makes the result fit only for display.
 */
export async function readHistory(
  vault: Vault,
  node: string,
  lastSeq = Number.POSITIVE_INFINITY,
  omitted: ReadonlySet<string> = new Set(),
): Promise<History> {
  const listed = await withListedSignatures(vault, node, lastSeq);
  const manifests: Document<ChainManifest>[] = [];
  for (let first = 1; ; first += READ_CONCURRENCY) {
    const seqs = Array.from({ length: READ_CONCURRENCY }, (_, n) => first + n).filter(
      (seq) => !omitted.has(getChainManifestKey(node, seq)),
    );
    const page = await Promise.all(
      seqs.map(async (seq) => (seq > lastSeq ? undefined : readSealedManifest(listed, HISTORY, node, seq))),
    );
    const end = page.indexOf(undefined);
    for (const each of end === -1 ? page : page.slice(0, end)) if (each !== undefined) manifests.push(each);
    if (end !== -1) break;
  }
  const orphanedDigests = new Set(manifests.flatMap(({ value }) => value.orphaned.map(({ sha256 }) => sha256)));
  const cited = manifests.flatMap(({ value }) => value.records.map((each) => ({ ...each, seq: value.seq })));
  const readEntry = async ({ key, sha256, seq }: (typeof cited)[number]): Promise<HistoryEntry> => ({
    record: await readCitedRecord(vault, key, sha256),
    seq,
    canonical: !orphanedDigests.has(sha256),
  });
  const entries = await mapConcurrent(
    cited.filter(({ key }) => !omitted.has(key)),
    readEntry,
    READ_CONCURRENCY,
  );
  const reorganisations = manifests.map(({ value }) => value).filter(({ orphaned }) => orphaned.length > 0);
  return { entries, manifests, head: manifests.at(-1), reorganisations };
}

/** Wraps a vault so that one listing shows which signatures exist. It asks for any other, which may be newer. */
async function withListedSignatures(vault: Vault, node: string, lastSeq: number): Promise<Vault> {
  const listed = new Map<string, StoredObject>();
  for await (const object of vault.list(HISTORY.getPrefix(node))) {
    if ((parseKeyNumber(object.key) ?? 0) >= lastSeq) break;
    listed.set(object.key, object);
  }
  return createCachedView(vault, { stat: async (key) => listed.get(key) ?? vault.stat(key) });
}

/** The records whose blocks are part of the chain, from genesis on. */
export const getCanonicalRecords = ({ entries }: Pick<History, 'entries'>): readonly ChainRecord[] =>
  entries.filter(({ canonical }) => canonical).map(({ record }) => record.value);

/** Reads a record and checks it against the digest in the manifest. Rejects with `HistoryDamaged`. */
export async function readCitedRecord(vault: Vault, key: string, sha256: string): Promise<Document<ChainRecord>> {
  const record = await readDocument(vault, key, ChainRecord);
  if (record !== undefined && record.sha256 === sha256) return record;
  throw new HistoryDamaged(
    record === undefined ? `${key} is missing` : `${key} has changed since it was stored`,
    'Put the original file back, from a member’s bucket or an older version of the object.',
  );
}

/** Reads the end block that an attempt agreed on. Undefined if it has not agreed on one yet. */
export const readAgreement = (vault: Vault, attempt: Attempt): Promise<Document<ChainAgreement> | undefined> =>
  readDocument(vault, getAgreementKey(attempt), ChainAgreement);
