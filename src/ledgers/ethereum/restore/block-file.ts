import { openDecompressed } from '#io/compression/decompressed-file.ts';
import { createKeccak256 } from '#protocols/ethereum/blocks/keccak.ts';
import { splitBlocks } from '#protocols/ethereum/blocks/split-blocks.ts';
import { ChainBroken } from '#protocols/ethereum/errors.ts';
import { toProblemError } from '#protocols/ethereum/export-range.ts';
import type { LiveNode } from '#protocols/ethereum/restore/live-node.ts';
import { verifyChainFile } from '#protocols/ethereum/verify-file.ts';
import { readParentHash } from '#vault/chain/replaced-blocks.ts';
import type { BlockHashSource } from './survivors.ts';

/**
 * Verifies a file of exported blocks, and reads it like a node that has the backup's blocks before its first. Rejects if
 * the file is damaged or empty, or if blocks are missing between the backup and the file.
 */
export async function openBlockFile(path: string, backup: BlockHashSource): Promise<LiveNode> {
  const { problems, first, last } = await verifyChainFile(path, { rule: 'auto', keccak: await createKeccak256() });
  if (problems[0] !== undefined) throw toProblemError(problems[0]);
  if (first === undefined || last === undefined) throw new ChainBroken('the file has no blocks');
  const end = await backup.readHead();
  if (first.number > end + 1)
    throw new ChainBroken(`it begins at block ${first.number}, but the backup ends at ${end}`);

  const streamBlocks: LiveNode['streamBlocks'] = async function* (from, to) {
    let number = first.number;
    for await (const block of splitBlocks((await openDecompressed(path)).bytes(() => {}))) {
      if (number >= from) yield block;
      if (number++ === to) return;
    }
  };
  return {
    streamBlocks,
    readHead: async () => last.number,
    readConfig: async () => undefined,
    async readHash(number) {
      if (number >= last.number) return number === last.number ? last.hash : undefined;
      if (number < first.number - 1) return backup.readHash(number);
      for await (const next of streamBlocks(number + 1, number + 1)) return readParentHash(next).hash;
      return undefined;
    },
  };
}
