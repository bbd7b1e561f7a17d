import { expect, test } from '@jest/globals';
import { buildSealedChain, createMembers, type Sealing, verifySealedChain } from '#test/support/chain/sealed-chain.ts';
import { IS_LONG_RUN } from '#test/support/seeds.ts';

const CONFIG: Readonly<Record<Sealing, object>> = {
  qbft: { qbft: {} },
  ibft: { ibft: {} },
  ibft2: { ibft2: {} },
  clique: { clique: {} },
};

/** Hashes alone leave out the last header, the round and the seals. */
test.each(Object.keys(CONFIG) as Sealing[])(
  '%s: flipping a bit in any byte of the last block fails the block signature check',
  async (protocol) => {
    const validators = await createMembers(2);
    const blocks = await buildSealedChain(Array.from({ length: 2 }, () => ({ protocol, validators })));
    const bytes = Buffer.concat(blocks);
    const genesis = { config: CONFIG[protocol] };
    expect((await verifySealedChain(bytes, genesis)).problems).toEqual([]);
    const missed: string[] = [];
    const start = blocks[0]?.length ?? 0;
    for (let at = start; at < bytes.length; at += IS_LONG_RUN || at - start >= EXTRA_DATA ? 1 : 5) {
      const bits = !IS_LONG_RUN || at - start < EXTRA_DATA ? [at % 8] : [0, 1, 2, 3, 4, 5, 6, 7];
      for (const bit of bits) {
        const changed = Buffer.from(bytes);
        changed[at] = (changed[at] ?? 0) ^ (1 << bit);
        if ((await verifySealedChain(changed, genesis)).problems.length === 0) missed.push(`byte ${at}, bit ${bit}`);
      }
    }
    expect(missed).toEqual([]);
  },
);

/** Its position in a block: the fields before it have fixed lengths, about 450 bytes of them. */
const EXTRA_DATA = 450;
