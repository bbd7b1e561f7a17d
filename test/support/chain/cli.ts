import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type EthereumNode, startFakeEthereumNode } from '../../fakes/chain/ethereum-node.ts';
import { type CliResult, runCli } from '../cli/cli.ts';
import { generateKeys } from '../sets/toy-sets.ts';
import { buildToyChain } from './toy-chain.ts';
import { buildBranch } from './toy-network.ts';

/** A folder with the config of one chain, whose fake node listens on loopback. */
export interface ChainCli extends AsyncDisposable {
  readonly cwd: string;
  readonly node: EthereumNode;
  /** Runs a command with `--json`. */
  cli(...args: string[]): Promise<CliResult>;
  /** Rewrites the config, with `more` appended. */
  configure(more: string): Promise<void>;
}

export async function startChainCli(blocks: number, now?: () => Date): Promise<ChainCli> {
  const node = await startFakeEthereumNode({ blocks: (await buildToyChain(buildBranch(blocks, 1))).blocks });
  const cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-chain-'));
  const keys = generateKeys();
  await writeFile(join(cwd, 'signing-key.pem'), keys.privateKey, { mode: 0o600 });
  await writeFile(join(cwd, 'public-key.pem'), keys.publicKey);
  const configure = (more: string) =>
    writeFile(
      join(cwd, 'ledgerhold.yaml'),
      `network: acme
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
nodes:
  - name: consortium
    protocol: ethereum
    client: geth
    monitor: { rpc: "${node.url}" }
    validators: [ { name: bank-a, rpc: "${node.url}" } ]
    blocksPerFile: 8
    enabled: true
${more}`,
    );
  await configure('');
  return {
    cwd,
    node,
    configure,
    cli: (...args) => runCli([...args, '--json'], { cwd, ...(now && { now }) }),
    [Symbol.asyncDispose]: async () => {
      await node[Symbol.asyncDispose]();
      await rm(cwd, { recursive: true, force: true });
    },
  };
}
