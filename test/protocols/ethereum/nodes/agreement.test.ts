import { describe, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { NodeUnavailable } from '#core/chain/chain.ts';
import { type AgreementProps, findHighestAgreedBlock } from '#protocols/ethereum/nodes/agreement.ts';
import type { ChainNode } from '#protocols/ethereum/nodes/chain-node.ts';

const clock = { now: () => new Date('2026-11-01T00:00:00Z') };
const hash = (branch: number, number: number) =>
  `0x${branch.toString(16).padStart(8, '0')}${number.toString(16).padStart(56, '0')}`;

/** A node that has the common chain below `splits`, its own from there on, and nothing above `head`. */
function node(name: string, head: number, splits = Number.POSITIVE_INFINITY, branch = 1): ChainNode {
  const hashOf = (number: number) => (number > head ? undefined : hash(number < splits ? 0 : branch, number));
  return {
    name,
    fetchHead: async () => head,
    fetchFinalized: async () => undefined,
    fetchHashes: async (numbers) => numbers.map(hashOf),
    streamBlocks: () => {
      throw new Error('no block is asked for');
    },
  };
}

const silent = (name: string): ChainNode => ({ ...node(name, 0), fetchHashes: () => new Promise(() => {}) });
const failing = (name: string): ChainNode => ({
  ...node(name, 0),
  fetchHashes: async () => {
    throw new NodeUnavailable(`${name} is down`, 'Start it.');
  },
});

const asked = (monitor: ChainNode, validators: readonly ChainNode[], more: Partial<AgreementProps> = {}) => ({
  monitor,
  validators,
  rule: 'all' as const,
  clock,
  patienceMs: 50,
  ...more,
});

describe('agreeing with the validators on the last block to export', () => {
  test('a block export goes up to the node’s newest block if all validators have the same blocks', async () => {
    const evidence = await findHighestAgreedBlock(0, 1e9, asked(node('m', 100), [node('a', 100), node('b', 120)]));
    expect(evidence).toMatchObject({ end: { number: 100, hash: hash(0, 100) }, rule: 'all', monitor: 'm' });
    expect(evidence.answers).toMatchObject([
      { validator: 'a', number: 100, outcome: 'agrees' },
      { validator: 'b', number: 100, outcome: 'agrees' },
    ]);
  });

  test('a block export stops at the finalized block, or at the requested block if earlier', async () => {
    const final = { ...node('m', 100), fetchFinalized: async () => 64 };
    expect((await findHighestAgreedBlock(0, 1e9, asked(final, [node('a', 100)]))).end.number).toBe(64);
    expect((await findHighestAgreedBlock(0, 10, asked(final, [node('a', 100)]))).end.number).toBe(10);
  });

  test('a block export ends at the highest block on which all nodes agree', async () => {
    const validators = [node('a', 10_000), node('b', 10_000, 5_001, 7), node('c', 9_990)];
    const evidence = await findHighestAgreedBlock(0, 1e9, asked(node('m', 10_000), validators));
    expect(evidence.end.number).toBe(5_000);
    expect(evidence.rounds).toBeLessThanOrEqual(40);
  });

  test('finding the last common block of seven forked validators takes at most 40 request rounds', async () => {
    const validators = Array.from({ length: 7 }, (_, n) => node(`v${n}`, 1_000_000, 1_000_000 - 5_000 + n * 13, n + 1));
    const evidence = await findHighestAgreedBlock(0, 1e9, asked(node('m', 1_000_000), validators));
    expect(evidence.end.number).toBe(994_999);
    expect(evidence.rounds).toBeLessThanOrEqual(40);
  });

  test('a validator that is silent, down or on another chain stops the block export at once', async () => {
    for (const [odd, words] of [
      [silent('quiet'), 'quiet does not answer (no answer within 50 ms)'],
      [failing('broken'), 'broken does not answer (NodeUnavailable)'],
      [node('stranger', 100, 0, 9), 'stranger is on another chain'],
    ] as const) {
      const stalled = findHighestAgreedBlock(0, 1e9, asked(node('m', 100), [node('a', 100), odd]));
      await expect(stalled).rejects.toMatchObject({
        name: 'ConsensusStalled',
        message: expect.stringContaining(words),
      });
    }
  });

  test('if the config tolerates unreachable validators, the block export continues and records them', async () => {
    const validators = [node('a', 100), node('b', 100), silent('quiet'), node('stranger', 100, 0, 9)];
    const { end, answers } = await findHighestAgreedBlock(0, 1e9, asked(node('m', 100), validators, { rule: 2 }));
    expect(end.number).toBe(100);
    const words = new Set(answers.map(({ validator, outcome }) => `${validator} ${outcome}`));
    expect(words).toEqual(new Set(['a agrees', 'b agrees', 'quiet silent', 'stranger another chain']));
  });

  test('a block export fails if the validators forked before its first block', async () => {
    const stalled = findHighestAgreedBlock(60, 1e9, asked(node('m', 100), [node('a', 100), node('fork', 100, 50, 3)]));
    const message = expect.stringContaining(`fork has ${hash(3, 60)} for block 60`);
    await expect(stalled).rejects.toMatchObject({ name: 'ConsensusStalled', message });
  });

  test('a block export fails with NodeBehind if the node has fewer blocks than are already backed up', async () => {
    await expect(findHighestAgreedBlock(101, 1e9, asked(node('m', 100), [node('a', 200)]))).rejects.toMatchObject({
      name: 'NodeBehind',
    });
  });

  test('a block export ends at the highest block that the required number of validators share', async () => {
    const validator = fc.record({
      head: fc.integer({ min: 0, max: 3_000 }),
      splits: fc.integer({ min: 1, max: 3_000 }),
    });
    const network = fc.record({
      head: fc.integer({ min: 0, max: 3_000 }),
      validators: fc.array(validator, { minLength: 1, maxLength: 7 }),
      missing: fc.integer({ min: 0, max: 6 }),
    });
    await fc.assert(
      fc.property(network, async ({ head, validators, missing }) => {
        const rule = Math.max(1, validators.length - missing);
        const nodes = validators.map((each, n) => node(`v${n}`, each.head, each.splits, n + 1));
        const reach = validators.map((each) => Math.min(head, each.head, each.splits - 1)).toSorted((a, b) => b - a);
        const { end, rounds } = await findHighestAgreedBlock(0, 1e9, asked(node('m', head), nodes, { rule }));
        expect(end.number).toBe(reach[rule - 1]);
        expect(rounds).toBeLessThanOrEqual(40);
      }),
    );
  });
});

test.each([
  ['the history ends with block 10', asked(node('m', 9), [])],
  ['no longer has block 20', asked({ ...node('m', 9), fetchHead: async () => 20 }, [])],
  ['2 validators must agree, but there is 1', asked(node('m', 20), [node('a', 20)], { rule: 2 })],
])('a block export is refused with “%s”', async (text, props) => {
  await expect(findHighestAgreedBlock(10, 20, props)).rejects.toThrow(text);
});
