import { join } from 'node:path';
import type { EthereumNode } from '#config/nodes.ts';
import { ChainRecord, type ChainRun, type EndEvidence } from '#core/chain/chain.ts';
import { formatCount } from '#core/text/format-count.ts';
import type { Vault } from '#core/vault.ts';
import { openDecompressed } from '#io/compression/decompressed-file.ts';
import { splitBlocks } from '#protocols/ethereum/blocks/split-blocks.ts';
import type { ChainSource } from '#protocols/ethereum/nodes/chain-source.ts';
import { buildChainRecord, storeChainFile, verifyStoredChainFile } from '#vault/chain/store-file.ts';
import { openFileSeals } from '#vault/chain/validator-states.ts';
import { getRecordKey } from '#vault/layout/layout.ts';
import { type Document, putDocumentIfAbsent, readDocument } from '#vault/logs/documents.ts';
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
  { run, node, evidence, sealRules: rules, vault }: ImportTarget,
): Promise<Document<ChainRecord>> {
  const { file: name, start_block: start, end_block: end } = entry;
  const key = getRecordKey(node.name, name);
  const known = await readDocument(vault, key, ChainRecord);
  if (known !== undefined && known.value.end.hash === end.hash && known.value.start.number === start.block)
    return known;
  const opened = await openDecompressed(join(folder, name));
  const expected = { start: start.block, end: end.block, parentHash: start.parent_hash, endHash: end.hash };
  const file = { name, compression: opened.compression };
  const seals = rules && (await openFileSeals({ vault, node: node.name, rules }, expected));
  const target = { vault, node: node.name, expected, seals, signal: ctx.signal };
  const source = splitBlocks(opened.bytes(() => {}));
  const stored = await storeChainFile(file, source, target);
  // If an interrupted import has stored the file, that copy is verified instead.
  const verified = stored ?? (await verifyStoredChainFile(file, target));
  const record = buildChainRecord(verified, { ...run, client: node.client, evidence }, ctx.clock.now());
  await putDocumentIfAbsent(vault, key, record);
  const written = await readDocument(vault, key, ChainRecord);
  if (written === undefined) throw new Error(`${key} was written, but is missing`);
  const blocks = formatCount(end.block - start.block + 1, 'block');
  ctx.report({ type: 'detail', message: `${name}: ${blocks} verified and imported` });
  return written;
}
