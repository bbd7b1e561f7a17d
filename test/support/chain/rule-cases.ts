import { Readable } from 'node:stream';
import type { GenesisCheck, GenesisVerdict } from '#core/chain/genesis-check.ts';
import type { Client } from '#protocols/ethereum/clients.ts';
import { createHeaderObserver, observeBlocks } from '#protocols/ethereum/genesis/observe.ts';
import { readGenesisRules } from '#protocols/ethereum/genesis/rules.ts';
import { assessGenesis, type GenesisAssessment } from '#protocols/ethereum/genesis/verdict.ts';
import { VALIDATOR_CONTRACT } from '../../stories/ethereum/genesis.ts';
import { type Config, type History, START } from './rule-chain.ts';

/** A genesis, what happened under it, and how the real client's import treats the two. */
export interface RuleCase {
  readonly name: string;
  readonly client: Client;
  readonly config: Config;
  readonly history: History;
  readonly outcome: GenesisVerdict['outcome'];
  /** The first block that the client refuses. */
  readonly refuses?: number;
}

/** Four blocks a second apart, then four that are 3 s apart. */
export const RAISED: History = { gaps: [1, 1, 1, 1, 3, 3, 3, 3] };
const STEADY: History = { gaps: [1, 1, 1, 1, 1, 1, 1, 1] };

const LONDON = { berlinBlock: 0, londonBlock: 0, zeroBaseFee: true };
export const SHANGHAI = { ...LONDON, shanghaiTime: 0 };
const TO_THREE = { blockperiodseconds: 3 };
const BY_CONTRACT = { validatorselectionmode: 'contract', validatorcontractaddress: VALIDATOR_CONTRACT };

export const withQbft = (forks: Config, ...transitions: object[]): Config => ({
  ...forks,
  qbft: { blockperiodseconds: 1 },
  transitions: { qbft: transitions },
});
const onGoQuorum = (qbft: object, ...transitions: object[]): Config => ({ isQuorum: true, qbft, transitions });

type Row = readonly [name: string, config: Config, history: History, outcome: RuleCase['outcome'], refuses?: number];

const BESU: readonly Row[] = [
  ['a transition by block, without Shanghai', withQbft(LONDON, { block: 5, ...TO_THREE }), RAISED, 'fits'],
  ['a transition by time, with Shanghai', withQbft(SHANGHAI, { block: START + 5, ...TO_THREE }), RAISED, 'fits'],
  ['a transition by time, without Shanghai', withQbft(LONDON, { block: START + 2, ...TO_THREE }), STEADY, 'fits'],
  ['a transition by block, with Shanghai', withQbft(SHANGHAI, { block: 18, ...TO_THREE }), RAISED, 'corrected', 1],
  [
    'a transition by block after a later Shanghai',
    withQbft({ ...LONDON, shanghaiTime: START + 3 }, { block: 5, ...TO_THREE }),
    RAISED,
    'corrected',
    3,
  ],
  ['a period that was raised in the genesis itself', { qbft: TO_THREE }, RAISED, 'corrected', 1],
  [
    'an IBFT 2.0 transition that was added after its block',
    { ibft2: {}, transitions: { ibft2: [{ block: 3, ...TO_THREE }] } },
    RAISED,
    'corrected',
    3,
  ],
  ['a missing transition to a shorter period', { qbft: TO_THREE }, { gaps: [3, 3, 1, 1] }, 'outdated', 3],
  [
    'a reward by block, with Shanghai',
    withQbft(SHANGHAI, { block: 18, blockreward: '5' }),
    { ...STEADY, rewardFrom: 5 },
    'corrected',
    1,
  ],
  ['a reward that the genesis lacks', withQbft(LONDON), { ...STEADY, rewardFrom: 5 }, 'refused', 5],
  [
    'a validator contract by block, with Shanghai',
    withQbft(SHANGHAI, { block: 18, ...BY_CONTRACT }),
    { ...STEADY, contractFrom: 5 },
    'corrected',
    1,
  ],
  [
    'London before its first header',
    withQbft({ ...LONDON, londonBlock: 3 }),
    { ...STEADY, londonFrom: 5 },
    'refused',
    3,
  ],
  [
    'Clique with a raised period and without empty blocks',
    {
      clique: { blockperiodseconds: 1 },
      transitions: {
        clique: [
          { block: 3, ...TO_THREE },
          { block: 8, createemptyblocks: false },
        ],
      },
    },
    RAISED,
    'outdated',
    3,
  ],
];

const GOQUORUM: readonly Row[] = [
  ['a transition by block', onGoQuorum({ blockperiodseconds: 1 }, { block: 5, ...TO_THREE }), RAISED, 'fits'],
  [
    'a transition that was added after its block',
    onGoQuorum({ blockperiodseconds: 1 }, { block: 4, ...TO_THREE }),
    RAISED,
    'corrected',
    4,
  ],
  ['a period that was raised in the genesis itself', onGoQuorum(TO_THREE), RAISED, 'corrected', 1],
  [
    'a reward that was added after its block',
    onGoQuorum({ blockperiodseconds: 1 }, { block: 3, blockReward: '5' }),
    { ...STEADY, rewardFrom: 5 },
    'corrected',
    3,
  ],
  ['Clique with a raised period', { isQuorum: true, clique: { period: 3, epoch: 30_000 } }, RAISED, 'corrected', 1],
];

const toCases = (client: Client, rows: readonly Row[]): RuleCase[] =>
  rows.map(([name, config, history, outcome, refuses]) => ({
    name,
    client,
    config,
    history,
    outcome,
    ...(refuses !== undefined && { refuses }),
  }));

/** `test/stories/ethereum/rules.live.test.ts` confirms each with the real client. */
export const RULE_CASES: readonly RuleCase[] = [...toCases('besu', BESU), ...toCases('quorum', GOQUORUM)];

/** Compares a genesis with the blocks, and passes the findings on after each block, as between two files. */
export async function assessBlocks(
  client: Client,
  text: string,
  blocks: readonly Uint8Array[],
): Promise<GenesisAssessment> {
  const rules = readGenesisRules(client, text);
  if (rules === undefined) throw new Error('the genesis has no engine');
  const { schedule } = rules;

  let observer = createHeaderObserver(schedule);
  for (const block of blocks) {
    observer = createHeaderObserver(schedule, observer.getFindings());
    await observeBlocks(Readable.from([block]), observer);
  }
  return assessGenesis(rules, observer.getFindings());
}

/** The outcomes of Besu's backups at these blocks. Each knows the check of the one before. */
export async function listOutcomes(
  text: string,
  blocks: readonly Uint8Array[],
  heads: readonly number[],
): Promise<string[]> {
  const rules = readGenesisRules('besu', text);
  if (rules === undefined) throw new Error('the genesis has no engine');

  const checks: Pick<GenesisCheck, 'rules' | 'verdict' | 'findings'>[] = [];
  for (const head of heads) {
    const observer = createHeaderObserver(rules.schedule);
    await observeBlocks(Readable.from(blocks.slice(0, head + 1)), observer);

    const findings = observer.getFindings();
    checks.push({ rules: rules.digest, findings, verdict: assessGenesis(rules, findings, checks.at(-1)).verdict });
  }
  return checks.map(({ verdict }) => verdict.outcome);
}
