import {
  type ChainAgreement,
  ChainRecord,
  chainFileName,
  HistoryDamaged,
  ReorganisedMeanwhile,
} from '../../src/core/chain/chain.ts';
import { LedgerholdError } from '../../src/core/errors.ts';
import { Instant } from '../../src/core/names.ts';
import type { InputOf, OutputOf } from '../../src/core/step.ts';
import { KeyTaken, type Vault } from '../../src/core/vault.ts';
import { noEncryption } from '../../src/io/no-encryption.ts';
import { keccak256 } from '../../src/protocols/ethereum/blocks/keccak.ts';
import {
  type ExpectedRange,
  type ProvenRange,
  provenBlocks,
  provenFile,
} from '../../src/protocols/ethereum/export-range.ts';
import type { ChainSource } from '../../src/protocols/ethereum/nodes/chain-source.ts';
import { storeArtifact } from '../../src/vault/artifact.ts';
import { openChainFile } from '../../src/vault/chain/file.ts';
import { agreementOf, recordsAhead } from '../../src/vault/chain/run-records.ts';
import { putDocument, readDocument } from '../../src/vault/documents.ts';
import { chainFileKey, recordKey } from '../../src/vault/layout.ts';
import { assertHeld } from '../../src/vault/leases.ts';
import type { ChainPorts } from '../chain-ports.ts';
import type { exportRange } from './contract.ts';

export interface ExportPorts extends ChainPorts {
  /** How many of the range's blocks have been read so far. */
  readonly onBlocks?: (range: ExpectedRange, count: number) => void;
}

/** A chain file with the expected blocks, new or from an earlier attempt. */
interface Found {
  readonly file: ChainRecord['file'];
  readonly proven: ProvenRange;
  readonly adopted: boolean;
}

export async function run(
  { run, fence, range }: InputOf<typeof exportRange>,
  ports: ExportPorts,
): Promise<OutputOf<typeof exportRange>> {
  const attempt = { node: run.node, slot: run.slot, fence };
  await assertHeld(ports, attempt);
  const { value: agreement } = await agreementOf(ports.vault, attempt);
  const source = await ports.chainOf(run.node);
  const expected = await expectedRange(range, agreement, source, ports.signal);
  const found = await findOrStore(expected, agreement, source, ports);
  await assertHeld(ports, attempt);
  await record(found, agreement, source, ports);
  const { file, adopted } = found;
  return { file: file.name, blocks: range.end - range.start + 1, size: file.size, adopted };
}

/** The hashes at both ends of the range. They must be those that were agreed on. */
async function expectedRange(
  { start, end }: { readonly start: number; readonly end: number },
  { base, evidence }: ChainAgreement,
  { monitor }: ChainSource,
  signal: AbortSignal | undefined,
): Promise<ExpectedRange> {
  const asked = start === 0 ? [end] : [end, start - 1];
  const [endHash, parentHash] = await monitor.hashes(asked, signal);
  if (endHash === undefined) throw reorganised(`${monitor.name} has no block ${end} any more`);
  for (const { number, hash } of [evidence.end, ...(base === null ? [] : [base])]) {
    const now = number === end ? endHash : number === start - 1 ? parentHash : hash;
    if (now === hash) continue;
    throw reorganised(`block ${number} of ${monitor.name} is ${now ?? 'missing'}, but the network agreed on ${hash}`);
  }
  return { start, end, parentHash, endHash };
}

/**
 * Uses the file of an earlier slot if it proves valid. Otherwise tries names in order: if a name is taken by a file
 * with the same blocks, uses that file; else goes on to the next name.
 */
async function findOrStore(
  expected: ExpectedRange,
  agreement: ChainAgreement,
  source: ChainSource,
  ports: ExportPorts,
): Promise<Found> {
  const { compression } = source;
  const left = await leftBefore(expected, agreement, ports.vault);
  if (left !== undefined) return left;
  for (let nth = 1; ; nth++) {
    const name = chainFileName(agreement.slot, expected, compression, nth);
    const taken = (await ports.vault.stat(chainFileKey(agreement.node, name))) !== undefined;
    const stored = taken ? undefined : await store(name, expected, agreement, source, ports);
    const found = stored ?? (await adopt({ name, compression }, expected, agreement, ports.vault));
    if (found !== undefined) return found;
  }
}

