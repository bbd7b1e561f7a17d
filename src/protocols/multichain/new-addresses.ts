import * as z from 'zod';
import type { Manifest } from '#core/sets/manifest.ts';
import { formatCount } from '#core/text/format-count.ts';
import type { NodePorts } from '../contracts/fetched.ts';
import { createWalletRpc } from './rpc.ts';
import type { MultiChainNode } from './schema.ts';
import { listWalletAddresses } from './wallet.ts';

/** The number of addresses that the node listed when a backup was taken, and of the private keys among them. */
export function countBackedUpAddresses(facts: Manifest['facts']): { readonly keys: number; readonly all: number } {
  const count = (name: string): number => Number(facts[`keys.${name}`] ?? 0);
  const keys = count('keys') - count('unlisted');
  return { keys, all: keys + count('watchOnly') + count('scripts') };
}

/** Describes the addresses that a backup lacks. Undefined if there are none, or if a backup would stop the node. */
export async function describeNewAddresses(
  node: MultiChainNode,
  { facts }: Pick<Manifest, 'facts'>,
  ports: NodePorts,
): Promise<string | undefined> {
  if (node.state !== undefined) return undefined;

  const rpc = await createWalletRpc(node, ports);
  const { all } = countBackedUpAddresses(facts);
  // `serve` asks every minute, and a wallet may have many addresses.
  const further = await rpc.call('listaddresses', ['*', false, 1, all], z.array(z.unknown()));
  if (further.length === 0) return undefined;

  const added = (await listWalletAddresses(rpc)).size - all;
  return added > 0 ? formatCount(added, 'new address', 'new addresses') : undefined;
}
