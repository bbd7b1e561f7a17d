import * as z from 'zod';
import type { LedgerVerb, VerbPorts, VerbResult } from '../../ledger-verb.ts';
import { type AddressForm, addressOfKey } from '../addresses.ts';
import { type Comparison, compareChains, describeComparison, FORK_CAUTION, listMiners } from '../chain.ts';
import { ChainParameters } from '../document.ts';
import { KeyOfOtherAddress, OtherChain } from '../errors.ts';
import { describeClearKeys, formatRisk, type Risk } from '../health/risks.ts';
import { importWallet, RESCAN_MS, type Wallet } from '../import.ts';
import { multisigOf } from '../multisig.ts';
import { type WalletRpc, walletRpc } from '../rpc.ts';
import type { MultiChainNode } from '../schema.ts';
import { addSubscriptions, joinNames, readSubscribed } from '../subscriptions.ts';
import { type Listed, listAddresses } from '../wallet.ts';
import { isEncrypted, readWalletInfo, whileUnlocked } from '../wallet-lock.ts';
import { StandbyActive, StandbyBehind, StandbyFrozen, StandbyMissing, StandbyOutOfStep } from './errors.ts';
import { combinesOutputs, otherNode, standbyName, stateOf } from './other-nodes.ts';

/** The node and its standby. */
export interface Pair {
  readonly node: MultiChainNode;
  readonly from: WalletRpc;
  readonly to: WalletRpc;
}

export const syncStandby: LedgerVerb<MultiChainNode> = {
  name: 'sync-standby',
  summary: 'copy new keys, addresses and subscriptions to the standby, and prove that it has all, and every block',
  run: async (node, ports) => {
    if (node.standby === undefined || node.standby.rpc === node.rpc) throw new StandbyMissing(node.name);
    const standby = otherNode(node, standbyName(node), node.standby);
    const to = await walletRpc(standby, ports, RESCAN_MS);
    const { isPaused, isFrozen } = await stateOf(to);
    const from = await walletRpc(node, ports);
    if (!isPaused) throw new StandbyActive(standby.name, node.blockchain, await adviseBeforePause({ node, from, to }));
    const parameters = await from.call('getblockchainparams', [], ChainParameters);
    const there = await to.call('getblockchainparams', [], ChainParameters);
    if (there['genesis-hash'] !== parameters['genesis-hash']) {
      throw new OtherChain(standby.name, parameters['chain-name']);
    }
    if (isFrozen) throw new StandbyFrozen(standby.name, node.blockchain);
    return await synchronize({ node, from, to }, parameters, ports);
  },
};

async function synchronize(pair: Pair, form: AddressForm, ports: VerbPorts): Promise<VerbResult> {
  const { node, from, to } = pair;
  const standby = standbyName(node);
  await assertLevel(pair, ports);
  const warnings = (await listStandbyRisks(pair)).map(formatRisk);
  for (const warning of warnings) ports.warn(warning);
  const { all, keys, others } = await whileUnlocked(node, from, ports, () => copyWallet(pair, form));
  const { known, unknown } = await addSubscriptions(to, await readSubscribed(from));
  // A rescan can take hours.
  const level = await assertLevel(pair, ports);
  const blocks = { node: level.otherHeight, standby: level.height };
  const copied = { keys, others, subscriptions: known.length };
  const nouns = { node: node.name, addresses: all, copied, blocks, warnings };
  const text = [
    `${standby} has all ${all} addresses of ${node.name}. Copied now: ${keys} keys, ${others} other addresses, ${known.length} subscriptions.`,
    `${describeComparison(standby, node.name, level)}.`,
  ];
  if (unknown.length === 0) return { code: 'IN_SYNC', nouns, text };
  const missing = `It cannot subscribe to what it does not know yet: ${joinNames(unknown)}. Run this again after the next block.`;
  return { code: 'NOT_IN_SYNC', nouns: { ...nouns, missing }, text: [...text, missing], ends: 'unknown' };
}

async function assertLevel({ node, from, to }: Pair, { signal }: VerbPorts): Promise<Comparison> {
  const comparison = await compareChains(to, from, signal);
  if (comparison.state === 'level') return comparison;
  throw new StandbyOutOfStep(describeComparison(standbyName(node), node.name, comparison), adviseCatchUp(comparison));
}

export const adviseCatchUp = ({ state }: Comparison): string =>
  state === 'forked'
    ? `${FORK_CAUTION} If the node’s branch is the one to keep, stop the standby, and set it up in a new data folder.`
    : 'See that it has peers (`getpeerinfo`) and an unlocked wallet, and wait until it has caught up.';

