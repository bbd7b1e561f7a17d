import { RLP } from '@ethereumjs/rlp';
import { beforeAll, describe, expect, test } from '@jest/globals';
import {
  buildSealedChain,
  createMembers,
  type Member,
  type SealedBlock,
  type Sealing,
  verifySealedChain,
} from '#test/support/chain/sealed-chain.ts';

let a: Member | undefined;
let b: Member | undefined;
let c: Member | undefined;
let d: Member | undefined;
let e: Member | undefined;
let four: Member[] = [];
beforeAll(async () => {
  [a, b, c, d, e] = await createMembers(5);
  four = [a, b, c, d].filter((one) => one !== undefined);
});

const CONFIG: Readonly<Record<Sealing, object>> = {
  qbft: { qbft: {} },
  ibft: { ibft: {} },
  ibft2: { ibft2: {} },
  clique: { clique: {} },
};
const PROTOCOLS = Object.keys(CONFIG) as Sealing[];

/** Blocks of one protocol with the same validators, but for what is said of each. */
async function prove(protocol: Sealing, blocks: readonly Partial<SealedBlock>[], config: object = CONFIG[protocol]) {
  const whole = [{}, ...blocks].map((block) => ({ protocol, validators: four, ...block }));
  return verifySealedChain(Buffer.concat(await buildSealedChain(whole)), { config });
}

describe('a chain’s validator signatures', () => {
  test.each(PROTOCOLS)('verifying %s block signatures reports the validators and how many signed', async (protocol) => {
    const { problems, ranges } = await prove(protocol, [{}, {}, {}, {}, {}, {}]);
    const most = protocol === 'clique' ? 1 : 4;
    expect(problems).toEqual([]);
    expect(ranges).toMatchObject([
      { from: 1, to: 6, protocol, validators: four.map(({ name }) => name), least: most, most },
    ]);
  });

  test.each(['qbft', 'ibft', 'ibft2'] as const)(
    'a block under %s consensus verifies with 3 of 4 validators’ signatures, but not with 2',
    async (protocol) => {
      expect((await prove(protocol, [{ signers: four.slice(1) }])).problems).toEqual([]);
      expect((await prove(protocol, [{}, { signers: four.slice(2) }])).problems).toMatchObject([
        { error: 'SealsWrong', block: 2, text: '2 of 4 validators have committed it, and 3 must' },
      ]);
    },
  );

  test.each(['qbft', 'ibft', 'ibft2'] as const)(
    'in %s, wrong signatures are reported by block and signer',
    async (protocol) => {
      const text = async (block: Partial<SealedBlock>) => (await prove(protocol, [{}, block])).problems;
      const wrong = (says: string) => [{ error: 'SealsWrong', block: 2, text: says }];
      expect(await text({ signers: [] })).toMatchObject(wrong('it has no committed seals'));
      expect(await text({ signers: [a, b, c, c] as Member[] })).toMatchObject(wrong(`${c?.name} has sealed it twice`));
      expect(await text({ signers: [...four, e] as Member[] })).toMatchObject(
        wrong(`it has a seal by ${e?.name}, which is not a validator`),
      );
      expect(await text({ proposer: e as Member })).toMatchObject(
        wrong(`it was proposed by ${e?.name}, which is not a validator`),
      );
    },
  );

  test.each(['qbft', 'ibft2'] as const)(
    'a %s block is rejected if its validators’ signatures are from another voting round',
    async (protocol) => {
      expect((await prove(protocol, [{ round: 3 }])).problems).toEqual([]);
      expect((await prove(protocol, [{ round: 1, sealedRound: 0 }])).problems).toMatchObject([
        { error: 'SealsWrong', block: 1, text: 'its seals are for round 0, not for the round in its header' },
      ]);
    },
  );

  test('a proof-of-authority block is rejected if its signer is unknown or signs again too soon', async () => {
    const one = { proposer: a as Member };
    const other = { proposer: b as Member };
    expect((await prove('clique', [one, other, one])).problems).toMatchObject([
      { error: 'SealsWrong', block: 3, text: `${a?.name} sealed block 1 and may seal again 3 blocks later` },
    ]);
    expect((await prove('clique', [{ proposer: e as Member }])).problems).toMatchObject([
      { block: 1, text: `it is sealed by ${e?.name}, which is not a validator` },
    ]);
  });
});

