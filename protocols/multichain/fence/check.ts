import * as z from 'zod';
import type { NodePorts } from '../../fetched.ts';
import type { NodeCheck, NodeFinding } from '../../ledger.ts';
import { isOpen } from '../endpoint.ts';
import { type WalletRpc, walletRpc } from '../rpc.ts';
import type { MultiChainNode } from '../schema.ts';
import { aboutAddresses, listAddresses } from '../wallet.ts';
import { greetingOf, type Heights, heightsOf, heightsText, otherNode, standbyName, stateOf } from './other-nodes.ts';
import { compared } from './sync-standby.ts';

/** One of the two is paused, and the other one can be replaced by it at any time. */
export const standbyCheck: NodeCheck<MultiChainNode> = {
  id: 'multichain-standby',
  title: 'MultiChain standby',
  run: async (node, ports) => {
    if (node.standby === undefined) return [];
    const name = standbyName(node);
    const [master, standby] = [
      await walletRpc(node, ports),
      await walletRpc(otherNode(node, name, node.standby), ports),
    ];
    return [
      ...(isOpen(node.standby.rpc) ? [travelling(name, node.standby.rpc)] : []),
      sendersOf(node, name, (await stateOf(master)).isPaused, (await stateOf(standby)).isPaused),
      heightFinding(node.name, name, await heightsOf(master, standby)),
      ...(await permissionsLacking(name, master, standby)),
      ...(await addressesLacking(node.name, name, master, standby)),
    ];
  },
};

/** No other node that works has a key of this one, such as an old node that was started again after a restore. */
export const twinCheck: NodeCheck<MultiChainNode> = {
  id: 'multichain-twin',
  title: 'MultiChain keys in one node',
  run: async (node, ports) => {
    const rpc = await walletRpc(node, ports);
    const { peers } = await greetingOf(rpc);
    const listed = await listAddresses(rpc);
    const twin = peers.find((address) => address !== undefined && listed.get(address)?.ismine);
    if (twin === undefined || (await isPausedStandby(node, twin, ports))) return [];
    const text = `${node.name} is connected to another node that has one of its keys, that of ${twin}: both can spend the same assets`;
    const remedy = 'Find out which of the two must not send; stop it, and see that nothing starts it again.';
    return [{ level: 'fail', text, remedy }];
  },
};

async function isPausedStandby(node: MultiChainNode, address: string, ports: NodePorts): Promise<boolean> {
  if (node.standby === undefined) return false;
  const standby = await walletRpc(otherNode(node, standbyName(node), node.standby), ports);
  return (await greetingOf(standby)).identity === address && (await stateOf(standby)).isPaused;
}

const travelling = (standby: string, rpc: string): NodeFinding => ({
  level: 'warn',
  text: `private keys travel unencrypted to ${standby}, ${rpc}`,
  remedy: 'Put TLS in front of its JSON-RPC, or reach it through a tunnel.',
});

function sendersOf(
  { name, blockchain }: MultiChainNode,
  standby: string,
  isOff: boolean,
  isPaused: boolean,
): NodeFinding {
  if (!isPaused && !isOff) {
    const text = `${name} and ${standby} are both unpaused: with the same keys, they can spend the same assets twice`;
    const remedy = `Pause the one that must not send: \`multichain-cli ${blockchain} pause incoming,mining\`. Start it with -paused=6 from now on.`;
    return { level: 'fail', text, remedy };
  }
  if (isPaused && isOff) {
    const remedy = `Resume the one that is to send: \`multichain-cli ${blockchain} resume incoming,mining\`.`;
    return { level: 'warn', text: `${name} and ${standby} are both paused: neither may send`, remedy };
  }
  return {
    level: 'ok',
    text: isPaused
      ? `${standby} is paused, and ${name} is not`
      : `${name} is paused, and ${standby} is not: it has taken over`,
  };
}

function heightFinding(name: string, standby: string, heights: Heights): NodeFinding {
  const text = heightsText(name, standby, heights);
  if (heights.standby >= heights.node) return { level: 'ok', text };
  const remedy =
    'Let it take over only when it has caught up. If it does not, see whether it has peers: `getpeerinfo`.';
  return { level: 'warn', text, remedy };
}

const Permission = z.looseObject({ address: z.string(), type: z.string() });

/** Of the addresses that the nodes themselves act with. */
async function permissionsLacking(name: string, master: WalletRpc, standby: WalletRpc): Promise<NodeFinding[]> {
  const [{ identity: own }, { identity: other }] = [await greetingOf(master), await greetingOf(standby)];
  if (own === other) return [];
  const all = (await aboutAddresses(master, 'listpermissions', [own, other], z.array(Permission))).flat();
  const has = new Set(all.flatMap(({ address, type }) => (address === other ? [type] : [])));
  const lacking = [...new Set(all.flatMap(({ address, type }) => (address === own && !has.has(type) ? [type] : [])))];
  if (lacking.length === 0) return [];
  const remedy = `Let an administrator run \`grant ${other} ${lacking.join(',')}\`.`;
  return [{ level: 'warn', text: `${name} lacks permissions that the node has: ${lacking.join(', ')}`, remedy }];
}

async function addressesLacking(
  node: string,
  name: string,
  master: WalletRpc,
  standby: WalletRpc,
): Promise<NodeFinding[]> {
  const { lacking } = await compared(master, standby);
  if (lacking.length === 0) return [];
  const remedy = `Run \`ledgerhold multichain sync-standby --node ${node}\`, and again after each new address.`;
  return [{ level: 'warn', text: `${name} lacks ${lacking.length} addresses, such as ${lacking[0]?.address}`, remedy }];
}
