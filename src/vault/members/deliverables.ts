import pLimit from 'p-limit';
import { ChainRecord, HistoryDamaged } from '../../core/chain/chain.ts';
import { LedgerholdError } from '../../core/errors.ts';
import type { Cursor, Deliverable } from '../../core/members/delivery.ts';
import type { Sha256 } from '../../core/names.ts';
import type { Vault } from '../../core/vault.ts';
import { sha256 } from '../../io/digest.ts';
import { isKeyOf, verifySignature } from '../../io/signatures.ts';
import { HISTORY } from '../chain/history.ts';
import { readDocument } from '../documents.ts';
import { InvalidKey } from '../keys.ts';
import { chainFileKey, endorsementsIn, FORMAT_KEY, numberOf, publicKeyKey, signatureKey } from '../layout.ts';
import { readSealed, readSealedWithSignature } from '../links.ts';
import { isOfChain } from '../uncited.ts';

/**
 * Everything that one manifest adds. The manifest comes last: without it, the rest is not part of the member's history.
 */
export interface DeliveryUnit {
  readonly node: string;
  readonly cursor: Cursor;
  /** SHA-256 of the manifest before it. */
  readonly previous: Sha256 | null;
  /** Fingerprint of the key that verifies it. */
  readonly signer: Sha256;
  readonly items: readonly Deliverable[];
}

/** Reads of manifests and what they cite: enough to hide the latency of a bucket. */
const READS_AT_ONCE = 16;

/**
 * Manifests to read ahead, with their documents. Reading one takes three round trips to the vault, and sealing it at
 * the member takes two. With eight, delivery never waits for a vault that is up to five times slower than the member.
 * They are kept in memory: at most 100 records each, or more after an import.
 */
const AHEAD = 8;

/**
 * Yields a chain's units after the manifest `after` (undefined: from the first), oldest first. Rejects with an error
 * for which `isDamage` is true, before the damaged unit: nothing after it may be delivered. Reads ahead only as many
 * units as it has found so far, because most deliveries need one.
 */
export async function* unitsAfter(
  vault: Vault,
  node: string,
  after: Pick<Cursor, 'seq' | 'sha256'> | undefined,
): AsyncGenerator<DeliveryUnit> {
  if (after !== undefined) await refuseOther(vault, node, after);
  const over = new AbortController();
  const read = limitedReads(over.signal);
  const ahead: Promise<DeliveryUnit | undefined>[] = [];
  const readOn = (from: number, count: number): void => {
    while (ahead.length < count) {
      const reading = readUnit(vault, node, from + ahead.length, read);
      reading.catch(() => {});
      ahead.push(reading);
    }
  };
  try {
    for (let [before, found] = [after, 0]; ; ) {
      const seq = (before?.seq ?? 0) + 1;
      readOn(seq, 1);
      const unit = await ahead.shift();
      if (unit === undefined) {
        if (await isEnd(vault, node, seq)) return;
        // It was sealed after we asked for it, and so may be the next ones.
        ahead.length = 0;
        continue;
      }
      if (unit.previous !== (before?.sha256 ?? null)) throw damaged(HISTORY.keyOf(node, seq));
      found += 1;
      readOn(seq + 1, Math.min(found, AHEAD));
      yield unit;
      before = unit.cursor;
    }
  } finally {
    // Stops the reads that nobody needs any more.
    over.abort();
  }
}

/**
 * Rejects if the vault no longer has the manifest that the member got, as after restoring an older or another vault.
 */
export async function refuseOther(vault: Vault, node: string, there: Pick<Cursor, 'seq' | 'sha256'>): Promise<void> {
  if ((await readSealed(vault, HISTORY, node, there.seq))?.sha256 !== there.sha256) {
    throw damaged(HISTORY.keyOf(node, there.seq));
  }
}

/** Whether the history ends before this number. Rejects with `HistoryDamaged` if only this manifest is missing. */
async function isEnd(vault: Vault, node: string, seq: number): Promise<boolean> {
  const key = HISTORY.keyOf(node, seq);
  // Lists from this number on, and not after it: it may have been sealed after we asked for it.
  for await (const there of vault.list(HISTORY.prefixOf(node), HISTORY.keyOf(node, seq - 1))) {
    if (numberOf(there.key) === undefined) continue;
    // This one may have been sealed meanwhile, together with a later one.
    if ((await vault.stat(key)) !== undefined) return false;
    throw damaged(key);
  }
  return true;
}

