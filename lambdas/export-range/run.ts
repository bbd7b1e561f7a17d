import {
  buildChainFileName,
  type ChainAgreement,
  ChainRecord,
  HistoryDamaged,
  ReorganisedMeanwhile,
} from '../../src/core/chain/chain.ts';
import { LedgerholdError } from '../../src/core/errors.ts';
import { toInstant } from '../../src/core/names.ts';
import type { InputOf, OutputOf } from '../../src/core/step.ts';
import { KeyTaken } from '../../src/core/vault.ts';
import { noEncryption } from '../../src/io/no-encryption.ts';
import { createKeccak256 } from '../../src/protocols/ethereum/blocks/keccak.ts';
import {
  type ExpectedRange,
  type VerifiedRange,
  verifyBlockStream,
  verifyRangeFile,
} from '../../src/protocols/ethereum/export-range.ts';
import type { ChainSource } from '../../src/protocols/ethereum/nodes/chain-source.ts';
import { storeArtifact } from '../../src/vault/artifact.ts';
import { openChainFile } from '../../src/vault/chain/file.ts';
import { listUnsealedRecordsContinuingBase, requireAgreement } from '../../src/vault/chain/run-records.ts';
import { type FileSeals, openFileSeals } from '../../src/vault/chain/validator-states.ts';
import { putDocumentIfAbsent, readDocument } from '../../src/vault/documents.ts';
import { getChainFileKey, getRecordKey } from '../../src/vault/layout.ts';
import { confirmLease } from '../../src/vault/leases.ts';
import type { ChainPorts } from '../chain-ports.ts';
import type { exportRange } from './contract.ts';

export interface ExportPorts extends ChainPorts {
  /** Progress callback: receives the number of blocks of the range read so far. */
  readonly onBlocks?: (range: ExpectedRange, count: number) => void;
}

/** The export of one file. */
interface ExportJob extends ExportPorts {
  readonly expected: ExpectedRange;
  /** Who must have signed the blocks, if that is known. */
  readonly seals: FileSeals | undefined;
  readonly agreement: ChainAgreement;
  readonly source: ChainSource;
}

/** A chain file with the expected blocks, new or from an earlier attempt. */
interface RangeFile {
  readonly file: ChainRecord['file'];
  readonly proven: VerifiedRange;
  readonly adopted: boolean;
}

export async function run(
  { run, fence, range }: InputOf<typeof exportRange>,
  ports: ExportPorts,
): Promise<OutputOf<typeof exportRange>> {
  const attempt = { node: run.node, slot: run.slot, fence };
  await confirmLease(ports, attempt);
  const { value: agreement } = await requireAgreement(ports.vault, attempt);
  const source = await ports.openChain(run.node);
  const expected = await fetchExpectedRange(range, agreement, source, ports.signal);
  const { sealRules: rules } = source;
  const seals = rules && (await openFileSeals({ vault: ports.vault, node: run.node, rules }, expected));
  const job = { ...ports, expected, seals, agreement, source };
  const found = await reuseOrExportChainFile(job);
  await confirmLease(ports, attempt);
  await writeChainRecord(found, job);
  const { file, adopted } = found;
  return { file: file.name, blocks: range.end - range.start + 1, size: file.size, adopted };
}

/** Fetches the hashes at both ends of the range, and checks them against the agreed blocks. */
async function fetchExpectedRange(
  { start, end }: { readonly start: number; readonly end: number },
  { base, evidence }: ChainAgreement,
  { monitor }: ChainSource,
  signal: AbortSignal | undefined,
): Promise<ExpectedRange> {
  const numbers = start === 0 ? [end] : [end, start - 1];
  const [endHash, parentHash] = await monitor.fetchHashes(numbers, signal);
  if (endHash === undefined) throw createReorgError(`${monitor.name} has no block ${end} any more`);
  for (const { number, hash } of [evidence.end, ...(base === null ? [] : [base])]) {
    const now = number === end ? endHash : number === start - 1 ? parentHash : hash;
    if (now === hash) continue;
    throw createReorgError(
      `block ${number} of ${monitor.name} is ${now ?? 'missing'}, but the network agreed on ${hash}`,
    );
  }
  return { start, end, parentHash, endHash };
}

/**
 * Reuses a valid file from an earlier slot. Otherwise tries numbered file names in order: stores under a free name,
 * reuses an existing file with the same blocks, or moves on to the next name.
 */
async function reuseOrExportChainFile(job: ExportJob): Promise<RangeFile> {
  const { expected, agreement, source, vault } = job;
  const { compression } = source;
  const earlier = await findReusableFileOfEarlierSlot(job);
  if (earlier !== undefined) return earlier;
  for (let nth = 1; ; nth++) {
    const name = buildChainFileName(agreement.slot, expected, compression, nth);
    const taken = (await vault.stat(getChainFileKey(agreement.node, name))) !== undefined;
    const stored = taken ? undefined : await exportBlocksUnlessNameTaken(name, job);
    const found = stored ?? (await verifyStoredFileForReuse({ name, compression }, job));
    if (found !== undefined) return found;
  }
}

