import { type Input, RLP } from '@ethereumjs/rlp';
import { describe, expect, test } from '@jest/globals';
import { FIELD } from '#protocols/ethereum/blocks/layout.ts';
import { describeBesuIncompatibility } from '#protocols/ethereum/restore/besu-versions.ts';
import { findLiveRulesDifferingFromGenesis } from '#protocols/ethereum/restore/rules.ts';
import { assessBlocks, listOutcomes, RAISED, RULE_CASES, SHANGHAI, withQbft } from '#test/support/chain/rule-cases.ts';
import { buildRuleChain, type Config, type History, START } from '#test/support/chain/rule-chain.ts';

async function assessOnBesu(config: Config, history: History, change = (blocks: Uint8Array[]) => blocks) {
  const { genesis, blocks } = buildRuleChain(config, history);
  const { verdict, correction } = await assessBlocks('besu', JSON.stringify(genesis), change(blocks));
  return { ...verdict, correction, config: correction && JSON.parse(correction.text).config };
}

const addTransactions = (blocks: Uint8Array[], isBusy: (number: number) => boolean) =>
  blocks.map((block, number) => {
    const [header, ...body] = RLP.decode(block) as Input[][];
    return isBusy(number) ? RLP.encode([header?.with(FIELD.transactionsRoot, new Uint8Array(32)), ...body]) : block;
  });

test.each(RULE_CASES)('$client, $name: $outcome', async ({ client, config, history, outcome, refuses }) => {
  const { genesis, blocks } = buildRuleChain(config, history);
  const { verdict, correction } = await assessBlocks(client, JSON.stringify(genesis), blocks);

  const text = refuses === undefined ? '' : expect.stringContaining(`refuse to import block ${refuses} `);
  expect(verdict).toEqual({ outcome, text });

  const afterwards = correction && (await assessBlocks(client, correction.text, blocks)).verdict.outcome;
  expect(afterwards).toBe(outcome === 'corrected' || outcome === 'outdated' ? 'fits' : undefined);
});

describe('a corrected genesis', () => {
  test('has the transition at the time after the last block that breaks it, and keeps its other settings', async () => {
    const transition = { block: 18, blockPeriodSeconds: 3, requesttimeoutseconds: 9 };
    const { config, correction } = await assessOnBesu(withQbft(SHANGHAI, transition), RAISED);

    expect(config.transitions.qbft).toEqual([
      { block: 18, requesttimeoutseconds: 9 },
      { block: START + 5, blockperiodseconds: 3 },
    ]);
    expect(correction).toMatchObject({ usesTime: true, isOutdated: false });
  });

  test('keeps the newest period of several transitions, and those that are still to come', async () => {
    const later = { block: START + 1000, blockperiodseconds: 9 };
    const transitions = [{ block: 18, blockperiodseconds: 5 }, { block: 40, blockperiodseconds: 2 }, later];
    const { config } = await assessOnBesu(withQbft(SHANGHAI, ...transitions), { gaps: [1, 1, 5, 5, 2, 2] });

    expect(config.transitions.qbft).toEqual([{ block: START + 3, blockperiodseconds: 2 }, later]);
  });

  test('keeps a balance that JavaScript would round', async () => {
    const { genesis, blocks } = buildRuleChain({ qbft: { blockperiodseconds: 3 } }, RAISED);
    const text = JSON.stringify(genesis).replace('"balance":"0x0"', '"balance":90000000000000000000001');

    expect((await assessBlocks('besu', text, blocks)).correction?.text).toContain('90000000000000000000001');
  });

  test('is an estimate at the longest pause if transactions hide where a reward began', async () => {
    const hideReward = (blocks: Uint8Array[]) => addTransactions(blocks, (number) => number >= 3 && number <= 6);
    const history = { gaps: [1, 1, 1, 1, 20, 1, 1, 1], rewardFrom: 5 };
    const found = await assessOnBesu(withQbft(SHANGHAI, { block: 18, blockreward: '5' }), history, hideReward);

    expect(found.outcome).toBe('estimated');
    expect(found.config.transitions.qbft).toEqual([{ block: START + 5, blockreward: '5' }]);
  });

  test('does not exist for blocks in the same second', async () => {
    expect(await assessOnBesu({ qbft: {} }, { gaps: [1, 0, 1, 1, 1] })).toMatchObject({ outcome: 'refused' });
    expect(await assessOnBesu({ qbft: { xblockperiodmilliseconds: 500 } }, { gaps: [1, 0] })).toMatchObject({
      outcome: 'fits',
    });
  });

  test('differs from the rules of a node with the original only if the next block is affected', () => {
    const moved = [{ block: 5, blockperiodseconds: 3 }];
    const corrected = { config: { qbft: { blockperiodseconds: 1 }, transitions: moved } };
    const onBesu = { config: { ...corrected.config, transitions: { qbft: moved } } };
    const live = { qbft: { blockPeriodSeconds: 3 } };

    expect(findLiveRulesDifferingFromGenesis(corrected, live, 8)).toEqual([]);
    expect(findLiveRulesDifferingFromGenesis(onBesu, live, 8)).toEqual([]);
    expect(findLiveRulesDifferingFromGenesis({ config: live }, corrected.config, 8)).toEqual([]);
    expect(findLiveRulesDifferingFromGenesis(corrected, live, 2)).toEqual(['qbft.blockperiodseconds 3']);
  });
});

