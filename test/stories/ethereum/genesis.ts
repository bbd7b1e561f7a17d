import { RLP } from '@ethereumjs/rlp';
import { toHex } from '#protocols/ethereum/blocks/keccak.ts';
import { toBytes, toWord } from '../../fakes/quorum/accounts.ts';
import type { Consensus, Driver } from './driver.ts';

export const CHAIN_ID = 4711;
export const VALIDATOR_CONTRACT = `0x${'c0'.repeat(20)}`;
/** The block of a genesis's transition. */
export const TRANSITION_BLOCK = 4;

export interface GenesisSpec {
  readonly consensus: Consensus;
  readonly validators: readonly string[];
  /** The only account with a balance. */
  readonly payer: string;
  /** From when the contract names the validators. It begins with `validators`. */
  readonly contract?: 'genesis' | 'transition';
  /** The validators that a transition sets. */
  readonly laterValidators?: readonly string[];
}

const FORKS = ['homestead', 'eip150', 'eip155', 'eip158', 'byzantium', 'constantinople', 'petersburg', 'istanbul'];
const BFT_MIX_HASH = toHex(Buffer.from('ctical byzantine fault tolerance'));
const VANITY = new Uint8Array(32);
const BY_CONTRACT = { validatorselectionmode: 'contract', validatorcontractaddress: VALIDATOR_CONTRACT };

export function buildGenesis(spec: GenesisSpec, driver: Driver): { readonly config: object } & Record<string, unknown> {
  const transitions = [
    ...(spec.contract === 'transition' ? [{ block: TRANSITION_BLOCK, ...BY_CONTRACT }] : []),
    ...(spec.laterValidators ? [{ block: TRANSITION_BLOCK, validators: spec.laterValidators }] : []),
  ];
  return {
    config: {
      chainId: CHAIN_ID,
      ...Object.fromEntries(FORKS.map((fork) => [`${fork}Block`, 0])),
      ...buildEngine(spec),
      ...driver.buildConfig(transitions),
    },
    nonce: '0x0',
    timestamp: '0x0',
    gasLimit: '0x2000000',
    difficulty: spec.consensus === 'raft' ? '0x0' : '0x1',
    mixHash: spec.consensus === 'raft' ? toWord(0) : BFT_MIX_HASH,
    extraData: toHex(buildExtraData(spec)),
    alloc: {
      [spec.payer]: { balance: '0xffffffffffff' },
      ...(spec.contract && { [VALIDATOR_CONTRACT]: buildContract(spec.validators) }),
    },
  };
}

function buildEngine({ consensus, contract }: GenesisSpec): object {
  if (consensus === 'raft') return {};
  if (consensus === 'ibft') return { istanbul: { epoch: 30_000, policy: 0, ceil2Nby3Block: 0 } };
  const qbft = { epochlength: 30_000, blockperiodseconds: 1, requesttimeoutseconds: 3, policy: 0, ceil2Nby3Block: 0 };
  if (consensus === 'ibft2') return { ibft2: qbft };
  return { qbft: { ...qbft, ...(contract === 'genesis' && BY_CONTRACT) } };
}

function buildExtraData({ consensus, validators, contract }: GenesisSpec): Uint8Array {
  const listed = contract === 'genesis' ? [] : validators.toSorted().map(toBytes);
  if (consensus === 'qbft') return RLP.encode([VANITY, listed, [], 0, []]);
  if (consensus === 'ibft2') return RLP.encode([VANITY, listed, '', new Uint8Array(4), []]);
  return consensus === 'ibft' ? Buffer.concat([VANITY, RLP.encode([listed, new Uint8Array(65), []])]) : VANITY;
}

/**
 * A contract whose storage is its reply to `getValidators()`: an offset, a count, the addresses. A call with two words
 * stores the second under the first.
 */
export function buildContract(validators: readonly string[]): object {
  const reply = [32, validators.length, ...validators];
  const push = (byte: number): string => `60${byte.toString(16).padStart(2, '0')}`;
  // CALLDATASIZE 4 EQ 15 JUMPI, 32 CALLDATALOAD 0 CALLDATALOAD SSTORE STOP, JUMPDEST
  const write = `36${push(4)}14${push(15)}57${push(32)}35${push(0)}3555005b`;
  // For each word: SLOAD MSTORE. Then RETURN.
  const read = reply.map((_, slot) => `${push(slot)}54${push(slot * 32)}52`).join('');
  return {
    balance: '0x0',
    code: `0x${write}${read}${push(reply.length * 32)}${push(0)}f3`,
    storage: Object.fromEntries(reply.map((word, slot) => [toWord(slot), toWord(word)])),
  };
}

/** The call that puts an address at a position of the contract's list. */
export const encodeSetValidator = (position: number, address: string): string =>
  toWord(2 + position) + toWord(address).slice(2);
