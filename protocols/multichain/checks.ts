import * as z from 'zod';
import { setId } from '../../core/names.ts';
import type { NodeCheck, NodeFinding } from '../ledger.ts';
import { walletRpc } from './rpc.ts';
import type { MultiChainNode } from './schema.ts';
import { listAddresses, noPrivateKeys } from './wallet.ts';

/** The wallet gives out private keys, and the newest set has all of its addresses. Nothing of the keys is kept. */
export const walletCheck: NodeCheck<MultiChainNode> = {
  id: 'multichain-wallet',
  title: 'MultiChain wallet',
  run: async (node, ports) => {
    const rpc = await walletRpc(node, ports);
    const listed = await listAddresses(rpc);
    const own = [...listed.values()].filter(({ ismine, isscript }) => ismine && !isscript);
    const [first] = own;
    if (first === undefined) throw await noPrivateKeys(node.name, rpc);
    await rpc.call('dumpprivkey', [first.address], z.string());
    const watched = [...listed.values()].filter(({ ismine, isscript }) => !ismine && !isscript).length;
    const scripts = listed.size - own.length - watched;
    const newest = await ports.newestSet();
    return [
      { level: 'ok', text: `${node.name}: ${own.length} private keys, ${scripts} multisig addresses` },
      ...(watched === 0 ? [] : [elsewhere(node.name, watched)]),
      ...(newest === undefined ? [] : sinceSet(node.name, newest, own.length, listed.size)),
    ];
  },
};

const elsewhere = (node: string, watched: number): NodeFinding => ({
  level: 'ok',
  text: `${node}: ${watched} watch-only addresses: keys elsewhere, not protected`,
});

/** Keys and addresses are only ever added to a wallet: one that has fewer is another one, or damaged. */
function sinceSet(
  node: string,
  { seq, facts }: { readonly seq: number; readonly facts: Readonly<Record<string, string>> },
  keys: number,
  addresses: number,
): NodeFinding[] {
  const set = setId(node, seq);
  const [all = 0, unlisted = 0, watchOnly = 0, scripts = 0] = ['keys', 'unlisted', 'watchOnly', 'scripts'].map((name) =>
    Number(facts[`keys.${name}`] ?? 0),
  );
  const had = all - unlisted;
  const lost = (now: string, before: number): NodeFinding => ({
    level: 'fail',
    text: `${node}: the wallet has ${now}, and the newest set, ${set}, has ${before}`,
    remedy: 'Find out what became of its wallet.dat; then restore the keys.',
  });
  if (keys < had) return [lost(`${keys} private keys`, had)];
  const fresh = addresses - had - watchOnly - scripts;
  if (fresh < 0) return [lost(`${addresses} addresses`, addresses - fresh)];
  if (fresh === 0) return [];
  const remedy = `Run \`ledgerhold backup --node ${node}\`, and lower \`every\`.`;
  return [{ level: 'warn', text: `${node}: addresses that the newest set, ${set}, does not have: ${fresh}`, remedy }];
}
