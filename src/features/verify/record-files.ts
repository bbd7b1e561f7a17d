import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { ChainRecord } from '../../core/chain/chain.ts';
import { LedgerholdError } from '../../core/errors.ts';
import { createViolation, type Finding } from '../../core/proof.ts';
import type { Vault } from '../../core/vault.ts';
import { decompressStream } from '../../io/compression/decompress.ts';
import { createKeccak256 } from '../../protocols/ethereum/blocks/keccak.ts';
import {
  type ExpectedRange,
  requireFindingsMatchExpectedRange,
  verifyRangeFile,
} from '../../protocols/ethereum/export-range.ts';
import type { ChainFileReport } from '../../protocols/ethereum/report.ts';
import type { Consensus } from '../../protocols/ethereum/seals/consensus.ts';
import type { SealSpan } from '../../protocols/ethereum/seals/spans.ts';
import { tapStream } from '../../vault/artifact.ts';
import { verifyRecordAgainstBlocks } from '../../vault/chain/verify-blocks.ts';
import { mapLazilyInGrowingBatches } from '../../vault/concurrency.ts';
import { getChainFileKey } from '../../vault/layout.ts';
import type { BaseContext } from '../shared/context.ts';
import { createSealThreadOptions, type TrackFiles, verifyFilesInThreads } from './threads.ts';

export interface VerifiedRecord {
  readonly record: ChainRecord;
  readonly findings: readonly Finding[];
  /** Which keys sealed the file's blocks. Empty if the chain's consensus rules (its genesis) are unknown. */
  readonly seals: readonly SealSpan[];
}

interface RecordFilesOptions {
  readonly vault: Vault;
  readonly consensus: Consensus | undefined;
  readonly trackFiles: TrackFiles | undefined;
}

/** Verifies the blocks in each record's file, and compares them with the record. Uses threads for a folder vault. */
export async function verifyChainFilesAgainstRecords(
  ctx: BaseContext,
  records: readonly ChainRecord[],
  options: RecordFilesOptions,
): Promise<VerifiedRecord[]> {
  if (!options.vault.url.startsWith('file:')) return verifyRecordFilesByStreaming(ctx, records, options);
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
  { vault, consensus, trackFiles }: RecordFilesOptions,
): Promise<VerifiedRecord[]> {
  const files = records.map((record) => getLocalPath(vault, record));
  const reports = await verifyFilesInThreads(ctx, files, { rule: 'auto', ...(consensus && { consensus }) }, trackFiles);
  return records.flatMap((record, at) => {
    const report = reports[at];
    if (report === undefined) return [];
    const findings = [
      ...checkCompressionMatchesRecord(record, report),
      ...checkBlockRangeMatchesRecord(record, report),
    ];
    return [{ record, findings, seals: report.seals ?? [] }];
  });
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
  { vault, consensus }: RecordFilesOptions,
): Promise<VerifiedRecord[]> {
  const keccak = await createKeccak256();
  const createSealReader =
    consensus &&
    (await (
      await import('../../protocols/ethereum/seals/seal-reader.ts')
    ).createSealReaderFactory(keccak, consensus, createSealThreadOptions()));
  const verified = [];
  for await (const { record, fetched } of mapLazilyInGrowingBatches(records, (each) => fetchIfSmall(vault, each))) {
    ctx.signal.throwIfAborted();
    const reader = createSealReader?.();
    // Rejects bytes after the compressed data, as the threads do. The reader that restores use ignores them.
    const stored = fetched === undefined ? vault.read(getRecordChainFileKey(record)) : [fetched];
    // The seals of one file can take minutes.
    const abortable = tapStream(stored, () => ctx.signal.throwIfAborted());
    const blocks = decompressStream(abortable, record.file.compression);
    const findings = await verifyRangeFile(blocks, getExpectedRange(record), keccak, reader?.readBlock)
      .then((range) => verifyRecordAgainstBlocks(record, range))
      .catch((error: unknown) => [toBlockFindingOrRethrow(record, error)]);
    verified.push({ record, findings, reader });
    ctx.report({ type: 'detail', message: `${record.file.name}: blocks verified` });
  }
  // Only now, so that the threads need not run dry after each file.
  return verified.map(({ reader, ...file }) => ({ ...file, seals: reader?.getSpans() ?? [] }));
}

/** Up to this size, the wait for a bucket's answer costs more than the transfer, so files are fetched side by side. */
const MAX_FETCHED_BYTES = 1 << 20;

/** A file that cannot be fetched is streamed, which reports the error in its place. */
async function fetchIfSmall(vault: Vault, record: ChainRecord) {
  const fetch = () => vault.get(getRecordChainFileKey(record), MAX_FETCHED_BYTES).catch(() => undefined);
  return { record, fetched: record.file.size > MAX_FETCHED_BYTES ? undefined : await fetch() };
}
