import * as z from 'zod';
import type { CheckFinding } from '#core/checks/results.ts';
import { formatSetId } from '#core/names.ts';
import { formatCount } from '#core/text/format-count.ts';
import { isOnMemoryFileSystem } from '#io/system/memory-file-system.ts';
import type { NodeCheck } from '../contracts/ledger.ts';
import { describeDamagedWalletRisk, describeUnencryptedDumpOnDiskRisk } from './health/risks.ts';
import { countBackedUpAddresses } from './new-addresses.ts';
import { createWalletRpc } from './rpc.ts';
import type { MultiChainNode } from './schema.ts';
import { createNoPrivateKeysError, isOwnKey, listWalletAddresses } from './wallet.ts';
import { assertNodeCanWriteToFolder } from './wallet-files.ts';
import {
  isEncrypted,
  LONG_UNLOCK_SECONDS,
  readWalletInfoUnlessDamaged,
  type WalletInfo,
  withUnlockedWallet,
} from './wallet-lock.ts';

/** Checks that the wallet can export private keys, and that the newest set has all its addresses. Retains no key. */
export const walletCheck: NodeCheck<MultiChainNode> = {
  id: 'multichain-wallet',
  title: 'MultiChain wallet',
  isProbe: true,
  run: async (node, ports) => {
    const rpc = await createWalletRpc(node, ports);
    const listed = await listWalletAddresses(rpc);
    const owned = [...listed.values()].filter(isOwnKey);
    const [first] = owned;
    if (first === undefined) throw await createNoPrivateKeysError(node.name, rpc);
    await withUnlockedWallet(node, rpc, ports, () => rpc.call('dumpprivkey', [first.address], z.string()));
    const info = await readWalletInfoUnlessDamaged(rpc);
    const watched = [...listed.values()].filter(({ ismine, isscript }) => !ismine && !isscript).length;
    const scripts = listed.size - owned.length - watched;
    const newest = await ports.newestSet();
    return [
      { level: 'ok', text: `${node.name}: ${owned.length} private keys, ${scripts} multisig addresses` },
      ...(info === undefined
        ? [{ problem: 'WALLET_DAMAGED', level: 'fail', ...describeDamagedWalletRisk(node.name) } as const]
        : []),
      ...checkWalletLock(node, info, ports.now()),
      ...(watched === 0 ? [] : [reportWatchOnlyAddresses(node.name, watched)]),
      ...(newest === undefined ? [] : compareWalletCountsWithNewestSet(node.name, newest, owned.length, listed.size)),
    ];
  },
};

/** How long before the wallet locks itself the warning starts. */
const UNLOCK_WARNING_SECONDS = 7 * 86_400;

function checkWalletLock(
  { name, blockchain }: MultiChainNode,
  info: WalletInfo | undefined,
  now: Date,
): CheckFinding[] {
  const until = info?.unlocked_until;
  if (until === undefined || until > now.getTime() / 1000 + UNLOCK_WARNING_SECONDS) return [];
  const when = until === 0 ? 'is locked' : `locks at ${new Date(until * 1000).toISOString()}`;
  const text = `the wallet of ${name} ${when}: a locked node does not mine, send, or connect to a peer`;
  const remedy = `Run \`multichain-cli ${blockchain} walletpassphrase PASSPHRASE ${LONG_UNLOCK_SECONDS}\`.`;
  return [{ problem: 'WALLET_LOCKS', level: 'warn', text, remedy }];
}

/**
 * Checks that the node can write to `walletFolder`, and that this does not put encrypted keys on disk in plain text.
 */
export const walletFolderCheck: NodeCheck<MultiChainNode> = {
  id: 'multichain-wallet-folder',
  title: 'MultiChain wallet folder',
  isProbe: true,
  run: async (node, ports) => {
    const { name, walletFolder: folder } = node;
    if (folder === undefined) return [];
    await assertNodeCanWriteToFolder(node, folder, ports);
    const wallet = await readWalletInfoUnlessDamaged(await createWalletRpc(node, ports));
    if (isEncrypted(wallet) && !isOnMemoryFileSystem(folder))
      return [
        { problem: 'WALLET_DUMP_UNENCRYPTED', level: 'warn', ...describeUnencryptedDumpOnDiskRisk(name, folder) },
      ];
    return [{ level: 'ok', text: `${name} can write its wallet to ${folder}` }];
  },
};

const reportWatchOnlyAddresses = (node: string, addressCount: number): CheckFinding => ({
  level: 'ok',
  text: `${node}: the keys of ${formatCount(addressCount, 'watch-only address', 'watch-only addresses')} are kept elsewhere, and not backed up`,
});

/** A wallet only gains keys and addresses, so one with fewer than the newest set was replaced or is damaged. */
function compareWalletCountsWithNewestSet(
  node: string,
  { seq, facts }: { readonly seq: number; readonly facts: Readonly<Record<string, string>> },
  keyCount: number,
  addressCount: number,
): CheckFinding[] {
  const set = formatSetId(node, seq);
  const { keys: had, all } = countBackedUpAddresses(facts);
  const buildWalletShrunkFinding = (currentCountText: string, countInSet: number): CheckFinding => ({
    problem: 'WALLET_LOST_KEYS',
    level: 'fail',
    text: `${node}: the wallet has ${currentCountText}, and the newest backup, ${set}, has ${countInSet}`,
    remedy: 'Find out what happened to its wallet.dat; then restore the keys.',
  });
  if (keyCount < had) return [buildWalletShrunkFinding(`${formatCount(keyCount, 'private key')}`, had)];
  const fresh = addressCount - all;
  if (fresh < 0)
    return [buildWalletShrunkFinding(`${formatCount(addressCount, 'address', 'addresses')}`, addressCount - fresh)];
  if (fresh === 0) return [];
  const remedy = `Run \`ledgerhold backup --node ${node}\`. To back up more often, lower \`every\` in the config.`;
  const text = `${node}: the newest backup, ${set}, lacks ${formatCount(fresh, 'new address', 'new addresses')}`;
  return [{ problem: 'KEYS_NOT_BACKED_UP', level: 'warn', text, remedy }];
}
