import type { SetNode } from '#config/nodes.ts';
import type { Vault } from '#core/vault.ts';
import { listNonDatabaseComponents } from '#protocols/registry.ts';
import { readNewestTakeover } from '#vault/records/takeovers.ts';

/**
 * Warns if the config names another address than the one to which a restore last gave the node's keys: that is probably
 * the replaced node, which must not run any more. Undefined if the addresses match, or if the keys were restored into a
 * folder, from which a node can start at any address.
 */
export async function findReplacedNodeAddressWarning(vault: Vault, node: SetNode) {
  const addresses = listNonDatabaseComponents(node).map(({ source }) => source.at);
  const takeover = addresses.length === 0 ? undefined : await readNewestTakeover(vault, node.name);
  if (takeover === undefined || !/^https?:/.test(takeover.to) || addresses.includes(takeover.to)) return undefined;
  return {
    text: `${node.name} at ${addresses[0]} may be the old node: a restore gave its keys to ${takeover.to} at ${takeover.at}, and only that one may send`,
    remedy: 'Stop the old node permanently, and write the address of the new one into the config.',
  };
}
