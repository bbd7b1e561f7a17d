import { join } from 'node:path';
import type { EthereumNode } from '../../../config/nodes.ts';
import { ChainRecord, type ChainRun, type EndEvidence } from '../../../core/chain/chain.ts';
import { formatCount } from '../../../core/format-count.ts';
import { toInstant } from '../../../core/names.ts';
import { KeyTaken, type Vault } from '../../../core/vault.ts';
import { openDecompressed } from '../../../io/decompressed-file.ts';
import { noEncryption } from '../../../io/no-encryption.ts';
import { createKeccak256 } from '../../../protocols/ethereum/blocks/keccak.ts';
import { splitBlocks } from '../../../protocols/ethereum/blocks/split-blocks.ts';
import {
  type ExpectedRange,
  type VerifiedRange,
  verifyBlockStream,
  verifyRangeFile,
} from '../../../protocols/ethereum/export-range.ts';
import type { ChainSource } from '../../../protocols/ethereum/nodes/chain-source.ts';
import { storeArtifact } from '../../../vault/artifact.ts';
import { openChainFile, type StoredDigest } from '../../../vault/chain/file.ts';
import { openFileSeals } from '../../../vault/chain/validator-states.ts';
import { type Document, putDocumentIfAbsent, readDocument } from '../../../vault/documents.ts';
import { getChainFileKey, getRecordKey } from '../../../vault/layout.ts';
import type { BaseContext } from '../../shared/context.ts';
import type { KaleidoHistoryEntry } from './history-file.ts';

/** The run that imports the files. */
export interface ImportTarget {
  readonly run: ChainRun;
  readonly node: EthereumNode;
  readonly evidence: EndEvidence;
  readonly sealRules: ChainSource['sealRules'];
  readonly vault: Vault;
}

/** Verifies one block file, and stores it with its record. Skips a file that an earlier attempt has imported. */
export async function importBlockFile(
  ctx: BaseContext,
  entry: KaleidoHistoryEntry,
  folder: string,
  target: ImportTarget,
): Promise<Document<ChainRecord>> {
  const { run, node, evidence, vault } = target;
  const { file: name, start_block: start, end_block: end } = entry;
  const key = getRecordKey(node.name, name);
  const known = await readDocument(vault, key, ChainRecord);
  if (known !== undefined && known.value.end.hash === end.hash && known.value.start.number === start.block)
    return known;
  const opened = await openDecompressed(join(folder, name));
  const expected = { start: start.block, end: end.block, parentHash: start.parent_hash, endHash: end.hash };
  const { compression } = opened;
  const found = await storeVerifiedBlocks(
    splitBlocks(opened.bytes(() => {})),
    { name, compression },
    expected,
    target,
    ctx.signal,
  );
  const record = ChainRecord.parse({
    format: 'ledgerhold/chain-record/1',
    network: run.network,
    node: node.name,
    slot: run.slot,
    client: node.client,
    evidence,
    file: { name, ...found.digest, compression, blockBytes: found.range.blockBytes },
    start: found.range.start,
    end: found.range.end,
    transactions: found.range.transactions,
    rules: found.range.rules,
    exportedAt: toInstant(ctx.clock.now()),
  });
  await putDocumentIfAbsent(vault, key, record);
  const written = await readDocument(vault, key, ChainRecord);
  if (written === undefined) throw new Error(`${key} was written, but is missing`);
  const blocks = formatCount(end.block - start.block + 1, 'block');
  ctx.report({ type: 'detail', message: `${name}: ${blocks} verified and imported` });
  return written;
}

/** Stores the blocks while verifying them. If an interrupted import has stored the file, verifies that copy instead. */
async function storeVerifiedBlocks(
  blocks: AsyncIterable<Uint8Array>,
  file: Pick<ChainRecord['file'], 'name' | 'compression'>,
  expected: ExpectedRange,
  { node, sealRules: rules, vault }: ImportTarget,
  signal: AbortSignal,
): Promise<{ readonly digest: StoredDigest; readonly range: VerifiedRange }> {
  const keccak = await createKeccak256();
  const seals = rules && (await openFileSeals({ vault, node: node.name, rules }, expected));
  const check = seals?.createCheck();
  const { bytes, getVerifiedRange } = verifyBlockStream(blocks, expected, keccak, check);
  const options = { content: 'rlp', compress: file.compression, encryption: noEncryption, context: {}, signal };
  try {
    const { size, sha256 } = await storeArtifact(vault, getChainFileKey(node.name, file.name), bytes, options);
    if (check !== undefined) await seals?.finish(check);
    return { digest: { size, sha256 }, range: getVerifiedRange() };
  } catch (error) {
    if (!(error instanceof KeyTaken)) throw error;
    const { blocks: stored, getStoredDigest } = openChainFile(vault, node.name, file);
    const again = seals?.createCheck();
    const range = await verifyRangeFile(stored, expected, keccak, again?.onHeader);
    if (again !== undefined) await seals?.finish(again);
    return { digest: getStoredDigest(), range };
  }
}
