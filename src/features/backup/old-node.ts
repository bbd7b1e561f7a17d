import type { SetNode } from '../../config/nodes.ts';
import type { Vault } from '../../core/vault.ts';
import { listFetchedComponents } from '../../protocols/registry.ts';
import { readNewestTakeover } from '../../vault/takeovers.ts';

/** What is wrong, and what to do. */
interface Doubt {
  readonly text: string;
  readonly remedy: string;
}

/**
 * Whether the config has another node than the one that got the keys last: the old one, which must not act any more. Undefined
 * if it has not, or if the keys went into a folder, from which a node can start at any address.
 */
export async function oldNodeDoubt(vault: Vault, node: SetNode): Promise<Doubt | undefined> {
  const places = listFetchedComponents(node).map(({ source }) => source.at);
  const takeover = places.length === 0 ? undefined : await readNewestTakeover(vault, node.name);
  if (takeover === undefined || !/^https?:/.test(takeover.to) || places.includes(takeover.to)) return undefined;
  return {
    text: `${node.name} at ${places[0]} may be the old node: a restore gave its keys to ${takeover.to} at ${takeover.at}, and only that one may send`,
    remedy: 'Stop the old node for good, and write the address of the new one into the config.',
  };
}
