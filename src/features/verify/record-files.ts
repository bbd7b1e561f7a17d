import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { ChainRecord } from '#core/chain/chain.ts';
import { LedgerholdError } from '#core/errors.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import { formatSeconds } from '#core/time/format-seconds.ts';
import type { Vault } from '#core/vault.ts';
import { createViolation, type Finding } from '#core/verify/proof.ts';
import { decompressStream } from '#io/compression/decompress.ts';
import { tapSha256 } from '#io/crypto/hash-stream.ts';
import { createKeccak256 } from '#protocols/ethereum/blocks/keccak.ts';
import {
  type ExpectedRange,
  requireFindingsMatchExpectedRange,
  verifyRangeFile,
} from '#protocols/ethereum/export-range.ts';
import type { ChainFileReport } from '#protocols/ethereum/report.ts';
import type { Consensus } from '#protocols/ethereum/seals/consensus.ts';
import type { SealReader } from '#protocols/ethereum/seals/seal-reader.ts';
import type { SealSpan } from '#protocols/ethereum/seals/spans.ts';
import { mapLazilyInGrowingBatches } from '#vault/access/concurrency.ts';
import { verifyRecordAgainstBlocks } from '#vault/chain/verify-blocks.ts';
import { getChainFileKey } from '#vault/layout/layout.ts';
import { tapStream } from '#vault/transfer/artifact.ts';
import type { BaseContext } from '../shared/context.ts';
import type { SavedBlocks } from './saved-progress.ts';
import { createSealThreadOptions, type TrackFiles, verifyFilesInThreads } from './threads.ts';

export interface VerifiedRecord {
  readonly record: ChainRecord;
  readonly findings: readonly Finding[];
  /** Which keys sealed the file's blocks. Empty if the chain's consensus rules (its genesis) are unknown. */
  readonly seals: readonly SealSpan[];
  /** Whether the file was read to its end, and has the digest in its record. */
  readonly isIntact: boolean;
}

interface RecordFilesOptions {
  readonly vault: Vault;
  readonly consensus: Consensus | undefined;
  readonly trackFiles: TrackFiles | undefined;
  readonly saved: SavedBlocks | undefined;
  /** A file whose download has begun. */
  readonly opened: { readonly record: ChainRecord; readonly read: () => AsyncIterable<Uint8Array> } | undefined;
}

/**
 * Reads each record's file once, and compares its blocks and digest with the record. A file whose result is saved is
 * not read, and so is not `isIntact`: the caller must compare its digest.
 */
export async function verifyChainFilesAgainstRecords(
  ctx: BaseContext,
  records: readonly ChainRecord[],
  options: RecordFilesOptions,
): Promise<VerifiedRecord[]> {
  const results = new Map<ChainRecord, VerifiedRecord>();
  for (const record of records) {
    const seals = options.saved?.find([record, options.consensus]);
    if (seals !== undefined) results.set(record, { record, findings: [], seals, isIntact: false });
  }

  const unverified = records.filter((record) => !results.has(record));
  for (const result of await verifyRecordFiles(ctx, unverified, options)) results.set(result.record, result);
  return records.flatMap((record) => results.get(record) ?? []);
}

function saveIfValid({ saved, consensus }: RecordFilesOptions, result: VerifiedRecord): void {
  if (result.isIntact && result.findings.length === 0) saved?.save([result.record, consensus], result.seals);
}

/** Uses threads for a folder vault. */
async function verifyRecordFiles(
  ctx: BaseContext,
  records: readonly ChainRecord[],
  options: RecordFilesOptions,
): Promise<VerifiedRecord[]> {
  // While a vault is being filled, its files may still be in the copy.
  const hasLocalFiles = options.vault.url.startsWith('file:') && ctx.filledView === undefined;
  if (!hasLocalFiles) return verifyRecordFilesByStreaming(ctx, records, options);
  // A damaged record may name a file that does not exist. The threads would take that for a wrong argument.
  const isPresent = (record: ChainRecord) => existsSync(getLocalPath(options.vault, record));
  const { present = [], missing = [] } = Object.groupBy(records, (record) =>
    isPresent(record) ? 'present' : 'missing',
  );
  return [
    ...(await verifyLocalRecordFilesInThreads(ctx, present, options)),
    ...(await verifyRecordFilesByStreaming(ctx, missing, { ...options, consensus: undefined })),
  ];
}