/** Whether an error means damaged objects, and so concerns one chain or one member and not the whole vault. */
export const isDamage = (error: unknown): error is LedgerholdError =>
  error instanceof InvalidKey ||
  (error instanceof LedgerholdError && (error.kind === 'violation' || error.kind === 'unknown'));

/** Runs a read when there is room for it. Rejects once nobody needs it. */
type Read = <T>(look: () => Promise<T>) => Promise<T>;

function limitedReads(over: AbortSignal): Read {
  const limit = pLimit(READS_AT_ONCE);
  return (look) =>
    limit(() => {
      over.throwIfAborted();
      return look();
    });
}

/** Undefined if there is no such manifest. */
async function readUnit(vault: Vault, node: string, seq: number, read: Read): Promise<DeliveryUnit | undefined> {
  const signed = await read(() => readSealedWithSignature(vault, HISTORY, node, seq));
  if (signed === undefined) return undefined;
  const { value, key, sha256: digest, bytes } = signed.link;
  if (value.node !== node || value.seq !== seq) throw damaged(key);
  const [agreement, ...records] = await Promise.all([
    read(() => bytesOf(vault, value.agreement)),
    ...value.records.map((each) => read(() => cited(vault, each))),
  ]);
  const files = records.map(({ value: { file } }): Deliverable => {
    return { key: chainFileKey(node, file.name), size: file.size, sha256: file.sha256, kind: 'file' };
  });
  const documents = records.map((record) => documentItem(record.key, record.bytes));
  const items: Deliverable[] = [
    ...files,
    ...documents,
    documentItem(value.agreement.key, agreement),
    { ...documentItem(signatureKey(key, digest), signed.signature), kind: 'seal' },
    { ...documentItem(key, bytes), kind: 'seal' },
  ];
  // Even if a manifest cites other files, only files of a chain's history may leave the vault.
  const stranger = items.find((item) => !isOfChain(node, item.key));
  if (stranger !== undefined) throw damaged(stranger.key);
  const cursor = { seq: value.seq, sha256: digest, sealedAt: value.sealedAt, block: value.head?.number ?? null };
  const ofThis = items.map((item) => ({ ...item, manifest: value.seq }));
  return { node, cursor, previous: value.previous, signer: value.signer, items: ofThis };
}

/** The format and the public keys with their endorsements. They make a member's copy a vault that can be verified. */
export async function* trustItems(vault: Vault): AsyncGenerator<Deliverable> {
  const format = await vault.get(FORMAT_KEY);
  if (format !== undefined) yield documentItem(FORMAT_KEY, format);
  for await (const { key } of vault.list('keys/')) {
    const [, fingerprint] = /^keys\/([0-9a-f]{64})\.pem$/.exec(key) ?? [];
    const endorsement = endorsementsIn(key);
    if (fingerprint === undefined && endorsement === undefined) continue;
    const bytes = await vault.get(key);
    if (bytes === undefined) continue;
    // Check the key before sending it, because a name proves nothing and what is sent cannot be taken back.
    const isPublic = fingerprint === undefined || isKeyOf(fingerprint, bytes);
    if (!isPublic || (endorsement !== undefined && !(await endorses(vault, endorsement, bytes)))) throw damaged(key);
    yield documentItem(key, bytes);
  }
}

async function endorses(
  vault: Vault,
  of: { fingerprint: string; by: string },
  signature: Uint8Array,
): Promise<boolean> {
  const [key, by] = [await vault.get(publicKeyKey(of.fingerprint)), await vault.get(publicKeyKey(of.by))];
  if (key === undefined || by === undefined || !isKeyOf(of.by, by)) return false;
  return verifySignature(Buffer.from(by).toString(), key, signature);
}

const documentItem = (key: string, bytes: Uint8Array): Deliverable => ({
  key,
  size: bytes.length,
  sha256: sha256(bytes),
  kind: 'document',
  bytes,
});

async function cited(vault: Vault, { key, sha256: digest }: { key: string; sha256: string }) {
  const record = await readDocument(vault, key, ChainRecord);
  if (record?.sha256 === digest) return record;
  throw damaged(key);
}

async function bytesOf(vault: Vault, { key, sha256: digest }: { key: string; sha256: string }): Promise<Uint8Array> {
  const bytes = await vault.get(key);
  if (bytes !== undefined && sha256(bytes) === digest) return bytes;
  throw damaged(key);
}

const damaged = (key: string): HistoryDamaged =>
  new HistoryDamaged(
    `${key} is missing, or has changed since it was sealed: nothing after it is delivered`,
    'Run `ledgerhold verify --all` and restore what it names from another copy.',
  );