/** Undefined if no earlier slot stored these blocks, or if its file has changed. */
async function leftBefore(
  expected: ExpectedRange,
  agreement: ChainAgreement,
  vault: Vault,
): Promise<Found | undefined> {
  const records = await recordsAhead(vault, agreement);
  const record = records.find(({ value }) => isOf(value, expected))?.value;
  if (record === undefined || record.slot === agreement.slot) return undefined;
  const found = await adopt(record.file, expected, agreement, vault);
  return found?.file.sha256 === record.file.sha256 ? found : undefined;
}

const isOf = ({ start, end }: ChainRecord, expected: ExpectedRange): boolean =>
  start.number === expected.start && end.number === expected.end && end.hash === expected.endHash;

/** Undefined if another writer was faster. */
async function store(
  name: string,
  expected: ExpectedRange,
  { node }: ChainAgreement,
  { monitor, compression, sealCheck }: ChainSource,
  { vault, signal, onBlocks }: ExportPorts,
): Promise<Found | undefined> {
  const blocks = counted(monitor.blocks(expected.start, expected.end, signal), (count) => onBlocks?.(expected, count));
  const { bytes, proven } = provenBlocks(blocks, expected, await keccak256(), sealCheck?.());
  const options = { content: 'rlp', compress: compression, encryption: noEncryption, context: {} };
  try {
    const { size, sha256, plain } = await storeArtifact(vault, chainFileKey(node, name), bytes, {
      ...options,
      ...(signal && { signal }),
    });
    const file = { name, size, sha256, compression, blockBytes: plain.size };
    return { file, proven: proven(), adopted: false };
  } catch (error) {
    if (error instanceof KeyTaken) return undefined;
    throw error;
  }
}

/** Verifies a stored file completely. Undefined if it has other blocks. */
async function adopt(
  file: Pick<ChainRecord['file'], 'name' | 'compression'>,
  expected: ExpectedRange,
  { node }: ChainAgreement,
  vault: Vault,
): Promise<Found | undefined> {
  const { blocks, lying } = openChainFile(vault, node, file);
  try {
    const proven = await provenFile(blocks, expected, await keccak256());
    return { file: { ...file, ...lying(), blockBytes: proven.blockBytes }, proven, adopted: true };
  } catch (error) {
    // A violation means that the file has other blocks. Other errors say nothing about it.
    if (error instanceof LedgerholdError && error.kind === 'violation') return undefined;
    throw error;
  }
}

async function record(
  { file, proven }: Found,
  { network, node, slot, evidence }: ChainAgreement,
  { client }: ChainSource,
  { vault, clock }: ExportPorts,
): Promise<void> {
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
    client,
    evidence,
    exportedAt: Instant.parse(clock.now().toISOString()),
  });
  const key = recordKey(node, file.name);
  const { won } = await putDocument(vault, key, value);
  if (won) return;
  const there = await readDocument(vault, key, ChainRecord);
  if (there?.value.file.sha256 === file.sha256) return;
  const remedy = 'Find out who else writes to this vault. A run at another slot exports the blocks again.';
  throw new HistoryDamaged(`${key} does not match the file ${chainFileKey(node, file.name)}`, remedy);
}

async function* counted(
  source: AsyncIterable<Uint8Array>,
  report: (count: number) => void,
): AsyncGenerator<Uint8Array> {
  let count = 0;
  for await (const block of source) {
    yield block;
    count += 1;
    if (count % REPORT_EVERY === 0) report(count);
  }
  report(count);
}

const REPORT_EVERY = 1000;

const reorganised = (what: string) =>
  new ReorganisedMeanwhile(what, 'Nothing to do: the next run agrees on a new end.');
