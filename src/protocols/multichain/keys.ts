import type { Fetched } from '../contracts/fetched.ts';
import { captureKeys } from './capture-keys.ts';
import { parseKeysDocument } from './document.ts';
import { getKeysAwsCaptureSource } from './on-aws.ts';
import { preflightRestore } from './restore/preflight.ts';
import { restoreKeys } from './restore/restore-keys.ts';
import { getDataFolder, type MultiChainNode } from './schema.ts';
import { getCachedWalletAddresses } from './state/copied-wallet.ts';

/** The wallet's keys, read over JSON-RPC while the node runs. */
export function createKeysComponent(node: MultiChainNode): Fetched {
  const source = { kind: 'multichain', at: node.rpc };
  return {
    component: 'keys',
    source,
    call: `dumpprivkey for every address of ${node.blockchain} at ${node.rpc}`,
    onAws: getKeysAwsCaptureSource(node),
    capture: (ports) =>
      captureKeys(node, ports, getCachedWalletAddresses(node), ports.isEncrypted ? getDataFolder(node) : undefined),
    preflight: async (bytes, ports) => (await preflightRestore(node, parseKeysDocument(bytes), ports)).warnings,
    restoreIntoNode: (bytes, ports) => restoreKeys(node, bytes, ports),
  };
}
