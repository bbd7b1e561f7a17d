import { randomBytes } from 'node:crypto';
import type { Chain, MockMultiChainNode } from './node.ts';
import { type Methods, Refusal } from './refusal.ts';

/** Nodes that are connected: each sees the others, and what one sends reaches all that are there. */
export interface Peers {
  /** The RPC methods of a node in this network, for `startNode`. `self` returns the node once it has started. */
  readonly methods: (self: () => MockMultiChainNode) => Methods;
  join(node: MockMultiChainNode): void;
  leave(node: MockMultiChainNode): void;
  /** Puts what was sent into a block. Of two that spend the same, the first counts; the other one becomes invalid. */
  mine(): { readonly valid: readonly string[]; readonly invalid: readonly string[] };
}

interface Sent {
  readonly txid: string;
  readonly from: string;
}

export function makePeers(chain: Chain): Peers {
  const there = new Set<MockMultiChainNode>();
  const sent: Sent[] = [];
  const getPort = ({ origin }: MockMultiChainNode) => new URL(origin).port;
  const getHandshakeAddress = (node: MockMultiChainNode) =>
    (node.answer('getruntimeparams') as { readonly handshakelocal: string }).handshakelocal;
  return {
    join: (node) => void there.add(node),
    leave: (node) => void there.delete(node),
    mine: () => {
      const spent = new Set<string>();
      const valid: string[] = [];
      const invalid: string[] = [];
      for (const { txid, from } of sent.splice(0)) {
        (spent.has(from) ? invalid : valid).push(txid);
        spent.add(from);
        chain.balances.delete(from);
      }
      chain.height += 1;
      return { valid, invalid };
    },
    methods: (self) => ({
      getpeerinfo: () =>
        [...there]
          .filter((node) => node !== self() && there.has(self()))
          .map((node, id) => ({
            id,
            addr: `127.0.0.1:${getPort(node)}`,
            addrlocal: `127.0.0.1:${getPort(self())}`,
            handshakelocal: getHandshakeAddress(self()),
            handshake: getHandshakeAddress(node),
            inbound: true,
            ...(chain.parameters['anyone-can-connect'] === true && { handshakelocal: null, handshake: null }),
          })),
      // Does not check for double spends: `mine` detects them.
      sendassetfrom: (from) => {
        const entry = self().wallet.get(String(from));
        if (entry?.key === undefined)
          throw new Refusal(-709, 'Private key for from-address is not found in this wallet');
        const permitted = chain.permissions.some(
          (each) => each.address === from && Reflect.get(each, 'type') === 'send',
        );
        if (!permitted) throw new Refusal(-704, 'from-address doesn’t have send permission');
        const txid = randomBytes(32).toString('hex');
        sent.push({ txid, from: entry.address });
        return txid;
      },
      revoke: (address, type) => {
        chain.permissions = chain.permissions.filter(
          (each) => each.address !== address || Reflect.get(each, 'type') !== type,
        );
        return randomBytes(32).toString('hex');
      },
    }),
  };
}
