import { randomBytes } from 'node:crypto';
import { deriveKey, type WalletKey } from './codec.ts';
import type { Chain } from './node.ts';

/** A chain with an address form of its own, and keys in it. */
export interface Network {
  readonly chain: Chain;
  readonly keys: readonly WalletKey[];
}

/** Each key has some gold, received in block 7. */
export function makeNetwork(count: number, name = 'chain-1'): Network {
  const createRandomHex = () => randomBytes(4).toString('hex');
  const parameters = {
    'chain-name': name,
    'genesis-hash': randomBytes(32).toString('hex'),
    'address-pubkeyhash-version': createRandomHex(),
    'address-scripthash-version': createRandomHex(),
    'private-key-version': createRandomHex(),
    'address-checksum-value': createRandomHex(),
  };
  const keys = Array.from({ length: count }, () => deriveKey(randomBytes(32), parameters));
  const buildGoldBalance = (qty: number) => ({ block: 7, balance: [{ name: 'gold', assetref: '20-6490-53241', qty }] });
  return {
    keys,
    chain: {
      parameters,
      height: 40,
      balances: new Map(keys.map(({ address }, n) => [address, buildGoldBalance(n + 1)])),
      permissions: keys.map(({ address }) => ({
        address,
        for: null,
        type: 'send',
        startblock: 0,
        endblock: 4294967295,
      })),
      streams: ['root', 'orders', 'mail'].map((stream) => ({
        name: stream,
        createtxid: randomBytes(32).toString('hex'),
      })),
      assets: [{ name: 'gold', issuetxid: randomBytes(32).toString('hex') }],
    },
  };
}
