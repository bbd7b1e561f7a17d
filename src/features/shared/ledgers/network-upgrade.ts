import type { AnyNode } from '#config/nodes.ts';
import { isChainNode } from '#config/order.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { getSetLedger } from '#protocols/registry.ts';
import { createHttpCalls } from './ledger-ports.ts';

/** Short time limits, so that `status` does not wait long for the network. */
const LIMITS = { connectMs: 3_000, totalMs: 5_000 };

/** Describes an upgrade of the network since a set was captured. Undefined if there was none, or if that is unknown. */
export async function describeUpgradeSinceSet(
  node: AnyNode | undefined,
  set: Pick<Manifest, 'facts'>,
  signal: AbortSignal,
): Promise<string | undefined> {
  if (node === undefined || isChainNode(node)) return undefined;
  return getSetLedger(node.protocol).describeNetworkUpgrade?.(node, set, createHttpCalls(signal, LIMITS));
}