describe('votes on validators', () => {
  /** Three of four vote the fifth in; then three of five vote the first out. */
  const changing = (inHeaders: boolean): Partial<SealedBlock>[] => {
    const five = [...four, e] as Member[];
    const without = [b, c, d, e] as Member[];
    const after = (validators: Member[]) => (inHeaders ? { validators } : {});
    const joins = [a, b, c].map((proposer) => ({ proposer, vote: { on: e, add: true } }));
    const leaves = [d, e, b].map((proposer) => ({ proposer, vote: { on: a, add: false }, ...after(five) }));
    return [...joins, ...leaves, { proposer: c, ...after(without) }] as Partial<SealedBlock>[];
  };

  test.each(PROTOCOLS)('signature checks follow validators voted in and out on a %s chain', async (protocol) => {
    const { problems, ranges } = await prove(protocol, changing(protocol !== 'clique'));
    expect(problems).toEqual([]);
    expect(ranges.map(({ from, to, validators }) => [from, to, validators?.length])).toEqual([
      [1, 3, 4],
      [4, 6, 5],
      [7, 7, 4],
    ]);
  });

  test.each(['qbft', 'ibft', 'ibft2'] as const)(
    'in %s, the signature of a validator that has left does not count',
    async (protocol) => {
      const blocks = [...changing(true).slice(0, 6), { validators: [b, c, d, e], signers: [a, b, c, d], proposer: c }];
      const { problems } = await prove(protocol, blocks as Partial<SealedBlock>[]);
      expect(problems).toMatchObject([
        { error: 'SealsWrong', block: 7, text: `it has a seal by ${a?.name}, not a validator since block 7` },
      ]);
    },
  );

  test('a block header is reported if its list of validators differs from the ones voted in', async () => {
    const validators = [a, b, e] as Member[];
    expect((await prove('qbft', [{}, { validators }])).problems).toMatchObject([
      {
        error: 'ValidatorsWrong',
        block: 2,
        text: `it lists ${e?.name}, not voted in; it leaves out ${c?.name}, ${d?.name}, not voted out`,
      },
    ]);
  });

  test('repeating a vote to add a chain’s signer does not grow the verifier’s state, and the vote counts', async () => {
    const vote = { on: e as Member, add: true };
    const standing = Array.from({ length: 10 }, () => [{ vote }, { vote }, {}, {}]).flat();
    const { problems, ranges, spans } = await prove('clique', [
      ...standing,
      {},
      {},
      { vote },
      { proposer: e as Member },
    ]);
    expect(problems).toEqual([]);
    expect(ranges.at(-1)).toMatchObject({ from: 44, validators: { length: 5 } });
    expect(spans.length).toBeLessThan(8);
  });

  test('a signer of a proof-of-authority chain can be voted out right after being voted in', async () => {
    const [add, drop] = [true, false].map((isAdd) => (on?: Member) => ({ on, add: isAdd }));
    const blocks = [
      ...[a, b].map((proposer) => ({ proposer, vote: add?.(e) })),
      // Once d is out, the two votes for e are a majority. The next vote on e, which is against it, lets it in.
      ...[c, a, b].map((proposer) => ({ proposer, vote: drop?.(d) })),
      { proposer: c, vote: drop?.(e) },
      { proposer: e },
      ...[a, b, c].map((proposer) => ({ proposer, vote: drop?.(e) })),
      { proposer: a },
    ];
    const withPauses = blocks.toSpliced(3, 0, { proposer: d });
    const { problems, ranges } = await prove('clique', withPauses as Partial<SealedBlock>[]);
    expect(problems).toEqual([]);
    expect(ranges.map(({ validators }) => validators?.length)).toEqual([4, 3, 4, 3]);
  });

  test('signature checks discard pending votes for a new validator at the end of each voting period', async () => {
    const vote = { on: e as Member, add: true };
    const blocks = [a, b, c].map((proposer) => ({ proposer: proposer as Member, vote }));
    const listing = { validators: [...four, e] as Member[] };
    const epochlength = (length: number) => ({ qbft: { epochlength: length }, isQuorum: true });
    expect((await prove('qbft', [...blocks, listing], epochlength(100))).problems).toEqual([]);
    expect((await prove('qbft', [...blocks, listing], epochlength(2))).problems).toMatchObject([
      { error: 'ValidatorsWrong', block: 4 },
    ]);
  });

  test('on a Besu chain, a vote for a new validator counts again if repeated in the next voting period', async () => {
    const voting = [a, a, b, c].map((proposer) => ({ proposer, vote: { on: e, add: true } }));
    const blocks = [{}, {}, {}, {}, ...voting, { validators: [...four, e] }] as Partial<SealedBlock>[];
    expect((await prove('qbft', blocks, { qbft: { epochlength: 5 } })).problems).toEqual([]);
  });

  test('votes to add a validator count even in a block at which the genesis file changes the validator list', async () => {
    const validators = [a, b] as Member[];
    const transitions = { qbft: [{ block: 1, validators: validators.map(({ name }) => name) }] };
    const voting = [a, b].map((proposer) => ({ validators, proposer, vote: { on: e, add: true } }));
    const blocks = [...voting, { validators: [a, b, e] }] as Partial<SealedBlock>[];
    expect((await prove('qbft', blocks, { qbft: {}, transitions })).problems).toEqual([]);
  });
});

