import { type BlockFile, type BlockRef, type ChainRecord, hasBftBlocks } from '#core/chain/chain.ts';
import type { Replaced } from '#core/chain/observations.ts';
import { ignoreViolation } from '#core/errors.ts';
import type { Vault } from '#core/vault.ts';
import { toHex } from '#protocols/ethereum/blocks/keccak.ts';
import {
  createEmptyBlockLayout,
  FIELD,
  getFieldEnd,
  getFieldPayloadStart,
  parseBlockOffsetsIntoLayout,
} from '#protocols/ethereum/blocks/layout.ts';
import { splitBlocks } from '#protocols/ethereum/blocks/split-blocks.ts';
import { isRaftTimestamp } from '#protocols/ethereum/blocks/timestamp.ts';
import { readBlockTimestamp } from '#protocols/ethereum/nodes/backlog.ts';
import type { ChainNode } from '#protocols/ethereum/nodes/chain-node.ts';
import { openChainFile } from './file.ts';

/** Returns the range of final blocks replaced in these orphaned records. Undefined for an ordinary reorganisation. */
export async function findReplacedFinalBlocks(
  vault: Vault,
  orphaned: readonly ChainRecord[],
  monitor: ChainNode,
  signal: AbortSignal | undefined,
): Promise<Replaced | undefined> {
  const [oldest] = orphaned;
  const newest = orphaned.at(-1);
  if (oldest === undefined || newest === undefined) return undefined;
  if (!(await hasFinality(newest, monitor, signal))) return undefined;
  const hashes = await readBlockHashes(openChainFile(vault, oldest.node, oldest.file).blocks);
  let first = oldest.start.number;
  // Binary search for the first replaced block: if a block's hash still matches, so do those of all earlier blocks.
  for (let differs = oldest.end.number; first < differs;) {
    const middle = Math.floor((first + differs) / 2);
    const [now] = await monitor.fetchHashes([middle], signal);
    if (now !== undefined && now === hashes.get(middle)) first = middle + 1;
    else differs = middle;
  }
  return { first, last: newest.end.number };
}

/** Whether exported blocks never change: in QBFT, IBFT and Raft, and where only `finalized` ones are exported. */
async function hasFinality(record: ChainRecord, monitor: ChainNode, signal: AbortSignal | undefined): Promise<boolean> {
  if (hasBftBlocks(record) || (await monitor.fetchFinalized(signal)) !== undefined) return true;
  return isRaftTimestamp(await readBlockTimestamp(monitor, record.end.number, signal));
}

/** The hash that the history has for a block. Undefined if no record has the block, or its file is damaged. */
export async function findStoredBlockHash(
  vault: Vault,
  records: readonly BlockFile[],
  number: number,
): Promise<string | undefined> {
  const record = records.find(({ start, end }) => start.number <= number && number <= end.number);
  const known = [record?.start, record?.end].find((end) => end?.number === number);
  if (record === undefined || known !== undefined) return known?.hash;
  return findBlockHashInFile(vault, record, number);
}

/** The hash of a block whose successor is in the file. Undefined if the file is damaged. */
export const findBlockHashInFile = async (
  vault: Vault,
  { node, file }: Pick<BlockFile, 'node' | 'file'>,
  number: number,
): Promise<string | undefined> => findBlockHash(openChainFile(vault, node, file).blocks, number);

/** The same for the bytes of any exported blocks. */
export const findBlockHash = async (blocks: AsyncIterable<Uint8Array>, number: number): Promise<string | undefined> =>
  (await readBlockHashes(blocks, number)).get(number);

/** A chain file's block hashes by number, each taken from the next block's parent hash. Stops at any damage. */
async function readBlockHashes(
  blocks: AsyncIterable<Uint8Array>,
  lastBlockNumber = Number.POSITIVE_INFINITY,
): Promise<ReadonlyMap<number, string>> {
  const hashes = new Map<number, string>();
  try {
    for await (const block of splitBlocks(blocks)) {
      const parent = readParentHash(block);
      hashes.set(parent.number, parent.hash);
      if (parent.number >= lastBlockNumber) break;
    }
  } catch (error) {
    ignoreViolation(error);
  }
  return hashes;
}

/** The number and hash of the block before this one. */
export function readParentHash(block: Uint8Array): BlockRef {
  const layout = createEmptyBlockLayout();
  parseBlockOffsetsIntoLayout(block, 0, block.length, layout);
  const start = getFieldPayloadStart(block, layout, FIELD.parentHash);
  return { number: layout.number - 1, hash: toHex(block.subarray(start, getFieldEnd(layout, FIELD.parentHash))) };
}
