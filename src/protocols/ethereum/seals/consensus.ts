import * as z from 'zod';
import { ISTANBUL_MIX } from '../blocks/hash-rules.ts';
import {
  createBlankHeaderFields,
  createEmptyBlockLayout,
  FIELD,
  parseHeaderOffsetsIntoLayout,
} from '../blocks/layout.ts';
import { encodeRlp } from '../blocks/rlp-write.ts';
import { FIRST_TIMESTAMP, type Fork, listForks } from './forks.ts';
import { readListedValidators } from './read-seals.ts';

/** What a genesis file says about the validators, as plain data for threads. Lists are sorted by block. */
export interface Consensus {
  readonly engine: 'bft' | 'clique' | 'none';
  /** The validators of block 1. */
  readonly validators: readonly string[];
  /** Epoch rules: from `block` on, pending validator votes are dropped every `length` blocks, counted from `origin`. */
  readonly epochs: readonly Epochs[];
  /** The blocks at which validator selection by a smart contract is switched on or off. */
  readonly contracts: readonly { readonly block: number; readonly on: boolean }[];
  /** Validators that the genesis sets at a block, without votes. */
  readonly sets: readonly { readonly block: number; readonly validators: readonly string[] }[];
  /** GoQuorum: blocks before this block number needed the older quorum of 2F + 1. */
  readonly newQuorumFrom: number;
  /** GoQuorum: the blocks at which the older quorum of 2F + 1 signatures is switched on or off. */
  readonly oldQuorum: readonly { readonly block: number; readonly on: boolean }[];
  /** Whether this is a Clique network that changes to proof of stake at some block. */
  readonly merges: boolean;
  readonly forks: readonly Fork[];
  /** The genesis has IBFT, and no move to QBFT. */
  readonly lacksQbft?: true;
  /** Why no seal can be checked. `engine` is then `none`. */
  readonly unchecked?: string;
}

interface Epochs {
  readonly block: number;
  readonly origin: number;
  readonly length: number;
  /** Besu does not count a vote in the first block of an epoch; GoQuorum and geth do. */
  readonly countsFirstVote: boolean;
}

/** The default epoch length of every client, in blocks. */
const EPOCH = 30_000;

const Count = z.int().min(0);
const Addresses = z.array(z.string().transform((address) => `0x${address.replace(/^0x/i, '').toLowerCase()}`));
const Selection = z.looseObject({
  epochlength: Count.nullish(),
  validators: Addresses.nullish(),
  validatorcontractaddress: z.string().nullish(),
  validatorselectionmode: z.string().nullish(),
});
const Engine = Selection.extend({
  epoch: Count.nullish(),
  ceil2nby3block: Count.nullish(),
  startblock: Count.nullish(),
});
const Transition = Selection.extend({ block: Count, '2fplus1enabled': z.boolean().nullish() });
const Transitions = z.array(Transition);
const Config = z.looseObject({
  clique: Engine.nullish(),
  istanbul: Engine.nullish(),
  ibft: Engine.nullish(),
  ibft2: Engine.nullish(),
  qbft: Engine.nullish(),
  eccurve: z.string().nullish(),
  isquorum: z.boolean().nullish(),
  terminaltotaldifficulty: z.unknown().optional(),
  // GoQuorum has one list, Besu one for each engine.
  transitions: z.union([Transitions, z.record(z.string(), z.unknown())]).nullish(),
});
const Digits = z.string().regex(/^(?:0x)?(?:[0-9a-f]{2})*$/i);
const Genesis = z.looseObject({ config: Config, extradata: Digits.default('') });

/** Names the field for which `parseConsensus` refuses a genesis. Undefined if it does not. */
export function describeGenesisFormError(genesis: unknown): string | undefined {
  let [issue] = Genesis.safeParse(normalizeGenesis(genesis)).error?.issues ?? [];
  if (issue === undefined) return undefined;
  const path = [...issue.path];
  // Of a union's variants, the first is the one with fields to name.
  if (issue.code === 'invalid_union') {
    issue = issue.errors[0]?.[0] ?? issue;
    if (issue.code !== 'invalid_union') path.push(...issue.path);
  }
  let value = genesis;
  const names = path.map((part) => {
    const entry = Object.entries(value ?? {}).findLast(([name]) => name.toLowerCase() === String(part));
    value = entry?.[1];
    return typeof part === 'number' ? `[${part}]` : `.${entry?.[0] ?? String(part)}`;
  });
  if (names.length === 0) return 'it is not a JSON object';
  const field = `\`${names.join('').slice(1)}\``;
  if (value === undefined) return `it has no ${field}`;
  return `${field} should be ${EXPECTED_FORMS[issue.code === 'invalid_type' ? issue.expected : issue.code] ?? 'a whole number from 0, without quotes'}`;
}

