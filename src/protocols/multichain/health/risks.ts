import type { Manifest } from '../../../core/sets/manifest.ts';
import type { MultiChainNode } from '../schema.ts';
import { isInMemory } from '../wallet-files.ts';

/** What `doctor` and `backup` both report. */
export interface Risk {
  readonly text: string;
  readonly remedy: string;
}

export const describeNoPeer = (node: string): Risk => ({
  text: `${node} has no peer: a set has only its keys, and the chain may be nowhere else`,
  remedy: 'Run a second node on another machine, or store the data folder with `state`.',
});

export const describeTwin = (node: string, address: string): Risk => ({
  text: `${node} works beside another node that has one of its keys, that of ${address}: both can spend the same assets`,
  remedy:
    'Find out which of the two must not send, such as an old master; stop it, and see that nothing starts it again.',
});

export const describeDamage = (node: string): Risk => ({
  text: `the wallet.dat of ${node} is damaged: the node cannot read its unused keys, and may not start again`,
  remedy: 'Do not stop it before `ledgerhold backup` has saved its keys. Then restore them into a new node.',
});

export const describeStoppedMiner = (node: string): Risk => ({
  text: `${node} may mine, and each backup stops it for its \`state\`: the chain can stand still meanwhile`,
  remedy: 'Give `state` to a replica, and remove it from this node.',
});

export const describeDumpOnDisk = (node: string, folder: string): Risk => ({
  text: `the wallet of ${node} is encrypted, and each backup has its keys written in clear to a disk, in ${folder}`,
  remedy: 'Give a folder in memory as `walletFolder`, such as /dev/shm.',
});

export const describeClearKeys = (source: string, target: string, chain: string): Risk => ({
  text: `the wallet of ${source} is encrypted, and that of ${target} is not: its wallet.dat gets the keys in clear`,
  remedy: `Run \`multichain-cli ${chain} encryptwallet PASSPHRASE\` there, which stops the node; start it again with -paused=4 if its mining was paused, and unlock it.`,
});

export const formatRisk = ({ text, remedy }: Risk): string => `${text}. ${remedy}`;

/** By what the capture of the keys has noted. */
export function listSetRisks({ name, state, walletFolder }: MultiChainNode, facts: Manifest['facts']): string[] {
  const twin = facts['keys.twin'];
  const isDumpExposed = facts['keys.wallet'] === 'encrypted' && walletFolder !== undefined && !isInMemory(walletFolder);
  return [
    ...(isDumpExposed ? [describeDumpOnDisk(name, walletFolder)] : []),
    ...(twin === undefined ? [] : [describeTwin(name, twin)]),
    ...(facts['keys.wallet'] === 'damaged' ? [describeDamage(name)] : []),
    ...(facts['keys.peers'] === '0' && state === undefined ? [describeNoPeer(name)] : []),
    ...(facts['keys.miners'] !== undefined && state !== undefined ? [describeStoppedMiner(name)] : []),
  ].map(formatRisk);
}
