import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { startFakeEthereumNode } from '../../fakes/chain/ethereum-node.ts';
import { buildToyChain } from '../chain/toy-chain.ts';
import { buildBranch } from '../chain/toy-network.ts';
import { runCli } from '../cli/cli.ts';
import { type CliFixture, startCliFixture } from '../cli/fixture.ts';
import { readTestTime } from '../clock.ts';
import { readRequestBody, serve } from '../loopback.ts';

/** A toy validator on PostgreSQL and a chain, with one config for both. Nothing is backed up yet. */
export interface Consortium extends AsyncDisposable {
  readonly cwd: string;
  readonly env: Readonly<Record<string, string>>;
  readonly validator: CliFixture;
  /** The monitor withholds this block until the returned function is called. */
  holdBlock(block: number): () => void;
  /** Lets all validators have the blocks up to this one. At first they have block 0. */
  setHead(block: number): void;
  /** Runs a command as if it were `hoursAgo`. Rejects unless it succeeds. */
  run(args: readonly string[], hoursAgo?: number): Promise<void>;
  /** Registers a member with a folder, which it returns. */
  addMember(id: string, hoursAgo?: number): Promise<string>;
}

export async function startConsortium({
  blocks,
  blocksPerFile,
}: {
  blocks: number;
  blocksPerFile: number;
}): Promise<Consortium> {
  const chain = await buildToyChain(buildBranch(blocks, 1));
  const startNode = () => startFakeEthereumNode({ blocks: chain.blocks, head: 0 });
  const nodes = await Promise.all([startNode(), startNode(), startNode()]);
  let held: { readonly param: string; readonly released: Promise<void> } | undefined;
  const monitor = await serve(async (request, response) => {
    const body = await readRequestBody(request);
    if (held !== undefined && body.includes(held.param)) await held.released;
    const answer = await fetch(nodes[0].url, { method: 'POST', body, headers: { 'content-type': 'application/json' } });
    response.writeHead(answer.status).end(await answer.text());
  });
  const validator = await startCliFixture();
  const { folder: cwd, env } = validator;
  const validators = ['alpine-bank', 'harbour-trust', 'meridian'].map(
    (name, n) => `{ name: ${name}, rpc: "${nodes[n]?.url}" }`,
  );
  await validator.config(
    'ledgerhold.yaml',
    `retention: { keepLast: 100 }
${validator.yaml}    every: 24 hours
  - name: settlement
    protocol: ethereum
    client: geth
    enabled: false
    blocksPerFile: ${blocksPerFile}
    monitor: { rpc: "${monitor.origin}" }
    validators: [${validators.join(', ')}]
`,
  );
  const run: Consortium['run'] = async (args, hoursAgo = 0) => {
    const now = () => new Date(readTestTime().getTime() - hoursAgo * 3_600_000);
    const { exit, stdout, stderr } = await runCli(args, { cwd, env: { ...process.env, ...env }, now });
    if (exit !== 0) throw new Error(`${args.join(' ')} has exited with ${exit}: ${stdout}${stderr}`);
  };
  return {
    cwd,
    env,
    validator,
    holdBlock(block) {
      const { promise, resolve } = Promise.withResolvers<void>();
      held = { param: `"0x${block.toString(16)}"`, released: promise };
      return resolve;
    },
    run,
    setHead(block) {
      for (const node of nodes) node.setHead(block);
    },
    async addMember(id, hoursAgo) {
      const folder = join(cwd, 'members', id);
      await mkdir(folder, { recursive: true });
      await run(['members', 'add', id, '--folder', folder, '--deliver'], hoursAgo);
      return folder;
    },
    async [Symbol.asyncDispose]() {
      for (const node of [monitor, ...nodes]) await node[Symbol.asyncDispose]();
      await validator.stop();
    },
  };
}