export const getRecordChainFileKey = ({ node, file }: ChainRecord): string => getChainFileKey(node, file.name);

const getLocalPath = (vault: Vault, record: ChainRecord): string =>
  join(fileURLToPath(vault.url), ...getRecordChainFileKey(record).split('/'));

/** Turns an error about a file's blocks into a finding. Throws any other error. */
export function toBlockFindingOrRethrow(record: ChainRecord, error: unknown): Finding {
  if (!(error instanceof LedgerholdError)) throw error;
  const about = getRecordChainFileKey(record);
  const text = `${about}: ${error.message}`;
  if (error.kind === 'violation') return createViolation('BLOCKS_WRONG', about, text);
  if (error.kind === 'unknown') return { level: 'unknown', code: 'BLOCKS_UNKNOWN', about, text };
  throw error;
}

const getExpectedRange = ({ start, end }: ChainRecord): ExpectedRange => ({
  start: start.number,
  end: end.number,
  parentHash: start.parentHash,
  endHash: end.hash,
});

async function verifyLocalRecordFilesInThreads(
  ctx: BaseContext,
  records: readonly ChainRecord[],
  options: RecordFilesOptions,
): Promise<VerifiedRecord[]> {
  const { vault, consensus, trackFiles } = options;
  const recordsByFile = Map.groupBy(records, (record) => getLocalPath(vault, record));
  const verified: VerifiedRecord[] = [];

  const addResults = (file: string, [report]: readonly ChainFileReport[]): void => {
    if (report === undefined) return;
    for (const record of recordsByFile.get(file) ?? []) {
      const findings = [
        ...checkCompressionMatchesRecord(record, report),
        ...checkBlockRangeMatchesRecord(record, report),
      ];
      const result = { record, findings, seals: report.seals ?? [], isIntact: report.sums?.[0] === record.file.sha256 };
      verified.push(result);
      saveIfValid(options, result);
    }
  };

  const task = { rule: 'auto', hash: true, ...(consensus && { consensus }) } as const;
  await verifyFilesInThreads(ctx, [...recordsByFile.keys()], task, trackFiles, addResults);
  return verified;
}

/** Compares the recorded compression with the detected one: worker threads ignore the record's value. */
function checkCompressionMatchesRecord(record: ChainRecord, { compression, problems }: ChainFileReport): Finding[] {
  const recorded = record.file.compression;
  if (compression === recorded || problems.length > 0) return [];
  const key = getRecordChainFileKey(record);
  return [createViolation('BLOCKS_WRONG', key, `${key}: its compression is ${compression}, not ${recorded}`)];
}

function checkBlockRangeMatchesRecord(record: ChainRecord, report: ChainFileReport): Finding[] {
  try {
    return verifyRecordAgainstBlocks(
      record,
      requireFindingsMatchExpectedRange(report, getExpectedRange(record), report.bytes),
    );
  } catch (error) {
    return [toBlockFindingOrRethrow(record, error)];
  }
}