describe('consensus settings in the genesis', () => {
  test('signature checks accept a change of validators that the genesis file schedules, without votes', async () => {
    const validators = [a, e] as Member[];
    const listed = validators.map(({ name }) => name);
    const besu = { qbft: {}, transitions: { qbft: [{ block: 2, validators: listed }] } };
    const quorum = { qbft: {}, isQuorum: true, transitions: [{ block: 1, validators: listed }] };
    for (const config of [besu, quorum]) {
      expect((await prove('qbft', [{}, { validators }, { validators }], config)).problems).toEqual([]);
      // The old validators go on.
      expect((await prove('qbft', [{}, {}, {}, {}], config)).problems).toMatchObject([{ error: 'ValidatorsUnknown' }]);
    }
  });

  test('3 of 6 signatures suffice for a GoQuorum block until the chain switches to a two-thirds majority', async () => {
    const six = await createMembers(6);
    const prove3 = async (istanbul: object) => {
      const block = { protocol: 'ibft', validators: six, signers: six.slice(0, 3) } as const;
      return verifySealedChain(Buffer.concat(await buildSealedChain([block, block])), { config: { istanbul } });
    };
    expect((await prove3({ ceil2Nby3Block: 10 })).problems).toEqual([]);
    expect((await prove3({})).problems).toEqual([]);
    expect((await prove3({ ceil2Nby3Block: 0 })).problems).toMatchObject([{ text: expect.stringContaining('4 must') }]);
  });

  test.each([
    { istanbul: { ceil2Nby3Block: 3 } },
    {
      ibft: {},
      transitions: [
        { block: 0, '2FPlus1Enabled': true },
        { block: 3, '2FPlus1Enabled': false },
      ],
    },
  ])('a GoQuorum block needs 4 of 6 signatures once the genesis config %j requires two thirds', async (config) => {
    const six = await createMembers(6);
    const block = {
      protocol: 'ibft',
      validators: six,
      proposer: six[0] as Member,
      signers: six.slice(0, 3),
    } as const;
    const blocks = await buildSealedChain([block, block, block, block]);
    expect((await verifySealedChain(Buffer.concat(blocks), { config })).problems).toMatchObject([
      { error: 'SealsWrong', block: 3, text: '3 of 6 validators have committed it, and 4 must' },
    ]);
  });

  test('block 1’s validators are checked against the genesis file, with or without a trusted hash', async () => {
    const block = { protocol: 'qbft', validators: four } as const;
    const later = Buffer.concat((await buildSealedChain([block, block, block])).slice(1));
    const genesisOf = (validators: readonly Member[]) => {
      const extra = RLP.encode([new Uint8Array(32), validators.map(({ address }) => address), [], 0, []]);
      return { config: { qbft: {} }, extraData: Buffer.from(extra).toString('hex') };
    };
    for (const trusted of [false, true]) {
      expect((await verifySealedChain(later, genesisOf(four), trusted)).problems).toEqual([]);
      const { problems } = await verifySealedChain(later, genesisOf([e as Member]), trusted);
      expect(problems).toMatchObject([{ error: 'ValidatorsWrong', block: 1 }]);
    }
  });

  test('validator signatures verify on a chain that switches its consensus protocol from IBFT to QBFT', async () => {
    const blocks = [{}, {}, { protocol: 'qbft' }, { protocol: 'qbft' }] as const;
    const { problems, ranges } = await prove('ibft', blocks, { istanbul: { testQBFTBlock: 3 } });
    expect(problems).toEqual([]);
    expect(ranges.map(({ from, to, protocol }) => [from, to, protocol])).toEqual([
      [1, 2, 'ibft'],
      [3, 4, 'qbft'],
    ]);
  });
});

