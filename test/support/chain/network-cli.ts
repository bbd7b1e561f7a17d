import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type EthereumNode, type EthereumNodeOptions, startFakeEthereumNode } from '../../fakes/chain/ethereum-node.ts';
import { runCli } from '../cli/cli.ts';
import { generateKeys } from '../sets/toy-sets.ts';
import type { ToyBlock } from './toy-chain.ts';

/** When block 0 was made. Each further block comes a minute later. */
const GENESIS_MS = Date.parse('2026-11-01T00:00:00Z');

/** Blocks from number `from` on with real times, in seconds or, as in Raft, in nanoseconds. */
export const withTimes = (blocks: readonly ToyBlock[], from = 0, unit: 's' | 'ns' = 's'): ToyBlock[] =>
  blocks.map((block, n) => ({
    ...block,
    timestamp: BigInt(GENESIS_MS / 1000 + 60 * (from + n)) * (unit === 's' ? 1n : 1_000_000_000n),
  }));

export interface NetworkCli extends AsyncDisposable {
  readonly cwd: string;
  /** Starts a monitor and the validators bank-1, bank-2 …, and writes the config for them. */
  start(nodes: readonly EthereumNodeOptions[], settings?: string): Promise<readonly EthereumNode[]>;
  /** Runs a command with `--json`, with the clock `hours` after block 0. */
  run(hours: number, ...args: string[]): Promise<{ exit: number; json: Record<string, unknown>; stderr: string }>;
}

/** A folder with the config of one chain, whose nodes a test replaces at will. */
export async function openNetworkCli(): Promise<NetworkCli> {
  const cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-network-'));
  await writeFile(join(cwd, 'signing-key.pem'), generateKeys().privateKey, { mode: 0o600 });
  const started: EthereumNode[] = [];
  return {
    cwd,
    async start(options, settings = '') {
      const nodes = await Promise.all(options.map((each) => startFakeEthereumNode(each)));
      started.push(...nodes);
      const validators = nodes.slice(1).map(({ url }, n) => `{ name: bank-${n + 1}, rpc: "${url}" }`);
      const config = `network: acme
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
nodes:
  - name: consortium
    protocol: ethereum
    client: geth
    enabled: true
    timesADay: 4
    monitor: { rpc: "${nodes[0]?.url}" }
    validators: [${validators.join(', ')}]
    ${settings}
`;
      await writeFile(join(cwd, 'ledgerhold.yaml'), config);
      return nodes;
    },
    async run(hours, ...args) {
      const now = () => new Date(GENESIS_MS + hours * 3_600_000);
      const { exit, json, stderr } = await runCli([...args, '--json'], { cwd, now });
      return { exit, json: json(), stderr };
    },
    async [Symbol.asyncDispose]() {
      for (const node of started) await node[Symbol.asyncDispose]();
      await rm(cwd, { recursive: true, force: true });
    },
  };
}