/** Returns undefined if no earlier slot stored these blocks, or if that slot's file has changed. */
async function findReusableFileOfEarlierSlot(job: ExportJob): Promise<RangeFile | undefined> {
  const { expected, agreement, vault } = job;
  const records = await listUnsealedRecordsContinuingBase(vault, agreement);
  const record = records.find(({ value }) => matchesRange(value, expected))?.value;
  if (record === undefined || record.slot === agreement.slot) return undefined;
  const found = await verifyStoredFileForReuse(record.file, job);
  return found?.file.sha256 === record.file.sha256 ? found : undefined;
}

const matchesRange = ({ start, end }: ChainRecord, expected: ExpectedRange): boolean =>
  start.number === expected.start && end.number === expected.end && end.hash === expected.endHash;

/** Exports the blocks under `fileName`. Returns undefined if another writer took that name first. */
async function exportBlocksUnlessNameTaken(
  fileName: string,
  { expected, seals, agreement: { node }, source: { monitor, compression }, vault, signal, onBlocks }: ExportJob,
): Promise<RangeFile | undefined> {
  const blocks = streamBlocksWithProgress(monitor.streamBlocks(expected.start, expected.end, signal), (count) =>
    onBlocks?.(expected, count),
  );
  const check = seals?.createCheck();
  const { bytes, getVerifiedRange } = verifyBlockStream(blocks, expected, await createKeccak256(), check);
  const options = { content: 'rlp', compress: compression, encryption: noEncryption, context: {} };
  try {
    const { size, sha256, plain } = await storeArtifact(vault, getChainFileKey(node, fileName), bytes, {
      ...options,
      ...(signal && { signal }),
    });
    if (check !== undefined) await seals?.finish(check);
    const file = { name: fileName, size, sha256, compression, blockBytes: plain.size };
    return { file, proven: getVerifiedRange(), adopted: false };
  } catch (error) {
    if (error instanceof KeyTaken) return undefined;
    throw error;
  }
}

/** Fully verifies a stored file so it can be reused. Returns undefined if it contains different blocks. */
async function verifyStoredFileForReuse(
  file: Pick<ChainRecord['file'], 'name' | 'compression'>,
  { expected, seals, agreement: { node }, vault }: ExportJob,
): Promise<RangeFile | undefined> {
  const { blocks, getStoredDigest } = openChainFile(vault, node, file);
  try {
    const check = seals?.createCheck();
    const proven = await verifyRangeFile(blocks, expected, await createKeccak256(), check?.onHeader);
    if (check !== undefined) await seals?.finish(check);
    return { file: { ...file, ...getStoredDigest(), blockBytes: proven.blockBytes }, proven, adopted: true };
  } catch (error) {
    // A violation means that the file contains different blocks or wrong seals. Other errors are inconclusive.
    if (error instanceof LedgerholdError && error.kind === 'violation') return undefined;
    throw error;
  }
}

async function writeChainRecord(
  { file, proven }: RangeFile,
  { agreement, source, vault, clock }: ExportJob,
): Promise<void> {
  const { network, node, slot, evidence } = agreement;
  const { start, end, transactions, rules } = proven;
  const value: ChainRecord = ChainRecord.parse({
    format: 'ledgerhold/chain-record/1',
    network,
    node,
    slot,
    file,
    start,
    end,
    transactions,
    rules,
    client: source.client,
    evidence,
    exportedAt: toInstant(clock.now()),
  });
  const key = getRecordKey(node, file.name);
  const { won } = await putDocumentIfAbsent(vault, key, value);
  if (won) return;
  const existing = await readDocument(vault, key, ChainRecord);
  if (existing?.value.file.sha256 === file.sha256) return;
  const remedy = 'Find out who else writes to this vault. The next run exports the blocks again.';
  throw new HistoryDamaged(`${key} does not match the file ${getChainFileKey(node, file.name)}`, remedy);
}

async function* streamBlocksWithProgress(
  source: AsyncIterable<Uint8Array>,
  onProgress: (count: number) => void,
): AsyncGenerator<Uint8Array> {
  let count = 0;
  for await (const block of source) {
    yield block;
    count += 1;
    if (count % REPORT_EVERY === 0) onProgress(count);
  }
  onProgress(count);
}

const REPORT_EVERY = 1000;

const createReorgError = (message: string) =>
  new ReorganisedMeanwhile(message, 'Nothing to do: the next run agrees on a new end.');