describe('Besu’s move from IBFT 2.0 to QBFT at block 7', () => {
  const config = { ibft2: { epochlength: 10 }, qbft: { epochlength: 8, startblock: 7 } };

  /** Blocks 1 to 17. Three validators vote the fifth in at `votes`; headers list it from `joins` on. */
  async function proveMove(votes: readonly number[], joins: number, more: object = {}) {
    const blocks = Array.from({ length: 17 }, (_, n): Partial<SealedBlock> => {
      const number = n + 1;
      const voter = four[votes.indexOf(number)];
      return {
        protocol: number < 7 ? 'ibft2' : 'qbft',
        validators: number < joins ? four : [...four, e as Member],
        ...(voter && { proposer: voter, vote: { on: e as Member, add: true } }),
      };
    });
    return (await prove('ibft2', blocks, { ...config, ...more })).problems;
  }

  test.each([
    ['before and after the move', [4, 5, 8], false],
    ['of which one is in the last block of IBFT', [6, 7, 8], false],
    ['around a multiple of the old epoch', [9, 10, 11], true],
    ['around a multiple of the new epoch', [7, 8, 9], true],
    ['around block 14, which begins the second epoch of QBFT', [12, 13, 15], false],
  ])(
    'a Besu chain moves from IBFT to QBFT consensus: validator votes %s are counted as in Besu',
    async (_, votes, passes) => {
      const next = Math.max(...votes) + 1;
      expect(await proveMove(votes, passes ? next : 99)).toEqual([]);
      expect(await proveMove(votes, passes ? 99 : next)).toMatchObject([{ error: 'ValidatorsWrong', block: next }]);
    },
  );

  test('signature checks ignore scheduled changes to the voting period or to an unused consensus protocol', async () => {
    const validators = [a?.name];
    const transitions = {
      ibft2: [{ block: 9, validators }],
      qbft: [
        { block: 3, validators },
        { block: 8, epochlength: 2 },
      ],
    };
    expect(await proveMove([9, 10, 11], 12, { transitions })).toEqual([]);
  });

  test('votes to change validators are discarded at a block for which the genesis file lists the validators', async () => {
    const transitions = { qbft: [{ block: 11, validators: four.map(({ name }) => name) }] };
    expect(await proveMove([9, 10, 11], 99, { transitions })).toEqual([]);
  });
});

