import { join } from 'node:path';
import { runInNewContext } from 'node:vm';
import { toQuantity } from './accounts.ts';
import { handleRpcCall } from './rpc.ts';
import type { RunningNode } from './running-node.ts';

const NAMESPACES = ['eth', 'admin', 'istanbul', 'miner', 'raft'];

/** What `attach --exec` prints. An error of the script is printed too, and the status is still 0. */
export function runScript(nodes: readonly RunningNode[], endpoint: string, script: string): string {
  const found = nodes.find(({ url, datadir }) => endpoint === url || endpoint === join(datadir, 'geth.ipc'));
  if (found === undefined) throw new Error(`Unable to attach to remote geth: ${endpoint}`);
  const node = found;
  const apis = endpoint === node.url ? node.apis : NAMESPACES;

  function call(method: string, params: readonly unknown[]): unknown {
    const { result, error } = handleRpcCall(node, () => nodes, { method, params }, apis);
    if (error !== undefined) throw new Error(error.message);
    return result;
  }

  function readMember(method: string): unknown {
    if (method === 'eth_blockNumber') return Number(call(method, []));
    return method === 'raft_cluster' ? call(method, []) : (...params: unknown[]) => call(method, params);
  }

  const globals = NAMESPACES.map((name) => [
    name,
    new Proxy({}, { get: (_, key) => readMember(`${name}_${String(key)}`) }),
  ]);
  try {
    return `${JSON.stringify(runInNewContext(script, { ...Object.fromEntries(globals), web3: { toHex: toQuantity } }))}\n`;
  } catch (error) {
    return `Error: ${(error as Error).message}\n`;
  }
}
