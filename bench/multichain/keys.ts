import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { makeNetwork } from '#test/fakes/multichain/network.ts';
import { startNode } from '#test/fakes/multichain/node.ts';
import { readRequestBody, serve } from '#test/support/loopback.ts';
import type { BenchResult } from '../result.ts';
import { chooseSize } from '../support/size.ts';

const ADDRESSES = chooseSize(5_000, 5);
/** Simulated latency per RPC call, including each call in a batch. */
const ANSWER_MS = 2;
const PASSWORD = 'bench';
const AUTHORIZATION = `Basic ${Buffer.from(`multichainrpc:${PASSWORD}`).toString('base64')}`;

/** Times `backup` of a wallet, against fetching its keys one by one: the best case of a `multichain-cli` script. */
export async function run(): Promise<BenchResult> {
  const { chain, keys } = makeNetwork(ADDRESSES);
  await using node = await startNode({ chain, password: PASSWORD });
  for (const key of keys) node.put({ address: key.address, key, label: '' });
  await using slow = await serve(async (request, response) => {
    const body = await readRequestBody(request);
    const calls: unknown = JSON.parse(body);
    await sleep(ANSWER_MS * (Array.isArray(calls) ? calls.length : 1));
    const upstream = await fetch(node.origin, { method: 'POST', headers: { authorization: AUTHORIZATION }, body });
    response.writeHead(upstream.status).end(Buffer.from(await upstream.arrayBuffer()));
  });
  const ours = await measureSeconds(() => runBackup(slow.origin));
  const oneByOne = await measureSeconds(async () => {
    for (const { address } of keys) await dumpPrivateKey(slow.origin, address);
  });
  return {
    name: 'multichain-keys',
    unit: 's',
    ours,
    ratio: ours / oneByOne,
    peer: { name: 'dumpprivkey, one address after the other', value: oneByOne },
    limit: { name: `${ADDRESSES} addresses`, value: 20 },
  };
}

async function runBackup(rpc: string): Promise<void> {
  const cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-bench-'));
  try {
    await generateSigningKeyFile(join(cwd, 'signing-key.pem'));
    const { recipient } = await generateAgeIdentity();
    const node = `{ name: master, protocol: multichain, blockchain: chain-1, rpc: '${rpc}', auth: { password: { env: RPC_PASSWORD } } }`;
    await writeFile(
      join(cwd, 'ledgerhold.yaml'),
      `network: bench\nvault: { folder: ./vault }\nencryption: { recipients: [${recipient}] }\nsigning: { keyFile: ./signing-key.pem }\nnodes: [${node}]\n`,
    );
    const program = join(import.meta.dirname, '../../dist/ledgerhold.js');
    const child = spawn(process.execPath, [program, 'backup', '--quiet'], {
      cwd,
      stdio: ['ignore', 'ignore', 'inherit'],
      env: { ...process.env, RPC_PASSWORD: PASSWORD },
    });
    const [status] = (await once(child, 'exit')) as [number | null];
    if (status !== 0) throw new Error(`backup exited with ${status}`);
  } finally {
    await rm(cwd, { recursive: true, force: true });
  }
}

async function dumpPrivateKey(origin: string, address: string): Promise<void> {
  const body = JSON.stringify({ method: 'dumpprivkey', params: [address], id: 1 });
  const response = await fetch(origin, { method: 'POST', headers: { authorization: AUTHORIZATION }, body });
  const { result } = (await response.json()) as { result?: string };
  if (result === undefined) throw new Error(`no key for ${address}`);
}

async function measureSeconds(work: () => Promise<void>): Promise<number> {
  const start = performance.now();
  await work();
  return (performance.now() - start) / 1000;
}