describe('memory for signature checks', () => {
  test('memory use of signature checks does not grow with the number of blocks, whoever signs them', async () => {
    const validators = await createMembers(9);
    const blocks = Array.from({ length: 82 }, (_, n): SealedBlock => {
      const absent = [n % 9, Math.floor(n / 9) % 9];
      return { protocol: 'qbft', validators, signers: validators.filter((_one, at) => !absent.includes(at)) };
    });
    const genesis = { config: { qbft: { epochlength: 5 } } };
    const { problems, ranges, spans } = await verifySealedChain(Buffer.concat(await buildSealedChain(blocks)), genesis);
    expect(problems).toEqual([]);
    expect(spans.map(({ groups }) => groups.length)).toEqual([1, 2]);
    expect(ranges).toMatchObject([{ from: 1, to: 81, least: 7, most: 8 }]);
    expect(Object.values(ranges[0]?.sealed ?? {})).toEqual(validators.map(() => 64));
  });

  test('the signature check finds the one block that a non-validator signed among valid blocks', async () => {
    const good = { signers: four.slice(1) };
    const { problems } = await prove('qbft', [good, good, { signers: [a, b, e] as Member[] }, good]);
    expect(problems).toMatchObject([{ block: 3, text: `it has a seal by ${e?.name}, which is not a validator` }]);
  });

  test('the signature check reports a signer of a proof-of-authority chain that signed again too soon', async () => {
    const blocks = [a, b, c, d, a, b, a, c, d, b, a].map((proposer) => ({ proposer: proposer as Member }));
    expect((await prove('clique', blocks)).problems).toMatchObject([
      { block: 7, text: `${a?.name} sealed block 5 and may seal again 3 blocks later` },
    ]);
  });
});

describe('validators that are not listed in headers', () => {
  const address = `0x${'88'.repeat(20)}`;
  const nobody = (signers = four): Partial<SealedBlock> => ({ validators: [], signers, proposer: a as Member });
  const toContract = (block: number) => ({
    block,
    validatorselectionmode: 'contract',
    validatorcontractaddress: address,
  });
  const toHeaders = (block: number) => ({ block, validatorselectionmode: 'blockheader' });

  test.each([
    ['Besu', { qbft: {}, transitions: { qbft: [toContract(2), toHeaders(4)] } }],
    ['Besu, by time', { qbft: {}, transitions: { qbft: [toContract(1_700_000_002), toHeaders(1_700_000_004)] } }],
    ['GoQuorum', { qbft: {}, isQuorum: true, transitions: [toContract(1), toHeaders(3)] }],
  ])(
    'blocks that list no validators verify while a smart contract manages the validator list: %s',
    async (_, config) => {
      const { problems, ranges } = await prove('qbft', [{}, nobody(), nobody(), {}], config);
      expect(problems).toEqual([]);
      expect(ranges).toMatchObject([
        { to: 1, quorum: 3 },
        { from: 2, to: 3, validators: null, quorum: null, most: 4, byContract: true },
        { from: 4, quorum: 3 },
      ]);
      const overdue = await prove('qbft', [{}, nobody(), nobody(), nobody(), nobody()], config);
      expect(overdue.problems).toMatchObject([{ error: 'ValidatorsUnknown' }]);
    },
  );

  test('checking a block’s signatures fails if no validators are listed in the chain or in a smart contract', async () => {
    expect((await prove('qbft', [{}, nobody()])).problems).toMatchObject([
      { error: 'ValidatorsUnknown', block: 2, text: expect.stringContaining('names no contract') },
    ]);
  });

  test('missing or duplicate block signatures are detected even if a smart contract manages the validators', async () => {
    const config = { qbft: { validatorcontractaddress: address } };
    const { problems } = await prove('qbft', [nobody(), nobody([]), nobody([a, a] as Member[])], config);
    expect(problems).toMatchObject([
      { error: 'SealsWrong', block: 2, text: 'it has no committed seals' },
      { error: 'SealsWrong', block: 3, text: `${a?.name} has sealed it twice` },
    ]);
  });

  test('signatures in a block file that starts mid-chain verify only if a trusted block hash is given', async () => {
    const block = { protocol: 'qbft', validators: four } as const;
    const later = Buffer.concat((await buildSealedChain(Array.from({ length: 6 }, () => block))).slice(3));
    expect((await verifySealedChain(later, { config: { qbft: {} } })).problems).toMatchObject([
      { error: 'ValidatorsUnknown', block: 3 },
    ]);
    expect((await verifySealedChain(later, { config: { qbft: {} } }, true)).problems).toEqual([]);
  });
});
