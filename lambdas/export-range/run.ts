import {
  buildChainFileName,
  type ChainAgreement,
  ChainRecord,
  HistoryDamaged,
  ReorganisedMeanwhile,
} from '#core/chain/chain.ts';
import { ignoreViolation } from '#core/errors.ts';
import type { InputOf, OutputOf } from '#core/step.ts';
import type { ExpectedRange } from '#protocols/ethereum/export-range.ts';
import type { ChainSource } from '#protocols/ethereum/nodes/chain-source.ts';
import { listUnsealedRecordsContinuingBase, requireAgreement } from '#vault/chain/run-records.ts';
import {
  buildChainRecord,
  type FileTarget,
  storeChainFile,
  type VerifiedFile,
  verifyStoredChainFile,
} from '#vault/chain/store-file.ts';
import { openFileSeals } from '#vault/chain/validator-states.ts';
import { getChainFileKey, getRecordKey } from '#vault/layout/layout.ts';
import { putDocumentIfAbsent, readDocument } from '#vault/logs/documents.ts';
import { confirmLease } from '#vault/records/leases.ts';
import type { ChainPorts } from '../shared/chain-ports.ts';
import type { exportRange } from './contract.ts';

export interface ExportPorts extends ChainPorts {
  /** Progress callback: receives the number of blocks of the range read so far. */
  readonly onBlocks?: (range: ExpectedRange, count: number) => void;
}

/** The export of one file. */
interface ExportJob extends ExportPorts, FileTarget {
  readonly agreement: ChainAgreement;
  readonly source: ChainSource;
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
  const job = { ...ports, node: agreement.node, expected, seals, agreement, source };
  const { adopted, ...found } = await reuseOrExportChainFile(job);
  await confirmLease(ports, attempt);
  await writeChainRecord(found, job);
  const { file } = found;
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
async function reuseOrExportChainFile(job: ExportJob): Promise<VerifiedFile & { readonly adopted: boolean }> {
  const { expected, agreement, source, vault } = job;
  const { compression } = source;
  const earlier = await findReusableFileOfEarlierSlot(job);
  if (earlier !== undefined) return { ...earlier, adopted: true };
  for (let nth = 1; ; nth++) {
    const name = buildChainFileName(agreement.slot, expected, compression, nth);
    const taken = (await vault.stat(getChainFileKey(agreement.node, name))) !== undefined;
    const stored = taken ? undefined : await storeChainFile({ name, compression }, streamBlocksWithProgress(job), job);
    const found = stored ?? (await verifyStoredChainFile({ name, compression }, job).catch(ignoreViolation));
    if (found !== undefined) return { ...found, adopted: stored === undefined };
  }
}

/** Returns undefined if no earlier slot stored these blocks, or if that slot's file has changed. */
async function findReusableFileOfEarlierSlot(job: ExportJob): Promise<VerifiedFile | undefined> {
  const { expected, agreement, vault } = job;
  const records = await listUnsealedRecordsContinuingBase(vault, agreement);
  const record = records.find(({ value }) => matchesRange(value, expected))?.value;
  if (record === undefined || record.slot === agreement.slot) return undefined;
  const found = await verifyStoredChainFile(record.file, job).catch(ignoreViolation);
  return found?.file.sha256 === record.file.sha256 ? found : undefined;
}

const matchesRange = ({ start, end }: ChainRecord, expected: ExpectedRange): boolean =>
  start.number === expected.start && end.number === expected.end && end.hash === expected.endHash;

async function writeChainRecord(verified: VerifiedFile, { agreement, source, vault, clock }: ExportJob): Promise<void> {
  const value = buildChainRecord(verified, { ...agreement, client: source.client }, clock.now());
  const { node, file } = value;
  const key = getRecordKey(node, file.name);
  const { won } = await putDocumentIfAbsent(vault, key, value);
  if (won) return;
  const existing = await readDocument(vault, key, ChainRecord);
  if (existing?.value.file.sha256 === file.sha256) return;
  const remedy = 'Find out who else writes to this vault. The next run exports the blocks again.';
  throw new HistoryDamaged(`${key} does not match the file ${getChainFileKey(node, file.name)}`, remedy);
}

async function* streamBlocksWithProgress(job: ExportJob): AsyncGenerator<Uint8Array> {
  const { source, expected, signal, onBlocks } = job;
  let count = 0;
  for await (const block of source.monitor.streamBlocks(expected.start, expected.end, signal)) {
    yield block;
    count += 1;
    if (count % REPORT_EVERY === 0) onBlocks?.(expected, count);
  }
  onBlocks?.(expected, count);
}

const REPORT_EVERY = 1000;

const createReorgError = (message: string) =>
  new ReorganisedMeanwhile(message, 'Nothing to do: the next run agrees on a new end.');
