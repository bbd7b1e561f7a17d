import pLimit from 'p-limit';
import { ChainRecord, HistoryDamaged } from '#core/chain/chain.ts';
import { LedgerholdError } from '#core/errors.ts';
import type { Cursor, Deliverable } from '#core/members/delivery.ts';
import type { Sha256 } from '#core/names.ts';
import type { Vault } from '#core/vault.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { matchesKeyFingerprint, verifySignature } from '#io/crypto/signatures.ts';
import { listGenesisKeys, readEarlierGenesis, readStoredGenesis } from '../chain/genesis.ts';
import { isChainKey } from '../files/uncited.ts';
import { InvalidKey } from '../layout/keys.ts';
import {
  FORMAT_KEY,
  getChainFileKey,
  getPublicKeyObjectKey,
  getSignatureKey,
  parseEndorsementKey,
} from '../layout/layout.ts';
import { readDocument } from '../logs/documents.ts';
import { readFormatBytes } from '../logs/format.ts';
import { HISTORY, readSealedManifest, readSealedManifestWithSignature } from '../logs/manifest-log.ts';
import { findFirstNumber } from '../logs/numbered.ts';

/**
 * Everything that one manifest adds. The manifest comes last: without it, the rest is not part of the member's history.
 */
export interface DeliveryUnit {
  readonly node: string;
  readonly cursor: Cursor;
  /** SHA-256 of the previous manifest. */
  readonly previous: Sha256 | null;
  /** Fingerprint of the key that verifies the manifest. */
  readonly signer: Sha256;
  /** The key of the newest genesis that it cites. */
  readonly genesisKey?: string | undefined;
  readonly items: readonly Deliverable[];
}

/** Reads of manifests and what they cite: enough to hide the latency of a bucket. */
const READ_CONCURRENCY = 16;

/**
 * Manifests to read ahead, with their documents. Reading one takes three round trips to the vault, and sealing it at
 * the member takes two. With eight, delivery never waits for a vault that is up to five times slower than the member.
 * They are kept in memory: at most 100 records each, or more after an import.
 */
const MAX_READ_AHEAD = 8;

/**
 * Yields one unit (a manifest and the objects it adds) for each manifest after the given one (undefined: from the
 * first), oldest first. At a damaged unit, rejects with an error for which `isDamageError` is true: nothing after it
 * may be delivered. Reads ahead only as many units as it has found so far, because most deliveries need one.
 */
export async function* readDeliveryUnits(
  vault: Vault,
  node: string,
  lastDeliveredManifest: Pick<Cursor, 'seq' | 'sha256'> | undefined,
): AsyncGenerator<DeliveryUnit> {
  if (lastDeliveredManifest !== undefined) await assertManifestUnchanged(vault, node, lastDeliveredManifest);
  const done = new AbortController();
  const read = createReadLimiter(done.signal);
  const ahead: Promise<DeliveryUnit | undefined>[] = [];
  const prefetchUnits = (firstSeq: number, targetQueueLength: number): void => {
    while (ahead.length < targetQueueLength) {
      const reading = readDeliveryUnitOfManifest(vault, node, firstSeq + ahead.length, read);
      reading.catch(() => {});
      ahead.push(reading);
    }
  };
  try {
    for (let before = lastDeliveredManifest, found = 0; ;) {
      const seq = (before?.seq ?? 0) + 1;
      prefetchUnits(seq, 1);
      const unit = await ahead.shift();
      if (unit === undefined) {
        if (await endsBeforeSeq(vault, node, seq)) return;
        // The manifest was missing when read but exists now, so the prefetched later ones may be stale too.
        ahead.length = 0;
        continue;
      }
      if (unit.previous !== (before?.sha256 ?? null)) throw createDamagedError(HISTORY.getKey(node, seq));
      found += 1;
      prefetchUnits(seq + 1, Math.min(found, MAX_READ_AHEAD));
      yield unit;
      before = unit.cursor;
    }
  } finally {
    // Stops the reads that nobody needs any more.
    done.abort();
  }
}

/**
 * Rejects if the vault no longer has the manifest that the member got, as after restoring an older or another vault.
 */
export async function assertManifestUnchanged(
  vault: Vault,
  node: string,
  deliveredManifest: Pick<Cursor, 'seq' | 'sha256'>,
): Promise<void> {
  if ((await readSealedManifest(vault, HISTORY, node, deliveredManifest.seq))?.sha256 !== deliveredManifest.sha256) {
    throw createDamagedError(HISTORY.getKey(node, deliveredManifest.seq));
  }
}

/** Whether the history ends before this number. Rejects with `HistoryDamaged` if only this manifest is missing. */
async function endsBeforeSeq(vault: Vault, node: string, seq: number): Promise<boolean> {
  const key = HISTORY.getKey(node, seq);
  // The listing includes manifest `seq`, which may have been sealed after we tried to read it.
  if ((await findFirstNumber(vault, HISTORY.getPrefix(node), HISTORY.getKey(node, seq - 1))) === undefined) return true;
  // Manifest `seq` may have been sealed meanwhile, together with a later manifest.
  if ((await vault.stat(key)) !== undefined) return false;
  throw createDamagedError(key);
}

/** Whether an error means damaged objects, and so concerns one chain or one member and not the whole vault. */
export const isDamageError = (error: unknown): error is LedgerholdError =>
  error instanceof InvalidKey ||
  (error instanceof LedgerholdError && (error.kind === 'violation' || error.kind === 'unknown'));

/** Runs a read within the concurrency limit. Rejects if the consumer has stopped meanwhile. */
type ReadLimiter = <T>(task: () => Promise<T>) => Promise<T>;

