import type { Fetched } from '../fetched.ts';
import { captureKeys } from './capture-keys.ts';
import { readKeys } from './document.ts';
import { keysOnAws } from './on-aws.ts';
import { preflightRestore } from './restore/preflight.ts';
import { putBack } from './restore/put-back.ts';
import type { MultiChainNode } from './schema.ts';
import { copiedAddresses } from './state/copied-wallet.ts';

/** The wallet's keys, read over JSON-RPC while the node runs. */
export function keysOf(node: MultiChainNode): Fetched {
  const source = { kind: 'multichain', at: node.rpc };
  return {
    component: 'keys',
    source,
    call: `dumpprivkey for every address of ${node.blockchain} at ${node.rpc}`,
    onAws: keysOnAws(node),
    capture: (ports) => captureKeys(node, ports, copiedAddresses(node)),
    preflight: async (bytes, ports) => (await preflightRestore(node, readKeys(bytes), ports)).warnings,
    putBack: (bytes, ports) => putBack(node, bytes, ports),
  };
}
