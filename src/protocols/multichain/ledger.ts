import type { SetLedger } from '../ledger.ts';
import { walletCheck, walletFolderCheck } from './checks.ts';
import { isOpen } from './endpoint.ts';
import { multichainFence } from './fence/fence.ts';
import { multichainVerbs, standbyChecks } from './fence/standby.ts';
import { gateDuringRestore } from './gate.ts';
import { miningCheck, peersCheck } from './health/network-checks.ts';
import { omitUncapturable } from './health/omissions.ts';
import { listSetRisks } from './health/risks.ts';
import { keysOf } from './keys.ts';
import { multichain } from './multichain.ts';
import { multichainOnAws, whyKeysNotOnAws } from './on-aws.ts';
import { listFileSteps } from './restore/file-steps.ts';
import { MultiChainNode } from './schema.ts';
import { stateChecks, stateOf } from './state/state.ts';
import { walletFilesOf } from './wallet-files.ts';

export const multichainLedger: SetLedger<MultiChainNode> = {
  name: 'multichain',
  keeps: 'sets',
  protocol: multichain,
  node: MultiChainNode,
  example: 'multichain',
  fetched: (node) => [...stateOf(node), keysOf(node), ...walletFilesOf(node)],
  warnings: ({ name, rpc }) =>
    isOpen(rpc) ? [`${name}: its private keys travel unencrypted to ${rpc}: ${TUNNEL}`] : [],
  checks: [walletCheck, walletFolderCheck, peersCheck, miningCheck, ...stateChecks, ...standbyChecks],
  omitUncapturable,
  listSetRisks,
  listFileSteps,
  verbs: multichainVerbs,
  fence: multichainFence,
  gate: gateDuringRestore,
  // The password of its JSON-RPC, and the copy of the keys.
  secretsOnAws: 2,
  onAws: multichainOnAws,
  notOnAws: (node) => whyFilesNotOnAws(node) ?? whyKeysNotOnAws(node),
};

/** What is read from the node's own disk. */
function whyFilesNotOnAws(node: MultiChainNode): string | undefined {
  const files = [...stateOf(node), ...walletFilesOf(node)].map(({ component }) => component);
  return files.length === 0 ? undefined : `only the node’s own machine can capture ${files.join(' and ')}`;
}

const TUNNEL = 'run ledgerhold on the node’s own machine, or put TLS in front of its JSON-RPC.';
