import { defineError } from '#core/errors.ts';
import { formatCount } from '#core/text/format-count.ts';

export const NodeStarting = defineError('NodeStarting', 'external', (node: string, phase: string) => [
  `${node} is still starting: ${phase}`,
  'Wait until `multichain-cli CHAIN getinfo` answers, then run this again.',
]);

export const WalletLocked = defineError('WalletLocked', 'external', (node: string) => [
  `the wallet of ${node} is locked, so its private keys cannot be read or imported`,
  'Give `walletPassphrase` in the config, or unlock it for a year: `multichain-cli CHAIN walletpassphrase PASSPHRASE 31536000`. When that time ends, the node stops mining and sending.',
]);

export const WalletDamaged = defineError('WalletDamaged', 'violation', (node: string) => [
  `the wallet.dat of ${node} is damaged: a copy of it is of no use, and the node may not start again`,
  'Do not stop the node before `ledgerhold backup` has saved its keys. Then restore them into a new node.',
]);

export const WrongChainName = defineError('WrongChainName', 'usage', (node: string, chain: string) => [
  `${node} does not run the chain ${chain}`,
  'Correct `blockchain` or `rpc` in the config. `multichain-cli CHAIN getinfo` shows the name as chainname.',
]);

export const WalletCallFailed = defineError(
  'WalletCallFailed',
  'external',
  (node: string, method: string, why: string) => [
    `${node} refuses ${method}: ${why}`,
    'Look up the code in MultiChain’s list of errors, and look at the node’s debug.log; then run this again.',
  ],
);

/** The message must never quote a response, which may contain a private key. */
export const NotMultiChain = defineError('NotMultiChain', 'violation', (node: string, what: string) => [
  `${node} does not answer as a MultiChain node: ${what}`,
  'Check that `rpc` is the node’s own JSON-RPC, and that it runs MultiChain 2.0 or later.',
]);

export const KeyOfOtherAddress = defineError('KeyOfOtherAddress', 'violation', (node: string, address: string) => [
  `${node} gives a private key for ${address} that belongs to another address; nothing was stored`,
  'Find out what is between this machine and the node, such as a proxy; then check the wallet with `-salvagewallet`.',
]);

export const NoPrivateKeys = defineError('NoPrivateKeys', 'violation', (node: string, addresses: number) => [
  `the wallet of ${node} lists ${formatCount(addresses, 'address', 'addresses')} and has no private key; nothing was stored`,
  'If users hold the keys elsewhere, there is nothing here to back up: remove the node from the config. If not, look for its wallet.dat: without it a node starts, lists every address, and owns none. Then restore the keys.',
]);

export const CopiedKeyMissing = defineError(
  'CopiedKeyMissing',
  'violation',
  (node: string, addresses: readonly string[]) => [
    `the copied wallet.dat of ${node} has keys that the node does not export, those of ${addresses.join(', ')}; no backup was made`,
    'Restart the node with -rescan=1 and run this again. Keep the wallet.dat: it may have the only copy of these keys.',
  ],
);

export const WalletChanging = defineError('WalletChanging', 'external', (node: string) => [
  `the wallet of ${node} gets new addresses faster than they can be backed up; nothing was stored`,
  'Stop what creates addresses for a minute, then run this again.',
]);

export const WalletNotWritten = defineError(
  'WalletNotWritten',
  'external',
  (node: string, folder: string, why: string) => [
    `${node} has not written its wallet to ${folder}: ${why}`,
    'Run ledgerhold on the node’s machine and as the node’s user, and make sure that the folder has free space; or leave out `walletFolder`. A node in a container needs the folder mounted at the same path: remove any ledgerhold-* file from the container’s own folder, because it has private keys.',
  ],
);

export const KeysDamaged = defineError('KeysDamaged', 'violation', (why: string) => [
  `the backed-up keys cannot be used: ${why}`,
  'Use another backup; `ledgerhold verify --all --deep` says which are good.',
]);

export const KeysOfOtherNode = defineError('KeysOfOtherNode', 'refused', (node: string, missing: readonly string[]) => [
  `the backup lacks private keys that ${node} must have, those of ${missing.join(', ')}; nothing was imported`,
  'Restore a backup of the node that owns them. If they are no longer needed, correct `addresses` in the config.',
]);

export const OtherChain = defineError('OtherChain', 'refused', (node: string, chain: string) => [
  `${node} runs a different chain from the one that the keys were backed up from (${chain}); nothing was imported`,
  'Start a node that is connected to the old network, and name it in the config.',
]);

export const ImportIncomplete = defineError('ImportIncomplete', 'external', (node: string, what: string) => [
  `${node} accepted the import, but ${what}`,
  'Restart the node with -rescan=1, wait until it answers, then run the same command again: it continues.',
]);
