import { expect, test } from '@jest/globals';
import { createBlockSplitter } from '#protocols/ethereum/blocks/splitter.ts';
import type { Dialect } from '#test/fakes/chain/ethereum-dialects.ts';
import { startObservedNode } from '#test/support/chain/nodes.ts';
import { describeRecordedChains, readRecordedChain } from '#test/support/chain/recordings.ts';

function blocksOf(file: string): Uint8Array[] {
  const blocks: Uint8Array[] = [];
  const cutter = createBlockSplitter((bytes, at, end) => blocks.push(bytes.slice(at, end)));
  cutter.push(readRecordedChain(file));
  cutter.end();
  return blocks;
}

describeRecordedChains((chains) => {
  test.each(
    chains.flatMap((chain) =>
      (['geth', 'quorum', 'besu', 'json-only'] satisfies Dialect[]).map((dialect) => ({ ...chain, dialect })),
    ),
  )(
    'the blocks of $file are exported byte for byte from a node with a $dialect RPC API',
    async ({ file, first, last, head, dialect }) => {
      await using watched = await startObservedNode({ blocks: blocksOf(file), dialect });
      const got: Uint8Array[] = [];
      for await (const block of watched.node.streamBlocks(first, last)) got.push(block);
      expect(Buffer.concat(got).equals(readRecordedChain(file))).toBe(true);
      expect(await watched.node.fetchHashes([last])).toEqual([head]);
    },
  );
});
