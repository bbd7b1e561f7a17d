import type { CheckFinding } from '#core/checks/results.ts';
import { formatCount } from '#core/text/format-count.ts';
import type { NodeCheck } from '../../contracts/ledger.ts';
import { compareChainsWaitingForCatchUp, describeChainComparison } from '../chain.ts';
import { isUnencryptedRemoteUrl } from '../endpoint.ts';
import { describeSharedKeyRisk, type Risk } from '../health/risks.ts';
import { createWalletRpc } from '../rpc.ts';
import type { MultiChainNode } from '../schema.ts';
import { findMissingSubscriptions, joinFirstTenNames, listSubscribedStreamsAndAssets } from '../subscriptions.ts';
import { listWalletAddresses } from '../wallet.ts';
import { copyNodeConfigWithEndpoint, formatStandbyName, readHandshakeAddresses, readNodeState } from './other-nodes.ts';
import {
  describeForkOrLagRemedy,
  findMissingAddresses,
  findStandbyOnlyMinerKeyRisk,
  getWarningIfPausingStandbyStallsChain,
  listKeyCopyRisks,
  type StandbyPair,
} from './sync-standby.ts';
import { findOwnAddressUsedByOtherActiveNode } from './twin.ts';

/** Checks that exactly one of the node and its standby is paused, and that the standby is ready to take over. */
export const standbyCheck: NodeCheck<MultiChainNode> = {
  id: 'multichain-standby',
  title: 'MultiChain standby',
  run: async (node, ports) => {
    if (node.standby === undefined) return [];
    const name = formatStandbyName(node);
    if (node.standby.rpc === node.rpc) {
      const remedy = 'Set up another node as `standby`, or remove that from the config.';
      return [
        {
          problem: 'STANDBY_MISSING',
          level: 'warn',
          text: `${name} has taken over, and has no standby itself`,
          remedy,
        },
      ];
    }
    const from = await createWalletRpc(node, ports);
    const to = await createWalletRpc(copyNodeConfigWithEndpoint(node, name, node.standby), ports);
    const pair = { node, from, to };
    const { isPaused, isFrozen } = await readNodeState(to);
    const risks = isPaused ? [await findStandbyOnlyMinerKeyRisk(pair), ...(await listKeyCopyRisks(pair))] : [];
    return [
      ...(isUnencryptedRemoteUrl(node.standby.rpc) ? [reportUnencryptedRpc(name, node.standby.rpc)] : []),
      await checkExactlyOnePaused(pair, isPaused),
      isFrozen ? reportStandbyIncomingPaused(node) : await checkStandbyCaughtUp(pair, ports.signal),
      ...risks.filter((risk) => risk !== undefined).map(toWarning),
      ...(await findStandbyGaps(pair)),
    ];
  },
};

/** Checks that no other active node has one of this node's keys, such as an old node restarted after a restore. */
export const twinCheck: NodeCheck<MultiChainNode> = {
  id: 'multichain-twin',
  title: 'MultiChain keys in one node',
  run: async (node, ports) => {
    const rpc = await createWalletRpc(node, ports);
    const owned = [...(await listWalletAddresses(rpc)).values()]
      .filter(({ ismine }) => ismine)
      .map(({ address }) => address);
    const twin = await findOwnAddressUsedByOtherActiveNode(
      node,
      await readHandshakeAddresses(rpc),
      new Set(owned),
      ports,
    );
    return twin === undefined
      ? []
      : [{ problem: 'KEYS_SHARED', level: 'fail', ...describeSharedKeyRisk(node.name, twin) }];
  },
};

const toWarning = (risk: Risk): CheckFinding => ({ problem: 'STANDBY_AT_RISK', level: 'warn', ...risk });

const reportUnencryptedRpc = (standby: string, rpc: string): CheckFinding => ({
  problem: 'RPC_UNENCRYPTED',
  level: 'warn',
  text: `private keys travel unencrypted to ${standby}, ${rpc}`,
  remedy: 'Put TLS in front of its JSON-RPC, or reach it through a tunnel.',
});

async function checkExactlyOnePaused(pair: StandbyPair, isPaused: boolean): Promise<CheckFinding> {
  const { node, from } = pair;
  const { isPaused: isNodePaused } = await readNodeState(from);
  const { name, blockchain } = node;
  const standby = formatStandbyName(node);
  if (!isPaused && !isNodePaused) {
    const text = `${name} and ${standby} are both unpaused: with the same keys, they can spend the same assets twice`;
    const remedy = `${await getWarningIfPausingStandbyStallsChain(pair)}Pause the one that must not send: \`multichain-cli ${blockchain} pause mining\`. Write paused=4 into its multichain.conf.`;
    return { problem: 'SEVERAL_SENDERS', level: 'fail', text, remedy };
  }
  if (isPaused && isNodePaused) {
    const remedy = `Resume the one that should be active, once it has every block: \`multichain-cli ${blockchain} resume mining\`.`;
    return {
      problem: 'NO_SENDER',
      level: 'warn',
      text: `${name} and ${standby} are both paused: neither may send or mine`,
      remedy,
    };
  }
  if (isPaused) return { level: 'ok', text: `${standby} is paused, and ${name} is not` };
  return { level: 'ok', text: `${name} is paused, and ${standby} is not: it has taken over` };
}

const reportStandbyIncomingPaused = (node: MultiChainNode): CheckFinding => ({
  problem: 'STANDBY_TAKES_NO_BLOCKS',
  level: 'fail',
  text: `${formatStandbyName(node)} accepts no blocks, because \`incoming\` is paused: it falls behind, and must not take over`,
  remedy: `Run \`multichain-cli ${node.blockchain} resume incoming\` there. Start it with paused=4 and autocombinemaxinputs=0 in its multichain.conf.`,
});

async function checkStandbyCaughtUp({ node, from, to }: StandbyPair, signal: AbortSignal): Promise<CheckFinding> {
  const comparison = await compareChainsWaitingForCatchUp(to, from, signal);
  const text = describeChainComparison(formatStandbyName(node), node.name, comparison);
  if (comparison.state === 'level') return { level: 'ok', text };
  return {
    problem: 'STANDBY_DIVERGED',
    level: 'fail',
    text,
    remedy: `Do not let it take over. ${describeForkOrLagRemedy(comparison)}`,
  };
}

async function findStandbyGaps({ node, from, to }: StandbyPair): Promise<CheckFinding[]> {
  const { missing } = await findMissingAddresses(from, to);
  const { known, unknown } = await findMissingSubscriptions(to, await listSubscribedStreamsAndAssets(from));
  const subscriptions = [...known, ...unknown];
  const remedy = `Run \`ledgerhold multichain sync-standby --node ${node.name}\`, and again after each new address or subscription.`;
  return [
    ...(missing.length === 0
      ? []
      : [`${formatCount(missing.length, 'address', 'addresses')}, such as ${missing[0]?.address}`]),
    ...(subscriptions.length === 0 ? [] : [`the subscriptions to ${joinFirstTenNames(subscriptions)}`]),
  ].map((what) => ({
    problem: 'STANDBY_LACKS_SUBSCRIPTIONS',
    level: 'warn',
    text: `${formatStandbyName(node)} lacks ${what}`,
    remedy,
  }));
}
