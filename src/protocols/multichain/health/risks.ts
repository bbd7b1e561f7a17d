import { warnOfMissingCopies } from '#core/sets/ledger-copies.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { isOnMemoryFileSystem } from '#io/system/memory-file-system.ts';
import { warnOfUnreadFiles } from '../../shared/node-files.ts';
import { OUTSIDE_PARTS } from '../multichain.ts';
import type { MultiChainNode } from '../schema.ts';

/** A warning with its remedy, reported by both `doctor` and `backup`. */
export interface Risk {
  readonly text: string;
  readonly remedy: string;
}

export const describeSharedKeyRisk = (node: string, address: string): Risk => ({
  text: `${node} and another running node both have the private key of ${address}: both can spend the same assets`,
  remedy:
    'Find out which of the two must not send, such as an old master; stop it, and make sure that nothing starts it again.',
});

export const describeDamagedWalletRisk = (node: string): Risk => ({
  text: `the wallet.dat of ${node} is damaged: the node cannot read its unused keys, and may not start again`,
  remedy: 'Do not stop it before `ledgerhold backup` has saved its keys. Then restore them into a new node.',
});

export const describeBackupStopsMinerRisk = (node: string): Risk => ({
  text: `${node} may mine, and each backup stops it for its \`state\`: the chain can stall meanwhile`,
  remedy: 'In the config, move `state` from this node to a replica.',
});

export const describeUnencryptedDumpOnDiskRisk = (node: string, folder: string): Risk => ({
  text: `the wallet of ${node} is encrypted, but each backup writes its keys unencrypted to a disk, in ${folder}`,
  remedy: 'Give a folder in memory as `walletFolder`, such as /dev/shm.',
});

export const describeUnencryptedTargetWalletRisk = (source: string, target: string, chain: string): Risk => ({
  text: `the wallet of ${source} is encrypted, and that of ${target} is not: its wallet.dat stores the keys unencrypted`,
  remedy: `Run \`multichain-cli ${chain} encryptwallet PASSPHRASE\` there, which stops the node; start it again with -paused=4 if its mining was paused, and unlock it.`,
});

export const formatRisk = ({ text, remedy }: Risk): string => `${text}. ${remedy}`;

/** Lists warnings for a set, based on the facts that the capture of the keys recorded. */
export function listSetRisks({ name, state, walletFolder }: MultiChainNode, facts: Manifest['facts']): string[] {
  const twin = facts['keys.twin'];
  const isDumpExposed =
    facts['keys.wallet'] === 'encrypted' && walletFolder !== undefined && !isOnMemoryFileSystem(walletFolder);
  return [
    ...(isDumpExposed ? [describeUnencryptedDumpOnDiskRisk(name, walletFolder)] : []),
    ...(twin === undefined ? [] : [describeSharedKeyRisk(name, twin)]),
    ...(facts['keys.wallet'] === 'damaged' ? [describeDamagedWalletRisk(name)] : []),
    ...(facts['keys.miners'] !== undefined && state !== undefined ? [describeBackupStopsMinerRisk(name)] : []),
  ]
    .map(formatRisk)
    .concat(warnOfMissingCopies(name, facts, OUTSIDE_PARTS), warnOfUnreadFiles(facts['keys.unreadFiles']));
}
