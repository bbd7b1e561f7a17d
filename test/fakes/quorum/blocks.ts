import { type Input, RLP } from '@ethereumjs/rlp';
import { toHex } from '#protocols/ethereum/blocks/keccak.ts';
import { computeReferenceListRoot } from '../../support/chain/toy-chain.ts';
import {
  type Account,
  decodeTransaction,
  keccak,
  recoverSigner,
  sign,
  type Transaction,
  toBigInt,
  toBytes,
} from './accounts.ts';
import { computeStateRoot, execute, type State } from './state.ts';

export type Engine = 'qbft' | 'ibft' | 'raft';

export interface Block {
  readonly bytes: Uint8Array;
  readonly header: readonly Uint8Array[];
  readonly number: number;
  readonly hash: string;
  readonly parentHash: string;
  readonly timestamp: bigint;
  readonly transactions: readonly Transaction[];
  /** The validators in the header. */
  readonly listed: readonly string[];
  /** The validators whose commit seals the block has. */
  readonly signers: readonly string[];
}

export interface ExecutedBlock extends Block {
  readonly state: State;
}

export interface Proposal {
  readonly engine: Engine;
  readonly timestamp: bigint;
  readonly transactions: readonly Uint8Array[][];
  readonly listed: readonly string[];
  readonly proposer: Account;
  readonly signers: readonly Account[];
}

const STATE_ROOT = 3;
const NUMBER = 8;
const TIMESTAMP = 11;
const EXTRA = 12;
const VANITY = new Uint8Array(32);
export const EMPTY_ROOT = keccak(RLP.encode(Buffer.of()));
export const NO_OMMERS = keccak(RLP.encode([]));

const hashHeader = (header: readonly Input[], extra: Uint8Array): Uint8Array =>
  keccak(RLP.encode(header.with(EXTRA, extra)));
const encodeQbftExtra = (listed: Input, seals: Input): Uint8Array => RLP.encode([VANITY, listed, [], 0, seals]);
const encodeIbftExtra = (listed: Input, seal: Input, seals: Input): Uint8Array =>
  Buffer.concat([VANITY, RLP.encode([listed, seal, seals])]);
const IBFT_COMMIT = Uint8Array.of(2);

export function decodeBlock(bytes: Uint8Array, engine: Engine): Block {
  const [header, transactions] = RLP.decode(bytes) as [Uint8Array[], Uint8Array[][]];
  const { hash, listed, signers } = readSeals(header, engine);
  return {
    bytes,
    header,
    number: Number(toBigInt(header[NUMBER])),
    hash: toHex(hash),
    parentHash: toHex(header[0] ?? VANITY),
    timestamp: toBigInt(header[TIMESTAMP]),
    transactions: transactions.map(decodeTransaction),
    listed: listed.map(toHex),
    signers,
  };
}

function readSeals(header: Uint8Array[], engine: Engine) {
  const extra = header[EXTRA] ?? VANITY;
  if (engine === 'raft') return { hash: hashHeader(header, extra), listed: [], signers: [] };
  if (engine === 'qbft') {
    const [, listed = [], , , seals = []] = RLP.decode(extra) as Uint8Array[][];
    const hash = hashHeader(header, encodeQbftExtra(listed, []));
    return { hash, listed, signers: seals.map((seal) => recoverSigner(hash, seal)) };
  }
  const [listed = [], seal, seals = []] = RLP.decode(extra.subarray(32)) as Uint8Array[][];
  const hash = hashHeader(header, encodeIbftExtra(listed, seal, []));
  return { hash, listed, signers: seals.map((each) => recoverSigner(keccak(hash, IBFT_COMMIT), each)) };
}

/** The blocks of a chain file. */
export function splitBlocks(file: Uint8Array): Uint8Array[] {
  const blocks: Uint8Array[] = [];
  for (let rest = file; rest.length > 0;) {
    const { remainder } = RLP.decode(rest, true);
    blocks.push(rest.subarray(0, rest.length - remainder.length));
    rest = remainder;
  }
  return blocks;
}

export async function sealBlock(parent: ExecutedBlock, proposal: Proposal): Promise<Uint8Array> {
  const { engine, transactions, proposer } = proposal;
  const state = transactions.map(decodeTransaction).reduce(execute, parent.state);
  // Difficulty, gas limit, mix hash and nonce stay the parent's.
  const header: Input[] = [...parent.header];
  header[0] = toBytes(parent.hash);
  header[2] = engine === 'qbft' ? toBytes(proposer.address) : new Uint8Array(20);
  header[STATE_ROOT] = computeStateRoot(state);
  header[4] = await computeReferenceListRoot(transactions);
  header[NUMBER] = parent.number + 1;
  header[TIMESTAMP] = proposal.timestamp;
  header[EXTRA] = buildExtra(header, proposal);
  return RLP.encode([header, [...transactions], []]);
}

function buildExtra(header: readonly Input[], { engine, proposer, signers, ...proposal }: Proposal): Uint8Array {
  const listed = proposal.listed.toSorted().map(toBytes);
  const commit = (hash: Uint8Array): Uint8Array[] => signers.map((signer) => sign(hash, signer));
  if (engine === 'raft') return Buffer.concat([VANITY, RLP.encode(['1', sign(hashHeader(header, VANITY), proposer)])]);
  if (engine === 'qbft') return encodeQbftExtra(listed, commit(hashHeader(header, encodeQbftExtra(listed, []))));
  const seal = sign(keccak(hashHeader(header, encodeIbftExtra(listed, Buffer.of(), []))), proposer);
  const hash = hashHeader(header, encodeIbftExtra(listed, seal, []));
  return encodeIbftExtra(listed, seal, commit(keccak(hash, IBFT_COMMIT)));
}
