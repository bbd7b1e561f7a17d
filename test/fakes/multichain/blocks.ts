import { randomBytes } from 'node:crypto';
import type { Chain } from './node.ts';

export type Action =
  | { readonly kind: 'grant' | 'revoke'; readonly address: string; readonly types: readonly string[] }
  | { readonly kind: 'issue'; readonly to: string; readonly asset: string; readonly qty: number }
  | { readonly kind: 'pay'; readonly from: string; readonly to: string; readonly qty: number }
  | { readonly kind: 'combine'; readonly address: string }
  | { readonly kind: 'create'; readonly stream: string }
  | { readonly kind: 'publish'; readonly stream: string; readonly offchain: boolean };

export type Transaction = Action & { readonly txid: string };

export interface Block {
  readonly hash: string;
  readonly miner: string;
  readonly transactions: readonly Transaction[];
}

export const makeId = (): string => randomBytes(32).toString('hex');

/** The ledger state after a series of transactions. Only one asset is modelled. */
export interface State {
  readonly amounts: Map<string, number>;
  /** By address: how many payments it has received since it last combined them. */
  readonly outputs: Map<string, number>;
  readonly permissions: Map<string, { readonly address: string; readonly type: string }>;
  readonly streams: Chain['streams'][number][];
  readonly assets: Chain['assets'][number][];
}

export function replay(transactions: readonly Transaction[]): State {
  const state: State = { amounts: new Map(), outputs: new Map(), permissions: new Map(), streams: [], assets: [] };
  for (const transaction of transactions) apply(state, transaction);
  return state;
}

/** False, and no change, for an overdraft. */
export function apply({ amounts, outputs, permissions, streams, assets }: State, transaction: Transaction): boolean {
  const add = (map: Map<string, number>, key: string, more: number) => map.set(key, (map.get(key) ?? 0) + more);
  switch (transaction.kind) {
    case 'pay':
      if ((amounts.get(transaction.from) ?? 0) < transaction.qty) return false;
      add(amounts, transaction.from, -transaction.qty);
      add(amounts, transaction.to, transaction.qty);
      add(outputs, transaction.to, 1);
      break;
    case 'issue':
      assets.push({ name: transaction.asset, issuetxid: transaction.txid });
      add(amounts, transaction.to, transaction.qty);
      break;
    case 'grant':
      for (const type of transaction.types) {
        permissions.set(`${transaction.address} ${type}`, { address: transaction.address, type });
      }
      break;
    case 'revoke':
      for (const type of transaction.types) permissions.delete(`${transaction.address} ${type}`);
      break;
    case 'combine':
      outputs.set(transaction.address, 1);
      break;
    case 'create':
      streams.push({ name: transaction.stream, createtxid: transaction.txid });
      break;
    case 'publish':
      break;
  }
  return true;
}

export const listPermitted = ({ permissions }: State, type: string): string[] =>
  [...permissions.values()].filter((each) => each.type === type).map(({ address }) => address);

/** The view of one node, which follows its own blocks. */
export function createChainView(parameters: Chain['parameters'], readBlocks: () => readonly Block[]): Chain {
  const readState = (): State => replay(readBlocks().flatMap(({ transactions }) => transactions));
  return {
    parameters,
    hashAt: (height) => readBlocks()[height]?.hash ?? '',
    get height() {
      return readBlocks().length - 1;
    },
    get balances() {
      const { amounts, assets } = readState();
      const held = [...amounts].filter(([, qty]) => qty > 0);
      const name = assets[0]?.name;
      return new Map(
        held.map(([address, qty]) => [address, { block: 1, balance: [{ name, assetref: '1-1-1', qty }] }]),
      );
    },
    get permissions() {
      return [...readState().permissions.values()].map((each) => ({ ...each, startblock: 0, endblock: 4294967295 }));
    },
    get streams() {
      return readState().streams;
    },
    get assets() {
      return readState().assets;
    },
  };
}
