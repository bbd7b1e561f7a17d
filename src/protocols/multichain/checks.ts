import * as z from 'zod';
import { setId } from '../../core/names.ts';
import type { NodeCheck, NodeFinding } from '../ledger.ts';
import { describeDamage, describeDumpOnDisk } from './health/risks.ts';
import { walletRpc } from './rpc.ts';
import type { MultiChainNode } from './schema.ts';
import { listAddresses, noPrivateKeys } from './wallet.ts';
import { assertFolderShared, isInMemory } from './wallet-files.ts';
import { isEncrypted, LONG_UNLOCK_SECONDS, readWalletInfo, type WalletInfo, whileUnlocked } from './wallet-lock.ts';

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
    await whileUnlocked(node, rpc, ports, () => rpc.call('dumpprivkey', [first.address], z.string()));
    const info = await readWalletInfo(rpc);
    const watched = [...listed.values()].filter(({ ismine, isscript }) => !ismine && !isscript).length;
    const scripts = listed.size - own.length - watched;
    const newest = await ports.newestSet();
    return [
      { level: 'ok', text: `${node.name}: ${own.length} private keys, ${scripts} multisig addresses` },
      ...(info === undefined ? [{ level: 'fail', ...describeDamage(node.name) } as const] : []),
      ...checkUnlock(node, info, ports.now()),
      ...(watched === 0 ? [] : [elsewhere(node.name, watched)]),
      ...(newest === undefined ? [] : sinceSet(node.name, newest, own.length, listed.size)),
    ];
  },
};

/** Enough time to act on a warning. */
const UNLOCK_NOTICE_SECONDS = 7 * 86_400;

function checkUnlock({ name, blockchain }: MultiChainNode, info: WalletInfo | undefined, now: Date): NodeFinding[] {
  const until = info?.unlocked_until;
  if (until === undefined || until > now.getTime() / 1000 + UNLOCK_NOTICE_SECONDS) return [];
  const when = until === 0 ? 'is locked' : `locks at ${new Date(until * 1000).toISOString()}`;
  const text = `the wallet of ${name} ${when}: a locked node does not mine, send, or connect to a peer`;
  const remedy = `Run \`multichain-cli ${blockchain} walletpassphrase PASSPHRASE ${LONG_UNLOCK_SECONDS}\`.`;
  return [{ level: 'warn', text, remedy }];
}

/** The node can write into `walletFolder`, and encrypted keys do not reach a disk in clear that way. */
export const walletFolderCheck: NodeCheck<MultiChainNode> = {
  id: 'multichain-wallet-folder',
  title: 'MultiChain wallet folder',
  run: async (node, ports) => {
    const { name, walletFolder: folder } = node;
    if (folder === undefined) return [];
    await assertFolderShared(node, folder, ports);
    const wallet = await readWalletInfo(await walletRpc(node, ports));
    if (isEncrypted(wallet) && !isInMemory(folder)) return [{ level: 'warn', ...describeDumpOnDisk(name, folder) }];
    return [{ level: 'ok', text: `${name} can write its wallet to ${folder}` }];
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
