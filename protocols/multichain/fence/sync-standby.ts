import * as z from 'zod';
import type { LedgerVerb, VerbResult } from '../../ledger-verb.ts';
import { type AddressForm, addressOfKey } from '../addresses.ts';
import { ChainParameters } from '../document.ts';
import { KeyOfOtherAddress, OtherChain } from '../errors.ts';
import { importWallet, type Wallet } from '../import.ts';
import { multisigOf } from '../multisig.ts';
import { RESCAN_MS } from '../put-back.ts';
import { type WalletRpc, walletRpc } from '../rpc.ts';
import type { MultiChainNode } from '../schema.ts';
import { type Listed, listAddresses } from '../wallet.ts';
import { StandbyActive, StandbyBehind, StandbyMissing } from './errors.ts';
import { heightsOf, heightsText, otherNode, standbyName, stateOf } from './other-nodes.ts';

export const syncStandby: LedgerVerb<MultiChainNode> = {
  name: 'sync-standby',
  summary: 'copy new keys, multisig and watch-only addresses to the paused standby, and prove that it has all',
  run: async (node, ports) => {
    if (node.standby === undefined) throw new StandbyMissing(node.name);
    const standby = otherNode(node, standbyName(node), node.standby);
    const to = await walletRpc(standby, ports, RESCAN_MS);
    if (!(await stateOf(to)).isPaused) throw new StandbyActive(standby.name, node.blockchain);
    const from = await walletRpc(node, ports);
    const parameters = await from.call('getblockchainparams', [], ChainParameters);
    const there = await to.call('getblockchainparams', [], ChainParameters);
    if (there['genesis-hash'] !== parameters['genesis-hash']) {
      throw new OtherChain(standby.name, parameters['chain-name']);
    }
    return await copied(node.name, standby.name, { from, to, parameters });
  },
};

/** Addresses that are created meanwhile need another round. */
const ROUNDS = 3;

async function copied(
  node: string,
  standby: string,
  { from, to, parameters }: { readonly from: WalletRpc; readonly to: WalletRpc; readonly parameters: AddressForm },
): Promise<VerbResult> {
  const copies = { keys: 0, others: 0 };
  let { all, lacking } = await compared(from, to);
  for (let round = 0; round < ROUNDS; round += 1) {
    // Also if nothing is lacking: an interrupted copy may still have to read the chain.
    const { keys, others } = await importWallet(standby, to, await walletOf(node, from, lacking, parameters));
    copies.keys += keys;
    copies.others += others;
    ({ all, lacking } = await compared(from, to));
    if (lacking.length > 0) continue;
    const text = `${standby} has all ${all} addresses of ${node}. Copied now: ${copies.keys} keys, ${copies.others} other addresses.`;
    const blocks = await heightsOf(from, to);
    const nouns = { node, addresses: all, copied: copies, blocks };
    return { code: 'IN_SYNC', nouns, text: [text, `${heightsText(node, standby, blocks)}.`] };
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
