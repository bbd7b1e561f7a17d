import { type CheckFinding, toFailFinding, toWarnFinding } from '#core/checks/results.ts';
import { formatCopyRemedy, parseCopyNotes } from '#core/sets/ledger-copies.ts';
import type { NodeCheck } from '../../contracts/ledger.ts';
import { listAddressesWithMinePermission } from '../chain.ts';
import { readNodeState } from '../fence/other-nodes.ts';
import { OUTSIDE_PARTS } from '../multichain.ts';
import { createWalletRpc } from '../rpc.ts';
import type { MultiChainNode } from '../schema.ts';
import { listWalletAddresses } from '../wallet.ts';
import { readWalletInfoUnlessDamaged } from '../wallet-lock.ts';
import { describeSilentPeers, readOffChainCopy } from './copies.ts';
import { describeBackupStopsMinerRisk } from './risks.ts';

const SILENT_PEER_REMEDY =
  'Check its `rpc` and `auth`. MultiChain answers only its own machine by default: add `rpcallowip=ADDRESS` with this machine’s address to the peer’s multichain.conf, and restart the peer.';

/** Names silent peers, and off-chain items that no peer holds and that the newest backup has not noted yet. */
export const peersCheck: NodeCheck<MultiChainNode> = {
  id: 'multichain-peers',
  title: 'MultiChain peers',
  isProbe: true,
  run: async (node, ports) => {
    const silent = await describeSilentPeers(node, ports);
    const findings = silent.map((text) => toWarnFinding('PEER_SILENT', `${node.name}: ${text}`, SILENT_PEER_REMEDY));

    const part = 'off-chain-items';
    if (node.state !== undefined || node.acceptLoss?.includes(part) === true) return findings;

    const facts = (await ports.newestSet())?.facts ?? {};
    const { state, text } = await readOffChainCopy(node, await createWalletRpc(node, ports), ports, facts);
    // The check of the ledger's copies reports what the backup has noted.
    const isNoted = parseCopyNotes(facts).copies.some((noted) => noted.part === part && noted.text === text);
    if (state === 'elsewhere' || isNoted) return findings;
    return [
      ...findings,
      toWarnFinding('OFF_CHAIN_ITEMS_UNCOPIED', `${node.name}: ${text}`, formatCopyRemedy(part, OUTSIDE_PARTS[part])),
    ];
  },
};

/** Checks that the node accepts blocks, and that it mines if it is a miner. */
export const miningCheck: NodeCheck<MultiChainNode> = {
  id: 'multichain-mining',
  title: 'MultiChain mining',
  run: async (node, ports) => {
    const rpc = await createWalletRpc(node, ports);
    // `getinfo` fails on a damaged wallet, which `walletCheck` already reports.
    if ((await readWalletInfoUnlessDamaged(rpc)) === undefined) return [];
    const { isPaused, isFrozen } = await readNodeState(rpc);
    const listed = await listWalletAddresses(rpc);
    const miners = await listAddressesWithMinePermission(rpc);
    const ownedMiners = miners.filter((address) => listed.get(address)?.ismine === true);
    // With a standby, one of the two nodes must be paused. `standbyCheck` covers that case.
    const isAlone = node.standby === undefined || node.standby.rpc === node.rpc;
    const findings: CheckFinding[] = [];
    if (isFrozen) {
      const remedy = `Run \`multichain-cli ${node.blockchain} resume incoming\`.`;
      findings.push({
        problem: 'NODE_TAKES_NO_BLOCKS',
        level: 'warn',
        text: `${node.name} accepts no blocks: \`incoming\` is paused`,
        remedy,
      });
    }
    if (ownedMiners.length > 0 && isPaused && isAlone)
      findings.push(reportPausedMiner(node, ownedMiners.length === miners.length));
    if (ownedMiners.length > 0 && node.state !== undefined)
      findings.push({ problem: 'BACKUP_STOPS_MINER', level: 'warn', ...describeBackupStopsMinerRisk(node.name) });
    return findings;
  },
};

function reportPausedMiner({ name, blockchain }: MultiChainNode, isOnlyMiner: boolean): CheckFinding {
  const remedy = `When no other node has its keys or a longer chain, run \`multichain-cli ${blockchain} resume mining\`, and remove \`paused\` from its options.`;
  return isOnlyMiner
    ? toFailFinding(
        'ONLY_MINER_PAUSED',
        `${name} is the only miner, and its mining is paused: no transaction is confirmed`,
        remedy,
      )
    : toWarnFinding(
        'MINER_PAUSED',
        `${name} may mine, and its mining is paused: the other miners may wait for it`,
        remedy,
      );
}