test.each([
  ['an unknown setting', { block: START + 5, slotseconds: 3 }, '`slotseconds` is not a known setting'],
  ['a period that is no number', { block: 5, blockperiodseconds: 'long' }, 'is not a whole number'],
  ['a block that is no number', { block: 'soon', blockperiodseconds: 3 }, 'no number as its `block`'],
  [
    'a beneficiary that Besu applies early',
    { block: 18, miningbeneficiary: `0x${'ab'.repeat(20)}` },
    'from block 1 on',
  ],
])('a transition with %s is not checked', async (_, transition, why) => {
  expect(await assessOnBesu(withQbft(SHANGHAI, transition), RAISED)).toMatchObject({
    outcome: 'unchecked',
    text: expect.stringContaining(why),
  });
});

test('a second validator contract that Besu applies early is not checked', async () => {
  const qbft = { blockperiodseconds: 1, validatorcontractaddress: `0x${'c0'.repeat(20)}` };
  const transition = {
    block: 18,
    validatorselectionmode: 'contract',
    validatorcontractaddress: `0x${'c1'.repeat(20)}`,
  };

  expect(await assessOnBesu({ ...withQbft(SHANGHAI, transition), qbft }, { ...RAISED, contractFrom: 1 })).toMatchObject(
    {
      outcome: 'unchecked',
      text: expect.stringMatching(/the transition at 18 .*`validatorcontractaddress`/),
    },
  );
});

test('a genesis is outdated if the nodes have applied a transition before its block', async () => {
  const found = await assessOnBesu(withQbft({}, { block: 99, blockreward: '5' }), { ...RAISED, rewardFrom: 5 });
  expect(found.outcome).toBe('outdated');
});

describe('after blocks with transactions have broken the period', () => {
  const { genesis, blocks } = buildRuleChain(
    { qbft: { blockperiodseconds: 4 } },
    { gaps: [4, 1, 1, 4, 4, 4, 60, 60, 60, 4, 4, 4] },
  );
  const text = JSON.stringify(genesis);
  const busy = addTransactions(blocks, (number) => number <= 3 || number >= 7);

  test('neither empty blocks nor rare transactions end the alarm, but busy blocks do', async () => {
    const outcomes = await listOutcomes(text, busy, [1, 3, 6, 9, 12]);
    expect(outcomes).toEqual(['fits', 'outdated', 'outdated', 'outdated', 'corrected']);
  });

  test('the alarm is raised although the backup comes in a quiet period', async () => {
    expect(await listOutcomes(text, busy, [1, 6])).toEqual(['fits', 'outdated']);
  });

  test('a genesis that was edited since raises no alarm, but its correction is not for the nodes', async () => {
    const { verdict, correction } = await assessBlocks('besu', text, busy.slice(0, 7));
    expect([verdict.outcome, correction?.isUnconfirmed]).toEqual(['corrected', true]);
  });
});

test('a plan warns of the one Besu release that refuses earlier Shanghai blocks', () => {
  const warn = (config: Config, version: string) =>
    describeBesuIncompatibility({ config }, { binary: 'besu', version });

  expect(warn(withQbft(SHANGHAI), '26.1.0')).toContain('use 26.2.0 or later');
  expect([warn(withQbft(SHANGHAI), '26.2.0'), warn(withQbft({}), '26.1.0')]).toEqual([undefined, undefined]);
});
