import * as z from 'zod';
import { ISTANBUL_MIX } from '../blocks/hash-rules.ts';
import { newLayout, readHeader } from '../blocks/layout.ts';
import { encodeRlp } from '../blocks/rlp-write.ts';
import { readSeals } from './read-seals.ts';

/** What a genesis file says about the validators, as plain data for threads. Lists are sorted by block. */
export interface Consensus {
  readonly engine: 'bft' | 'clique' | 'none';
  /** Those of block 1. */
  readonly validators: readonly string[];
  /** Every so many blocks, votes start again. */
  readonly epochs: readonly { readonly block: number; readonly length: number }[];
  /** Validators that the genesis sets at a block, without votes. */
  readonly sets: readonly { readonly block: number; readonly validators: readonly string[] }[];
  /** GoQuorum: blocks before this one needed the older quorum of 2F + 1. */
  readonly newQuorumFrom: number;
  /** GoQuorum: where the older quorum is switched on or off. */
  readonly oldQuorum: readonly { readonly block: number; readonly on: boolean }[];
  /** Besu does not count a vote in the first block of an epoch; GoQuorum and geth do. */
  readonly countsFirstVote: boolean;
  /** A Clique network that changes to proof of stake. */
  readonly merges: boolean;
}

/** The default of every client. */
const EPOCH = 30_000;

const Count = z.int().min(0);
const Addresses = z.array(z.string().transform((address) => `0x${address.replace(/^0x/i, '').toLowerCase()}`));
const Engine = z.looseObject({
  ...{ epoch: Count.nullish(), epochlength: Count.nullish(), ceil2nby3block: Count.nullish() },
  validators: Addresses.nullish(),
});
const Transition = z.looseObject({
  ...{ block: Count, epochlength: Count.nullish(), validators: Addresses.nullish() },
  '2fplus1enabled': z.boolean().nullish(),
});
const Transitions = z.array(Transition);
const Config = z.looseObject({
  ...{ clique: Engine.nullish(), istanbul: Engine.nullish(), ibft: Engine.nullish(), ibft2: Engine.nullish() },
  ...{ qbft: Engine.nullish(), isquorum: z.boolean().nullish(), terminaltotaldifficulty: z.unknown().optional() },
  // GoQuorum has one list, Besu one for each engine.
  transitions: z.union([Transitions, z.record(z.string(), z.unknown())]).nullish(),
});
const Digits = z.string().regex(/^(?:0x)?(?:[0-9a-f]{2})*$/i);
const Genesis = z.looseObject({ config: Config, extradata: Digits.default('') });

/** Undefined if the file is no genesis, or if its consensus has an unknown form. */
export function consensusOf(genesis: unknown): Consensus | undefined {
  const parsed = Genesis.safeParse(lowerKeys(genesis));
  if (!parsed.success) return undefined;
  const { config } = parsed.data;
  const bft = config.ibft2 ?? config.ibft ?? config.istanbul ?? config.qbft;
  const engine = bft ?? config.clique;
  const transitions = transitionsOf(config.transitions);
  const kind = bft ? 'bft' : config.clique ? 'clique' : 'none';
  const length = (engine?.epochlength ?? 0) || (engine?.epoch ?? 0) || EPOCH;
  return {
    engine: kind,
    validators: listedIn(parsed.data, kind === 'clique'),
    epochs: [{ block: 0, length }, ...transitions.flatMap(({ block, epochlength }) => whenSet(block, epochlength))],
    sets: [{ block: 0, ...engine }, ...transitions].flatMap(({ block, validators }) =>
      validators && validators.length > 0 ? [{ block, validators: validators.toSorted() }] : [],
    ),
    // Without the number, only `config.istanbul` keeps the older rule.
    newQuorumFrom: engine?.ceil2nby3block ?? (config.istanbul && !config.ibft ? Number.MAX_SAFE_INTEGER : 0),
    oldQuorum: transitions.flatMap(({ block, '2fplus1enabled': on }) =>
      typeof on === 'boolean' ? [{ block, on }] : [],
    ),
    countsFirstVote: config.isquorum === true || !bft,
    merges: config.terminaltotaldifficulty !== undefined,
  };
}

/** The validators in the extra data of a genesis, read as those of any block. */
function listedIn({ extradata }: z.infer<typeof Genesis>, clique: boolean): readonly string[] {
  const extra = Buffer.from(extradata.replace(/^0x/i, ''), 'hex');
  const [none, word] = [new Uint8Array(0), new Uint8Array(32)];
  const header = encodeRlp([
    ...[word, word, new Uint8Array(20), word, word, word, new Uint8Array(256)],
    ...[none, none, none, none, none, extra, ISTANBUL_MIX, new Uint8Array(8)],
  ]);
  const layout = newLayout();
  readHeader(header, 0, header.length, layout);
  return readSeals(header, layout, clique, NO_TOOLS).listed;
}

/** No seal of block 0 is read. */
const NO_TOOLS = { keccak: () => new Uint8Array(32), signerOf: () => undefined };

const whenSet = (block: number, length: number | null | undefined) => (length ? [{ block, length }] : []);

function transitionsOf(given: z.infer<typeof Config>['transitions']): z.infer<typeof Transitions> {
  const lists = Array.isArray(given) ? [given] : Object.values(given ?? {});
  return lists
    .flatMap((list) => Transitions.safeParse(list).data ?? [])
    .toSorted((one, other) => one.block - other.block);
}

/** Clients ignore the case of the names. */
function lowerKeys(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(lowerKeys);
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(
    Object.entries(value).map(([name, each]) => [name.toLowerCase(), name === 'alloc' ? undefined : lowerKeys(each)]),
  );
}

/** Whether votes start again with this block. */
export const startsEpoch = ({ epochs }: Consensus, number: number): boolean =>
  number % (epochs.findLast(({ block }) => block <= number)?.length ?? EPOCH) === 0;

/** Whether the rule for the quorum may change with this block. */
export const changesQuorum = ({ newQuorumFrom, oldQuorum }: Consensus, number: number): boolean =>
  number === newQuorumFrom || oldQuorum.some(({ block }) => block === number);

/** Whether the vote in this block counts. */
export const countsVote = (consensus: Consensus, number: number): boolean =>
  consensus.countsFirstVote || !startsEpoch(consensus, number);

/** How many validators must commit a block. */
export function quorumOf({ newQuorumFrom, oldQuorum }: Consensus, number: number, validators: number): number {
  const old = number < newQuorumFrom || oldQuorum.findLast(({ block }) => block <= number)?.on === true;
  return old ? 2 * (Math.ceil(validators / 3) - 1) + 1 : Math.ceil((2 * validators) / 3);
}
