import { type Input, RLP } from '@ethereumjs/rlp';
import { ISTANBUL_MIX } from '#protocols/ethereum/blocks/hash-rules.ts';
import { toHex } from '#protocols/ethereum/blocks/keccak.ts';
import { computeStateRoot } from '#protocols/ethereum/restore/genesis-check.ts';
import { createAccount, keccak, sign, toBytes, toQuantity } from '../../fakes/quorum/accounts.ts';
import { EMPTY_ROOT, NO_OMMERS } from '../../fakes/quorum/blocks.ts';
import { buildContract, VALIDATOR_CONTRACT } from '../../stories/ethereum/genesis.ts';

/** The timestamp of block 0. */
export const START = 1_700_000_000;

/** What really happened in a chain of empty blocks with one validator, whatever its genesis says. */
export interface History {
  /** For each block from 1 on, the seconds since its parent. */
  readonly gaps: readonly number[];
  /** From this block on, the validator got 5 wei. */
  readonly rewardFrom?: number;
  /** From this block on, the headers list no validators. */
  readonly contractFrom?: number;
  /** From this block on, the headers have a base fee. Default: `londonBlock` of the genesis. */
  readonly londonFrom?: number;
}

export type Config = Readonly<Record<string, unknown>>;

const GAS_LIMIT = 30_000_000;
const VANITY = new Uint8Array(32);
const FORKS = ['homestead', 'eip150', 'eip155', 'eip158', 'byzantium', 'constantinople', 'petersburg', 'istanbul'];

/** Builds blocks that real clients import if `config` fits the history. The engine is the one that `config` names. */
export function buildRuleChain(config: Config, history: History): { genesis: object; blocks: Uint8Array[] } {
  const { gaps, rewardFrom = Infinity, contractFrom = Infinity } = history;
  const { londonFrom = Number(config['londonBlock'] ?? Infinity) } = history;
  const validator = createAccount();
  const address = toBytes(validator.address);
  const isClique = 'clique' in config;
  const alloc = { [VALIDATOR_CONTRACT]: buildContract([validator.address]) };
  const mixHash = isClique ? new Uint8Array(32) : ISTANBUL_MIX;

  const encodeExtra = (number: number, seal?: Uint8Array): Uint8Array =>
    encodeExtraData(config, number, number >= contractFrom ? [] : [address], seal);

  const blocks: Uint8Array[] = [];
  let parentHash: Uint8Array = new Uint8Array(32);
  let time = START;
  for (const [number, gap] of [0, ...gaps].entries()) {
    time += gap;
    const paid = 5 * Math.max(0, number - rewardFrom + 1);
    const stateRoot = computeRoot(alloc, validator.address, paid);
    const isShanghai = time >= Number(config['shanghaiTime'] ?? Infinity);
    const gasLimit = number >= londonFrom && londonFrom > 0 ? 2 * GAS_LIMIT : GAS_LIMIT;
    const coinbase = number === 0 || isClique ? new Uint8Array(20) : address;
    const roots = [stateRoot, EMPTY_ROOT, EMPTY_ROOT, new Uint8Array(256)];
    const before = [
      parentHash,
      NO_OMMERS,
      coinbase,
      ...roots,
      isClique && number > 0 ? 2 : 1,
      number,
      gasLimit,
      0,
      time,
    ];
    const after = [
      mixHash,
      new Uint8Array(8),
      ...(number >= londonFrom ? [0] : []),
      ...(isShanghai ? [EMPTY_ROOT] : []),
    ];
    const buildHeader = (extra: Uint8Array): Input => [...before, extra, ...after];

    const signed = keccak(RLP.encode(buildHeader(encodeExtra(number))));
    const header = buildHeader(encodeExtra(number, number === 0 ? new Uint8Array(65) : sign(signed, validator)));
    blocks.push(RLP.encode([header, [], [], ...(isShanghai ? [[]] : [])]));

    const withoutRound = keccak(RLP.encode(buildHeader(RLP.encode([VANITY, [address], '']))));
    parentHash = chooseHash(config, number, { signed, whole: keccak(RLP.encode(header)), withoutRound });
  }

  const extraData = toHex(encodeExtra(0, new Uint8Array(65)));
  return {
    genesis: buildGenesis(config, {
      ...(londonFrom === 0 && { baseFeePerGas: '0x0' }),
      mixHash: toHex(mixHash),
      extraData,
      alloc,
    }),
    blocks,
  };
}

const buildGenesis = (config: Config, fields: object): object => ({
  config: { chainId: 4711, ...Object.fromEntries(FORKS.map((fork) => [`${fork}Block`, 0])), ...config },
  nonce: '0x0',
  timestamp: toQuantity(START),
  gasLimit: toQuantity(GAS_LIMIT),
  difficulty: '0x1',
  ...fields,
});

/** Without `seal`, the form that is signed. */
function encodeExtraData(config: Config, number: number, listed: Uint8Array[], seal?: Uint8Array): Uint8Array {
  if ('clique' in config) return Buffer.concat([VANITY, ...(number === 0 ? listed : []), seal ?? Buffer.of()]);

  const seals = seal === undefined || number === 0 ? [] : [seal];
  if ('qbft' in config) return RLP.encode([VANITY, listed, [], 0, seals]);
  return RLP.encode([VANITY, listed, '', new Uint8Array(4), ...(seal === undefined ? [] : [seals])]);
}

/** QBFT hashes a header without its seals, IBFT 2.0 also without its round, and Clique as it is. */
function chooseHash(config: Config, number: number, hashes: Record<'signed' | 'withoutRound' | 'whole', Uint8Array>) {
  if ('qbft' in config) return hashes.signed;
  return 'ibft2' in config && number > 0 ? hashes.withoutRound : hashes.whole;
}

function computeRoot(alloc: object, validator: string, balance: number): Uint8Array {
  const state = balance > 0 ? { ...alloc, [validator]: { balance } } : alloc;
  return toBytes(computeStateRoot(state, keccak) ?? '');
}