/**
 * The addresses that may mine and that only the standby has the key of, and how to end that. `mining-diversity` counts every
 * address that may mine, also one that never does. Undefined if there is none.
 */
export async function findOwnMiners({ node, from, to }: Pair): Promise<Risk | undefined> {
  const ofNode = await listAddresses(from);
  const ofStandby = await listAddresses(to);
  const miners = await listMiners(from);
  const own = miners.filter(
    (address) => ofStandby.get(address)?.ismine === true && ofNode.get(address)?.ismine !== true,
  );
  if (own.length === 0) return undefined;
  const grant = own.length === miners.length ? `give \`mine\` to an address of ${node.name}, and only then ` : '';
  return {
    text: `${standbyName(node)} may mine with an address of its own, so the chain can stop while it is paused`,
    remedy: `Let an administrator ${grant}run \`revoke ${own.join()} mine\`. If the chain has stopped, let the standby mine until that is confirmed.`,
  };
}

/** The start of a remedy that pauses the standby. */
export async function adviseBeforePause(pair: Pair): Promise<string> {
  if ((await stateOf(pair.from)).isPaused) {
    return `Do not pause the standby yet: ${pair.node.name} is paused, so the chain would stop. If the standby has taken over, swap the two in the config. Otherwise, when ${pair.node.name} has every block, do the following and then resume its mining: `;
  }
  const risk = await findOwnMiners(pair);
  return risk === undefined ? '' : `Do not pause the standby yet: ${formatRisk(risk)} When it is confirmed: `;
}

/** What the standby does with the keys that the node does not. */
export async function listStandbyRisks({ node, from, to }: Pair): Promise<Risk[]> {
  const standby = standbyName(node);
  const losesEncryption = isEncrypted(await readWalletInfo(from)) && !isEncrypted(await readWalletInfo(to));
  const combining = {
    text: `${standby} can send by itself: it combines the outputs of its addresses, which ${node.name} may spend at the same time`,
    remedy: 'Write paused=4 and autocombinemaxinputs=0 into its multichain.conf, and restart it.',
  };
  return [
    ...((await combinesOutputs(to)) ? [combining] : []),
    ...(losesEncryption ? [describeClearKeys(node.name, standby, node.blockchain)] : []),
  ];
}

/** Addresses that are created meanwhile need another round. */
const ROUNDS = 3;

async function copyWallet(
  { node, from, to }: Pair,
  form: AddressForm,
): Promise<{ readonly all: number; readonly keys: number; readonly others: number }> {
  const standby = standbyName(node);
  const copies = { keys: 0, others: 0 };
  let { all, lacking } = await compared(from, to);
  for (let round = 0; round < ROUNDS; round += 1) {
    // Also if nothing is lacking: an interrupted copy may still have to read the chain.
    const { keys, others } = await importWallet(standby, to, await walletOf(node.name, from, lacking, form));
    copies.keys += keys;
    copies.others += others;
    ({ all, lacking } = await compared(from, to));
    if (lacking.length === 0) return { all, ...copies };
  }
  throw new StandbyBehind(
    standby,
    lacking.map(({ address }) => address),
  );
}

/** `lacking`: what the other node does not have, does not own like the first one, or has no script for. */
export async function compared(
  from: WalletRpc,
  to: WalletRpc,
): Promise<{ readonly all: number; readonly lacking: readonly Listed[] }> {
  const [master, there] = [await listAddresses(from), await listAddresses(to)];
  const lacking = [...master.values()].filter(({ address, ismine, hex }) => {
    const known = there.get(address);
    return known === undefined || (ismine && !known.ismine) || (hex !== undefined && known.hex === undefined);
  });
  return { all: master.size, lacking };
}

/** Only the keys of these addresses leave the node. Rejects with `KeyOfOtherAddress`. */
async function walletOf(node: string, rpc: WalletRpc, listed: readonly Listed[], form: AddressForm): Promise<Wallet> {
  const own = listed.filter(({ ismine, isscript }) => ismine && !isscript);
  const params = own.map(({ address }) => [address]);
  const texts = await rpc.each('dumpprivkey', params, z.string(), (key) => key);
  const keys = own.map(({ address, account }, at) => {
    const key = texts[at] ?? '';
    if (addressOfKey(key, form) !== address) throw new KeyOfOtherAddress(node, address);
    return { address, key, label: account };
  });
  const watchOnly = listed.flatMap(({ address, account, ismine, isscript }) =>
    ismine || isscript ? [] : [{ address, label: account }],
  );
  const scripts = listed.flatMap(({ address, account, isscript, hex: script = '' }) =>
    isscript ? [{ address, label: account, script, multisig: multisigOf(script) }] : [],
  );
  return { keys, watchOnly, scripts };
}
