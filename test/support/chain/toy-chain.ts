import { createMPT } from '@ethereumjs/mpt';
import { type Input, RLP } from '@ethereumjs/rlp';
import { keccak } from 'hash-wasm';

/**
 * A block of a toy chain. Third-party RLP and trie libraries encode it, so that our readers are tested against them.
 */
export interface ToyBlock {
  readonly transactions?: readonly Input[];
  readonly ommers?: readonly Input[];
  readonly withdrawals?: readonly Input[];
  /** Further items of the body, which no header commits to. */
  readonly more?: readonly Input[];
  /** Header fields after the 15th. The withdrawals root comes before them. */
  readonly fields?: readonly Input[];
  readonly seal?: Seal;
  /** Default: 1,700,000,000 and the block's number. */
  readonly timestamp?: bigint;
}

/** The mix hash, and the extra data both as stored and as hashed. */
export interface Seal {
  readonly mix: Uint8Array;
  readonly extra: Uint8Array;
  readonly hashed: Uint8Array;
  /** How many bytes at the end of `extra` no hash covers: the round and the seals. */
  readonly loose: number;
}

const createZeroBytes = (length: number): Uint8Array => new Uint8Array(length);
const join = (...parts: Uint8Array[]): Uint8Array => Buffer.concat(parts);
const digest = async (bytes: Uint8Array): Promise<Uint8Array> => Buffer.from(await keccak(bytes, 256), 'hex');
const ISTANBUL = Buffer.from('63746963616c2062797a616e74696e65206661756c7420746f6c6572616e6365', 'hex');

export const buildPlainSeal = (extra: Uint8Array = createZeroBytes(0)): Seal => ({
  mix: createZeroBytes(32),
  extra,
  hashed: extra,
  loose: 0,
});

const VALIDATORS = [createZeroBytes(20).fill(1), createZeroBytes(20).fill(2)];
const SEALS = [createZeroBytes(65).fill(7), createZeroBytes(65).fill(8)];

export function buildIbftSeal(seals: Input[] = SEALS): Seal {
  const extra = (committed: Input[]) =>
    join(createZeroBytes(32), RLP.encode([VALIDATORS, createZeroBytes(65).fill(5), committed]));
  return { mix: ISTANBUL, extra: extra(seals), hashed: extra([]), loose: RLP.encode(seals).length };
}

export function buildQbftSeal(round: Uint8Array = Uint8Array.of(), seals: Input[] = SEALS): Seal {
  const extra = (...last: Input[]) => RLP.encode([createZeroBytes(32), VALIDATORS, [], ...last]);
  const loose = RLP.encode(round).length + RLP.encode(seals).length;
  return { mix: ISTANBUL, extra: extra(round, seals), hashed: extra(Uint8Array.of(), []), loose };
}

export function buildIbft2Seal(seals: Input[] = SEALS): Seal {
  const list = [createZeroBytes(32), VALIDATORS, Uint8Array.of()];
  const extra = RLP.encode([...list, Uint8Array.of(0, 0, 0, 3), seals]);
  return { mix: ISTANBUL, extra, hashed: RLP.encode(list), loose: 5 + RLP.encode(seals).length };
}

export interface ToyChain {
  /** Each block as it is encoded in a chain file. */
  readonly blocks: readonly Uint8Array[];
  readonly hashes: readonly string[];
}

/** A chain of toy blocks whose first has the number `from` and the parent `parent`. */
export async function buildToyChain(
  blocks: readonly ToyBlock[],
  { from = 0, parent = createZeroBytes(32) }: { readonly from?: number; readonly parent?: Uint8Array } = {},
): Promise<ToyChain> {
  const written: Uint8Array[] = [];
  const hashes: string[] = [];
  let before = parent;
  for (const [at, block] of blocks.entries()) {
    const { bytes, hash } = await buildToyBlock(block, from + at, before);
    written.push(bytes);
    hashes.push(`0x${Buffer.from(hash).toString('hex')}`);
    before = hash;
  }
  return { blocks: written, hashes };
}

async function buildToyBlock(block: ToyBlock, number: number, parent: Uint8Array) {
  const { transactions = [], ommers = [], withdrawals, more = [], fields = [], seal = buildPlainSeal() } = block;
  const roots = {
    transactions: await computeReferenceListRoot(transactions),
    withdrawals: await computeReferenceListRoot(withdrawals ?? []),
  };
  const ommersHash = await digest(RLP.encode([...ommers]));
  const buildHeader = (extra: Uint8Array): Input[] => [
    parent,
    ommersHash,
    createZeroBytes(20),
    createZeroBytes(32),
    roots.transactions,
    createZeroBytes(32),
    createZeroBytes(256),
    1,
    number,
    8_000_000,
    0,
    block.timestamp ?? 1_700_000_000 + number,
    extra,
    seal.mix,
    createZeroBytes(8),
    ...(withdrawals === undefined ? fields : [7, roots.withdrawals, ...fields]),
  ];
  const body: Input[] = [
    [...transactions],
    [...ommers],
    ...(withdrawals === undefined ? [] : [[...withdrawals]]),
    ...more,
  ];
  const bytes = RLP.encode([buildHeader(seal.extra), ...body]);
  return { bytes, hash: await digest(RLP.encode(buildHeader(seal.hashed))) };
}

/** The root of a list, by EthereumJS's trie. A typed transaction is a string, any other a list. */
export async function computeReferenceListRoot(items: readonly Input[]): Promise<Uint8Array> {
  const trie = await createMPT();
  for (const [index, item] of items.entries()) {
    await trie.put(RLP.encode(index), item instanceof Uint8Array ? item : RLP.encode(item));
  }
  return trie.root();
}

/** Builds `count` transactions, a mix of legacy and typed ones. */
export const buildToyTransactions = (count: number, size = 100): Input[] =>
  Array.from({ length: count }, (_, n) =>
    n % 3 === 0
      ? [n, 1, 21_000, createZeroBytes(20).fill(n), n, createZeroBytes(size), 27, n, n]
      : join(Uint8Array.of(2), createZeroBytes(size).fill(n)),
  );
