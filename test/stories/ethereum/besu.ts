import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { reserveFreePorts } from '#io/process/supervised-program.ts';
import { createAccount } from '../../fakes/quorum/accounts.ts';
import type { Driver } from './driver.ts';
import { createNode, type Node } from './node.ts';

/** Drives Besu with the storage format of its tutorials, which is not the default. */
export function createBesuDriver(binary: string): Driver {
  return {
    client: 'besu',
    binary,
    args: ['--data-storage-format=FOREST'],
    environment: { BESU_OPTS: '-Xmx700m' },
    keyFile: 'key',
    buildConfig: (transitions) => (transitions.length > 0 ? { transitions: { qbft: transitions } } : {}),
    buildInitArgs: () => undefined,
    async prepareStartArgs({ datadir, genesis, ports }, { isolated = false }) {
      const options = {
        'data-path': datadir,
        'genesis-file': genesis,
        'sync-min-peers': 1,
        'p2p-interface': '127.0.0.1',
        'p2p-port': ports.p2p,
        'discovery-enabled': false,
        'nat-method': 'NONE',
        'min-gas-price': 0,
        'rpc-http-enabled': true,
        'rpc-http-port': ports.rpc,
        'rpc-http-api': ['ETH', 'WEB3', 'NET', 'DEBUG', 'ADMIN', 'QBFT'],
      };
      const lines = Object.entries(options).map(([name, value]) => `${name}=${JSON.stringify(value)}\n`);
      await writeFile(`${datadir}.toml`, lines.join(''));
      return [`--config-file=${datadir}.toml`, ...(isolated ? ['--p2p-enabled=false'] : [])];
    },
  };
}

/** A QBFT node outside a story's network. Its data and `genesis.json` are in `folder`. */
export async function createBesuNode(binary: string, folder: string, name: string): Promise<Node> {
  const [rpc = 0, p2p = 0] = await reserveFreePorts(2);
  const paths = { datadir: join(folder, name), genesis: join(folder, 'genesis.json') };
  return createNode(
    { name, account: createAccount(), consensus: 'qbft', ports: { rpc, p2p, raft: 0 }, ...paths },
    createBesuDriver(binary),
  );
}