function createReadLimiter(stopSignal: AbortSignal): ReadLimiter {
  const limit = pLimit(READ_CONCURRENCY);
  return (task) =>
    limit(() => {
      stopSignal.throwIfAborted();
      return task();
    });
}

/** Undefined if there is no such manifest. */
async function readDeliveryUnitOfManifest(
  vault: Vault,
  node: string,
  seq: number,
  read: ReadLimiter,
): Promise<DeliveryUnit | undefined> {
  const signed = await read(() => readSealedManifestWithSignature(vault, HISTORY, node, seq));
  if (signed === undefined) return undefined;
  const { value, key, sha256: digest, bytes } = signed.link;
  if (value.node !== node || value.seq !== seq) throw createDamagedError(key);
  const [agreement, ...records] = await Promise.all([
    read(() => readVerifiedBytes(vault, value.agreement)),
    ...value.records.map((each) => read(() => readCitedRecord(vault, each))),
  ]);
  const files = records.map(({ value: { file } }): Deliverable => {
    return { key: getChainFileKey(node, file.name), size: file.size, sha256: file.sha256, kind: 'file' };
  });
  const documents = records.map((record) => toDeliverableDocument(record.key, record.bytes));
  const items: Deliverable[] = [
    ...files,
    ...documents,
    toDeliverableDocument(value.agreement.key, agreement),
    { ...toDeliverableDocument(getSignatureKey(key, digest), signed.signature), kind: 'seal' },
    { ...toDeliverableDocument(key, bytes), kind: 'seal' },
  ];
  // Even if a manifest cites other files, only files of a chain's history may leave the vault.
  const foreignItem = items.find((item) => !isChainKey(node, item.key));
  if (foreignItem !== undefined) throw createDamagedError(foreignItem.key);
  const cursor = { seq: value.seq, sha256: digest, sealedAt: value.sealedAt, block: value.head?.number ?? null };
  const genesisKey = value.genesis?.at(-1)?.key;
  const taggedItems = items.map((item) => ({ ...item, manifest: value.seq }));
  return { node, cursor, previous: value.previous, signer: value.signer, genesisKey, items: taggedItems };
}

/** The format and the public keys with their endorsements. They make a member's copy a vault that can be verified. */
export async function* readVaultMetadata(vault: Vault): AsyncGenerator<Deliverable> {
  const format = await readFormatBytes(vault);
  if (format !== undefined) yield toDeliverableDocument(FORMAT_KEY, format);
  for await (const { key } of vault.list('keys/')) {
    const [, fingerprint] = /^keys\/([0-9a-f]{64})\.pem$/.exec(key) ?? [];
    const endorsement = parseEndorsementKey(key);
    if (fingerprint === undefined && endorsement === undefined) continue;
    const bytes = await vault.get(key);
    if (bytes === undefined) continue;
    // Check the content before sending: a file name can be wrong, and a leaked private key cannot be recalled.
    const isPublic = fingerprint === undefined || matchesKeyFingerprint(fingerprint, bytes);
    if (!isPublic || (endorsement !== undefined && !(await isValidEndorsement(vault, endorsement, bytes))))
      throw createDamagedError(key);
    yield toDeliverableDocument(key, bytes);
  }
}

/**
 * The versions of a chain's genesis that `isMissing` selects, each after its signature. The newest comes first, so that
 * no older one stands in for it. If it is damaged, there are none: the next backup stores it again.
 */
export async function* readGenesisDeliverables(
  vault: Vault,
  node: string,
  isMissing: (key: string) => boolean,
): AsyncGenerator<Deliverable> {
  const missing = (await listGenesisKeys(vault, node)).filter(isMissing);
  const newest = missing.length === 0 ? undefined : await readStoredGenesis(vault, node, 'any-signer');
  if (newest === undefined) return;

  for (const key of missing.toReversed()) {
    const genesis = key === newest.key ? newest : await readEarlierGenesis(vault, key, newest.value);
    if (genesis === undefined) continue;

    const signatureKey = getSignatureKey(key, genesis.sha256);
    const signature = await vault.get(signatureKey);
    if (signature === undefined) continue;

    yield toDeliverableDocument(signatureKey, signature);
    yield toDeliverableDocument(key, genesis.bytes);
  }
}

async function isValidEndorsement(
  vault: Vault,
  endorsement: { fingerprint: string; by: string },
  signature: Uint8Array,
): Promise<boolean> {
  const key = await vault.get(getPublicKeyObjectKey(endorsement.fingerprint));
  const by = await vault.get(getPublicKeyObjectKey(endorsement.by));
  if (key === undefined || by === undefined || !matchesKeyFingerprint(endorsement.by, by)) return false;
  return verifySignature(Buffer.from(by).toString(), key, signature);
}

const toDeliverableDocument = (key: string, bytes: Uint8Array): Deliverable => ({
  key,
  size: bytes.length,
  sha256: sha256(bytes),
  kind: 'document',
  bytes,
});

async function readCitedRecord(vault: Vault, { key, sha256: digest }: { key: string; sha256: string }) {
  const record = await readDocument(vault, key, ChainRecord);
  if (record?.sha256 === digest) return record;
  throw createDamagedError(key);
}

async function readVerifiedBytes(
  vault: Vault,
  { key, sha256: digest }: { key: string; sha256: string },
): Promise<Uint8Array> {
  const bytes = await vault.get(key);
  if (bytes !== undefined && sha256(bytes) === digest) return bytes;
  throw createDamagedError(key);
}

const createDamagedError = (key: string): HistoryDamaged =>
  new HistoryDamaged(
    `${key} is missing, or has changed since it was stored: nothing after it is delivered`,
    'Run `ledgerhold verify --all` and restore what it names from another copy.',
  );
