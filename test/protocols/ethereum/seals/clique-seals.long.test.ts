import { readFile } from 'node:fs/promises';
import { expect, test } from '@jest/globals';
import { startClique } from '#test/support/chain/clique.ts';
import { createTempFolder, describeWithGeth, waitForBlock } from '#test/support/chain/geth.ts';
import { verifySealedChain } from '#test/support/chain/sealed-chain.ts';
import { pollUntilDefined } from '#test/support/processes.ts';

describeWithGeth('1.13.15', 'the block signatures of a real Clique network', (binary) => {
  test('block signatures on a Clique (proof-of-authority) chain verify while one signer is voted out', async () => {
    await using folder = await createTempFolder();
    const network = await startClique(binary, folder.path);
    try {
      const [one, two, three] = network.nodes;
      if (one === undefined || two === undefined || three === undefined) throw new Error('a signer is missing');
      const [leaving] = (await three.ask('eth_accounts')) as string[];
      for (const voter of [one, two]) await voter.ask('clique_propose', leaving, false);
      const left = async () => ((await one.ask('clique_getSigners')) as string[]).length === 2 || undefined;
      await pollUntilDefined(left, 'the votes of both', 200);
      // Some blocks by those that stay, and behind them those that may still change.
      const last = Number(await one.ask('eth_blockNumber')) + 3;
      await waitForBlock(one, last + 5);
      const blocks: Buffer[] = [];
      for (let number = 0; number <= last; number++) {
        const raw = String(await one.ask('debug_getRawBlock', `0x${number.toString(16)}`));
        blocks.push(Buffer.from(raw.slice(2), 'hex'));
      }
      const genesis = JSON.parse(await readFile(network.genesis, 'utf8')) as object;
      const { problems, ranges } = await verifySealedChain(Buffer.concat(blocks), genesis);
      expect(problems).toEqual([]);
      expect(ranges.map(({ validators }) => validators?.length)).toEqual([3, 2]);
      expect(ranges.at(-1)).toMatchObject({ to: last, protocol: 'clique' });
      expect(ranges.at(-1)?.validators).not.toContain(leaving);
    } finally {
      await network.stop();
    }
  });
});