const EXPECTED_FORMS: Readonly<Record<string, string>> = {
  object: 'an object',
  array: 'a list',
  string: 'text',
  boolean: 'true or false',
  invalid_format: 'an even number of hexadecimal digits',
};

/** Returns undefined if the value is not a genesis file, or if its consensus settings have an unknown format. */
export function parseConsensus(genesis: unknown): Consensus | undefined {
  const parsed = Genesis.safeParse(normalizeGenesis(genesis));
  if (!parsed.success) return undefined;
  const { config } = parsed.data;
  const bft = config.ibft2 ?? config.ibft ?? config.istanbul ?? config.qbft;
  const engine = bft ?? config.clique;
  // The block at which a Besu network migrated from IBFT to QBFT; 0 if it did not.
  const qbftFrom = config.qbft?.startblock ?? 0;
  const transitions = listTransitions(config, qbftFrom);
  const kind = bft ? 'bft' : config.clique ? 'clique' : 'none';
  // Only GoQuorum produces legacy IBFT blocks, even on a chain that later migrated to Besu.
  const countsFirstVote = config.isquorum === true || !bft || (qbftFrom > 0 && !config.ibft2);
  // Without `ceil2Nby3Block`, only `config.istanbul` keeps the older quorum rule.
  const newQuorumFrom = engine?.ceil2nby3block ?? (config.istanbul && !config.ibft ? Number.MAX_SAFE_INTEGER : 0);
  const unchecked = explainUncheckedSeals(config, kind !== 'none' || transitions.some((each) => 'algorithm' in each));
  return {
    engine: unchecked === undefined ? kind : 'none',
    ...(unchecked !== undefined && { unchecked }),
    forks: listForks(config),
    // `qbft`, GoQuorum's `testQBFTBlock`, or a transition's `algorithm`.
    ...(bft && !/qbft/i.test(JSON.stringify(config)) && { lacksQbft: true }),
    validators: readGenesisValidators(parsed.data, kind === 'clique'),
    epochs: [
      { block: 0, origin: 0, length: readEpochLength(engine), countsFirstVote },
      ...transitions.flatMap(({ block, epochlength }) =>
        epochlength ? [{ block, origin: 0, length: epochlength, countsFirstVote }] : [],
      ),
      // Besu's `EpochManager`: the last block of IBFT begins the first epoch of QBFT.
      ...(qbftFrom > 0
        ? [{ block: qbftFrom - 1, origin: qbftFrom - 1, length: readEpochLength(config.qbft), countsFirstVote: false }]
        : []),
    ].toSorted(compareByBlock),
    contracts: [{ ...(config.qbft ?? bft), block: qbftFrom }, ...transitions].flatMap(readValidatorContractSwitch),
    sets: [{ block: 0, ...engine }, ...transitions].flatMap(({ block, validators }) =>
      validators && validators.length > 0 ? [{ block, validators: validators.toSorted() }] : [],
    ),
    newQuorumFrom: qbftFrom > 0 ? Math.min(newQuorumFrom, qbftFrom) : newQuorumFrom,
    oldQuorum: transitions.flatMap(({ block, '2fplus1enabled': on }) =>
      typeof on === 'boolean' ? [{ block, on }] : [],
    ),
    merges: config.terminaltotaldifficulty !== undefined,
  };
}

function explainUncheckedSeals({ eccurve }: z.infer<typeof Config>, hasEngine: boolean): string | undefined {
  if (!hasEngine) return 'the genesis names no QBFT, IBFT or Clique';
  return (eccurve ?? 'secp256k1').toLowerCase() === 'secp256k1' ? undefined : `the chain uses the curve ${eccurve}`;
}

/** Reads the validators from a genesis file's extraData, by wrapping it in a dummy block header. */
function readGenesisValidators({ extradata }: z.infer<typeof Genesis>, clique: boolean): readonly string[] {
  const extra = Buffer.from(extradata.replace(/^0x/i, ''), 'hex');
  const header = encodeRlp(createBlankHeaderFields().with(FIELD.extraData, extra).with(FIELD.mixHash, ISTANBUL_MIX));
  const layout = createEmptyBlockLayout();
  parseHeaderOffsetsIntoLayout(header, 0, header.length, layout);
  return readListedValidators(header, layout, clique);
}

