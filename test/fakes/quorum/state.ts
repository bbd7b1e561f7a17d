import { RLP } from '@ethereumjs/rlp';
import { computeTrieRoot } from '#protocols/ethereum/blocks/trie-root.ts';
import { keccak, type Transaction, toBytes, toWord } from './accounts.ts';

export interface AccountState {
  readonly nonce: number;
  readonly balance: bigint;
  readonly code: string;
  /** Keys and values are words. */
  readonly storage: Readonly<Record<string, string>>;
}

/** Accounts by address. */
export type State = ReadonlyMap<string, AccountState>;

const EMPTY: AccountState = { nonce: 0, balance: 0n, code: '0x', storage: {} };

export const readAccount = (state: State, address: string): AccountState => state.get(address) ?? EMPTY;

/** There is no EVM: a call with two words stores the second under the first. */
export function execute(state: State, { from, to, value, data }: Transaction): State {
  const next = new Map(state);
  const sender = readAccount(next, from);
  next.set(from, { ...sender, nonce: sender.nonce + 1, balance: sender.balance - value });
  const receiver = readAccount(next, to);
  const stored = toBytes(data).length === 64 ? { [data.slice(0, 66)]: `0x${data.slice(66)}` } : {};
  return next.set(to, { ...receiver, balance: receiver.balance + value, storage: { ...receiver.storage, ...stored } });
}

/** The contract's storage is its reply to `getValidators()`: an offset, a count, the addresses. */
export function readContractValidators(state: State, contract: string): string[] {
  const { storage } = readAccount(state, contract);
  return Array.from({ length: Number(storage[toWord(1)]) }, (_, n) => `0x${storage[toWord(2 + n)]?.slice(-40)}`);
}

export function computeStateRoot(state: State): Uint8Array {
  const entries = [...state].map(([address, { nonce, balance, code, storage }]) => {
    const slots = Object.entries(storage).map(([slot, word]) => ({
      key: keccak(toBytes(slot)),
      value: RLP.encode(BigInt(word)),
    }));
    const value = RLP.encode([nonce, balance, computeTrieRoot(slots, keccak), keccak(toBytes(code))]);
    return { key: keccak(toBytes(address)), value };
  });
  return computeTrieRoot(entries, keccak);
}
