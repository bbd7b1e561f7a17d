import type { SetLedger } from '../contracts/ledger.ts';
import { walletCheck, walletFolderCheck } from './checks.ts';
import { isUnencryptedRemoteUrl } from './endpoint.ts';
import { standbyCheck, twinCheck } from './fence/check.ts';
import { multichainFence } from './fence/fence.ts';
import { syncStandby } from './fence/sync-standby.ts';
import { createGateCloseOpenControls } from './gate.ts';
import { readCopies } from './health/copies.ts';
import { miningCheck, peersCheck } from './health/network-checks.ts';
import { omitUncapturable } from './health/omissions.ts';
import { listSetRisks } from './health/risks.ts';
import { createKeysComponent } from './keys.ts';
import { multichain } from './multichain.ts';
import { describeNewAddresses } from './new-addresses.ts';
import { explainKeysNotOnAws, multichainOnAws } from './on-aws.ts';
import { listManualStepsForRestoredFile } from './restore/file-steps.ts';
import { getDataFolder, MultiChainNode } from './schema.ts';
import { listDataFolderComponentIfConfigured, replicaCheck } from './state/state.ts';
import { listWalletFileComponents } from './wallet-files.ts';

export const multichainLedger: SetLedger<MultiChainNode> = {
  name: 'multichain',
  keeps: 'sets',
  protocol: multichain,
  node: MultiChainNode,
  example: 'multichain',
  fetched: (node) => [
    ...listDataFolderComponentIfConfigured(node),
    createKeysComponent(node),
    ...listWalletFileComponents(node),
  ],
  warnings: ({ name, rpc }) =>
    isUnencryptedRemoteUrl(rpc) ? [`${name}: its private keys travel unencrypted to ${rpc}: ${TUNNEL}`] : [],
  checks: [walletCheck, walletFolderCheck, peersCheck, miningCheck, replicaCheck, standbyCheck, twinCheck],
  readCopies,
  describeAdditions: describeNewAddresses,
  listAcceptedLosses: ({ acceptLoss }) => acceptLoss,
  listKept: (node, isEncrypted) => [
    ...(isEncrypted && getDataFolder(node) !== undefined ? [] : ['multichain.conf']),
    ...(node.walletPassphrase === undefined ? [] : ['the passphrase of the wallet']),
    'the options on the command line of multichaind, if it has any',
  ],
  getRestoredSecret: (node) => (getDataFolder(node) === undefined ? undefined : node.auth.password),
  omitUncapturable,
  listSetRisks,
  listFileSteps: listManualStepsForRestoredFile,
  commands: [syncStandby],
  fence: multichainFence,
  gate: createGateCloseOpenControls,
  // One secret for the JSON-RPC password, and one for the copy of the keys.
  secretsOnAws: 2,
  onAws: multichainOnAws,
  explainWhyUnsupportedOnAws: (node) => explainFilesNotOnAws(node) ?? explainKeysNotOnAws(node),
};

/** Components that are read from the node's own disk cannot be captured on AWS. Undefined if there are none. */
function explainFilesNotOnAws(node: MultiChainNode): string | undefined {
  const files = [...listDataFolderComponentIfConfigured(node), ...listWalletFileComponents(node)].map(
    ({ component }) => component,
  );
  if (node.folder !== undefined) files.push('the files in `folder`');
  return files.length === 0 ? undefined : `only the node’s own machine can back up ${files.join(' and ')}`;
}

const TUNNEL = 'run ledgerhold on the node’s own machine, or put TLS in front of its JSON-RPC.';