const readEpochLength = (engine: z.infer<typeof Engine> | null | undefined): number =>
  (engine?.epochlength ?? 0) || (engine?.epoch ?? 0) || EPOCH;

const compareByBlock = (one: { readonly block: number }, other: { readonly block: number }): number =>
  one.block - other.block;

/** Besu has one transition list per engine. Each applies only while its engine is active, and cannot set the epoch. */
function listTransitions({ transitions, ibft2, qbft }: z.infer<typeof Config>, qbftStartBlock: number) {
  if (Array.isArray(transitions)) return transitions.toSorted(compareByBlock);
  const readEngineTransitions = (engineName: string) => Transitions.safeParse(transitions?.[engineName]).data ?? [];
  return [
    ...(ibft2
      ? readEngineTransitions('ibft2').filter(({ block }) => qbftStartBlock === 0 || block < qbftStartBlock)
      : []),
    ...(qbft ? readEngineTransitions('qbft').filter(({ block }) => block >= qbftStartBlock) : []),
  ]
    .map((transition) => ({ ...transition, epochlength: undefined }))
    .toSorted(compareByBlock);
}

/** Reads whether a genesis entry turns validator selection by contract on or off. Empty if it does not say. */
function readValidatorContractSwitch(
  entry: z.infer<typeof Selection> & { readonly block: number },
): Consensus['contracts'] {
  const { block, validatorselectionmode: mode, validatorcontractaddress: address } = entry;
  if (mode) return [{ block, on: mode.toLowerCase() === 'contract' }];
  return /[1-9a-f]/i.test(address ?? '') ? [{ block, on: true }] : [];
}

/** Ethereum clients treat genesis field names as case-insensitive. Drops `alloc`, which is not needed here. */
function normalizeGenesis(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(normalizeGenesis);
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(
    Object.entries(value).map(([name, each]) => [
      name.toLowerCase(),
      name === 'alloc' ? undefined : normalizeGenesis(each),
    ]),
  );
}

const findEpochRuleAtBlock = ({ epochs }: Consensus, number: number): Epochs | undefined =>
  epochs.findLast(({ block }) => block <= number);

/** Whether this block starts an epoch, which discards all pending votes. */
export function startsEpoch(consensus: Consensus, number: number): boolean {
  const { origin = 0, length = EPOCH } = findEpochRuleAtBlock(consensus, number) ?? {};
  return (number - origin) % length === 0;
}

/**
 * Whether the genesis lets a contract name the validators of a block. GoQuorum switches one block later than Besu.
 * Once a fork by time is active, Besu applies a transition before the block that it names. That is no fault of the
 * blocks: `genesis/verdict.ts` says whether they import.
 */
export function allowsContractSelectedValidators(
  { contracts, forks }: Consensus,
  number: number,
  timestamp: number,
): boolean {
  const isContractActive = (blockNumber: number) =>
    contracts.findLast(({ block }) => block <= (block < FIRST_TIMESTAMP ? blockNumber : timestamp))?.on === true;
  if (isContractActive(number) || isContractActive(number - 1)) return true;

  const isTimed = forks.some(({ by, from }) => by === 'time' && from <= timestamp);
  return isTimed && contracts.some(({ block, on }) => on && block > number && block < FIRST_TIMESTAMP);
}

/** Whether Besu drops all votes before this block, because the genesis sets the validators, even to the same ones. */
export const resetsVotesAtBlock = (consensus: Consensus, number: number): boolean =>
  consensus.sets.some(({ block }) => block === number) &&
  findEpochRuleAtBlock(consensus, number)?.countsFirstVote === false;

/** Whether the rule for the quorum may change with this block. */
export const changesQuorumRuleAtBlock = ({ newQuorumFrom, oldQuorum }: Consensus, number: number): boolean =>
  number === newQuorumFrom || oldQuorum.some(({ block }) => block === number);

/** Whether the vote in this block counts. */
export const isVoteCountedAtBlock = (consensus: Consensus, number: number): boolean =>
  findEpochRuleAtBlock(consensus, number)?.countsFirstVote === true || !startsEpoch(consensus, number);

/** How many validators must commit a block. */
export function computeQuorum(
  { newQuorumFrom, oldQuorum }: Consensus,
  blockNumber: number,
  validatorCount: number,
): number {
  const old = blockNumber < newQuorumFrom || oldQuorum.findLast(({ block }) => block <= blockNumber)?.on === true;
  return old ? 2 * (Math.ceil(validatorCount / 3) - 1) + 1 : Math.ceil((2 * validatorCount) / 3);
}
