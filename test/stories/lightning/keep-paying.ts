import type { Lightningd, Network } from './driver.ts';

/** Pays until the node ends. */
export function keepPaying(network: Network, node: Lightningd, sat: number): { paid: number; ended: Promise<void> } {
  const state = { paid: 0 };
  const payAll = async () => {
    while (await network.peer.pay(node, await node.createInvoice(sat))) state.paid += 1;
  };
  // The node's end breaks the call that is under way.
  return Object.assign(state, { ended: payAll().catch(() => undefined) });
}
