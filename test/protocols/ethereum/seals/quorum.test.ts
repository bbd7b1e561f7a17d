import { expect, test } from '@jest/globals';
import { computeQuorum, parseConsensus } from '#protocols/ethereum/seals/consensus.ts';
import { createValidatorSet } from '#protocols/ethereum/seals/validators.ts';
import { buildSealedChain, createMembers, verifySealedChain } from '#test/support/chain/sealed-chain.ts';

test.each([
  [2, 2],
  [3, 2],
  [4, 3],
  [5, 4],
  [8, 6],
])('a QBFT block of %i validators needs %i seals: two thirds, rounded up', async (count, quorum) => {
  const validators = await createMembers(count);
  const countProblems = async (seals: number) => {
    const block = { protocol: 'qbft', validators } as const;
    const blocks = await buildSealedChain([block, { ...block, signers: validators.slice(0, seals) }]);
    return (await verifySealedChain(Buffer.concat(blocks), { config: { qbft: {} } })).problems.length;
  };
  expect([await countProblems(quorum), await countProblems(quorum - 1)]).toEqual([0, 1]);
});

test('before `ceil2Nby3Block`, an Istanbul block needs 2F + 1 seals', () => {
  const consensus = parseConsensus({ config: { istanbul: { ceil2Nby3Block: 10 } } });
  const listQuorums = (block: number) =>
    [3, 4, 5, 7].map((count) => consensus && computeQuorum(consensus, block, count));
  expect(listQuorums(9)).toEqual([1, 3, 3, 5]);
  expect(listQuorums(10)).toEqual([2, 3, 4, 5]);
});

test.each([
  [[0, 1, 0], 0],
  [[0, 1, 1], 1],
])('three Clique signers that seal in the order %j make %i wrong blocks', async (order, wrong) => {
  const validators = await createMembers(3);
  const block = { protocol: 'clique', validators } as const;
  const sealed = order.flatMap((at) => validators[at] ?? []).map((proposer) => ({ ...block, proposer }));
  const bytes = Buffer.concat(await buildSealedChain([block, ...sealed]));
  expect((await verifySealedChain(bytes, { config: { clique: {} } })).problems).toHaveLength(wrong);
});

test('a new validator needs the votes of more than half, and neither a stranger’s nor a repeated one counts', () => {
  const set = createValidatorSet(['a', 'b', 'c', 'd']);
  for (const by of ['a', 'b', 'b', 'stranger']) set.applyVote({ by, on: 'e', add: true });
  expect(set.inForce.has('e')).toBe(false);
  set.applyVote({ by: 'c', on: 'e', add: true });
  expect(set.inForce.has('e')).toBe(true);
});