async function verifyRecordFilesByStreaming(
  ctx: BaseContext,
  records: readonly ChainRecord[],
  options: RecordFilesOptions,
): Promise<VerifiedRecord[]> {
  if (records.length === 0) return [];
  const { vault, consensus, opened } = options;

  const keccak = await createKeccak256();
  const createSealReader =
    consensus &&
    (await (
      await import('#protocols/ethereum/seals/seal-reader.ts')
    ).createSealReaderFactory(keccak, consensus, createSealThreadOptions()));
  const open = async (record: ChainRecord) => ({
    record,
    stored: record === opened?.record ? opened.read() : await fetchOrStream(vault, record),
  });

  const verifyFile = async (record: ChainRecord, stored: StoredBytes): Promise<ReadFile> => {
    ctx.signal.throwIfAborted();
    const reader = createSealReader?.();
    // The seals of one file can take minutes.
    const abortable = tapStream(stored, () => ctx.signal.throwIfAborted());
    let isIntact = false;
    const hashed = tapSha256(abortable, (digest) => {
      isIntact = digest === record.file.sha256;
    });

    // Rejects bytes after the compressed data, as the threads do. The reader that restores use ignores them.
    const blocks = decompressStream(hashed, record.file.compression);
    const findings = await verifyRangeFile(blocks, getExpectedRange(record), keccak, reader?.readBlock)
      .then((range) => verifyRecordAgainstBlocks(record, range))
      .catch((error: unknown) => [toBlockFindingOrRethrow(record, error)]);
    return { record, findings, reader, isIntact };
  };

  const verified: VerifiedRecord[] = [];
  const unfinished: ReadFile[] = [];
  let finishedAt = performance.now();
  const finishFiles = (): void => {
    for (const { reader, ...file } of unfinished.splice(0)) {
      const result = { ...file, seals: reader?.getSpans() ?? [] };
      verified.push(result);
      saveIfValid(options, result);
    }
    finishedAt = performance.now();
  };

  const reportProgress = createProgressReporter(ctx, records);
  try {
    for await (const { record, stored } of mapLazilyInGrowingBatches(records, open)) {
      unfinished.push(await verifyFile(record, stored));
      if (performance.now() - finishedAt >= FINISH_INTERVAL_MS) finishFiles();
      reportProgress(record);
    }
  } finally {
    finishFiles();
  }
  return verified;
}

type StoredBytes = AsyncIterable<Uint8Array> | Uint8Array[];

/** A file that was read, while threads may still recover its signers. */
interface ReadFile extends Omit<VerifiedRecord, 'seals'> {
  readonly reader: SealReader | undefined;
}

/** Waiting for a file's signers lets the threads run dry, so small files are finished together. */
const FINISH_INTERVAL_MS = 1000;

/** Up to this size, the wait for a bucket's answer costs more than the transfer, so files are fetched side by side. */
const MAX_FETCHED_BYTES = 1 << 20;

/** A file that cannot be fetched is streamed, which reports the error in its place. */
async function fetchOrStream(vault: Vault, record: ChainRecord): Promise<StoredBytes> {
  const key = getRecordChainFileKey(record);
  const isSmall = record.file.size <= MAX_FETCHED_BYTES;
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the stream reads it again, and throws
  const fetched = isSmall ? await vault.get(key, MAX_FETCHED_BYTES).catch(() => undefined) : undefined;

  return fetched === undefined ? vault.read(key) : [fetched];
}

/** The first check of an old chain takes hours. */
const PROGRESS_INTERVAL_MS = 30_000;

function createProgressReporter({ clock, report }: BaseContext, records: readonly ChainRecord[]) {
  const totalBytes = records.reduce((sum, { file }) => sum + file.size, 0);
  const startedAt = clock.now().getTime();
  let reportedAt = startedAt;
  let doneBytes = 0;

  return ({ node, file }: ChainRecord): void => {
    report({ type: 'detail', message: `${file.name}: blocks verified` });
    doneBytes += file.size;

    const now = clock.now().getTime();
    if (now - reportedAt < PROGRESS_INTERVAL_MS || doneBytes === totalBytes) return;
    reportedAt = now;

    const secondsLeft = Math.ceil(((now - startedAt) / 1000) * (totalBytes / doneBytes - 1));
    const done = `${formatBytes(doneBytes)} of ${formatBytes(totalBytes)}`;
    report({ type: 'progress', message: `${node}: verified ${done}, about ${formatSeconds(secondsLeft)} left` });
  };
}
