import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';
import { noEncryption } from '#io/crypto/no-encryption.ts';
import { createGuardedHttp } from '#io/http/http.ts';
import { createOriginAllowlist } from '#io/http/http-guard.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { createKeccak256 } from '#protocols/ethereum/blocks/keccak.ts';
import { verifyBlockStream } from '#protocols/ethereum/export-range.ts';
import { type ChainNode, openChainNode } from '#protocols/ethereum/nodes/chain-node.ts';
import { buildToyChain, type ToyChain } from '#test/support/chain/toy-chain.ts';
import { storeArtifact } from '#vault/transfer/artifact.ts';
import type { BenchResult } from './result.ts';
import { chooseSize } from './support/size.ts';

/** The test chains: approximate payload bytes per block, and the number of blocks. */
const SIZES = [
  { name: '600-byte blocks', payload: 0, count: chooseSize(30_000, 50) },
  { name: '12 KB blocks', payload: 11_400, count: chooseSize(6_000, 50) },
] as const;
const ROUNDS = chooseSize(3, 1);
const MIN_RATIO = 0.6;

interface Rates {
  readonly fetched: number;
  readonly verified: number;
  readonly exported: number;
}

/** Measures the export rate (fetch, verify, compress, hash, store), against fetching alone and verifying alone. */
export async function run(): Promise<BenchResult> {
  const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-export-chain-'));
  try {
    const results: (Rates & { readonly ratio: number })[] = [];
    for (const { name, payload, count } of SIZES) {
      const best = await measureRates(await buildChain(payload, count), folder);
      const ratio = best.exported / Math.min(best.fetched, best.verified);
      const formatRate = (value: number) => `${Math.round(value).toLocaleString('en')}/s`;
      console.log(
        `${name.padEnd(18)} exported ${formatRate(best.exported)}, fetched alone ${formatRate(best.fetched)}, verified alone ${formatRate(best.verified)}: ${ratio.toFixed(2)}`,
      );
      results.push({ ...best, ratio });
    }
    console.log(
      `peak memory               ${Math.round(process.resourceUsage().maxRSS / 1024)} MB, the blocks themselves included`,
    );
    const [small] = results;
    if (small === undefined) throw new Error('nothing was measured');
    const slower = Math.min(small.fetched, small.verified);
    return {
      name: 'export-chain',
      unit: 'blocks/s',
      ours: small.exported,
      peer: { name: 'the slower of fetching alone and verifying alone', value: slower },
      ratio: Math.min(...results.map(({ ratio }) => ratio)),
      limit: { name: `${MIN_RATIO} × the slower`, value: MIN_RATIO * slower },
    };
  } finally {
    rmSync(folder, { recursive: true });
  }
}

const buildChain = (payload: number, count: number): Promise<ToyChain> =>
  buildToyChain(
    Array.from({ length: count }, () => (payload === 0 ? {} : { transactions: [new Uint8Array(payload).fill(2)] })),
  );

async function measureRates(chain: ToyChain, folder: string): Promise<Rates> {
  const worker = new Worker(new URL('support/raw-block-server.ts', import.meta.url), { workerData: chain });
  try {
    const [port] = (await once(worker, 'message')) as [number];
    const url = `http://127.0.0.1:${port}/`;
    const http = createGuardedHttp(createOriginAllowlist([url]), { keepAlive: true, maxBytes: 32 * 1024 * 1024 });
    const retryOptions = { pause: async () => {}, random: Math.random };
    const node = openChainNode({ name: 'server', url, client: 'geth', http, ...retryOptions });
    const rounds: Rates[] = [];
    for (let n = 0; n < ROUNDS; n++) {
      rounds.push({
        fetched: await measureBlockRate(chain, () => drain(node.streamBlocks(0, chain.blocks.length - 1))),
        verified: await measureBlockRate(chain, async () =>
          drain(verifyChainBlocks(chain, streamBlocksFromMemory(chain)).bytes),
        ),
        exported: await measureBlockRate(chain, () => exportChainToFolder(chain, node, folder)),
      });
    }
    const best = (of: keyof Rates) => Math.max(...rounds.map((round) => round[of]));
    return { fetched: best('fetched'), verified: best('verified'), exported: best('exported') };
  } finally {
    await worker.terminate();
  }
}

const keccak = await createKeccak256();

const verifyChainBlocks = ({ blocks, hashes }: ToyChain, source: AsyncIterable<Uint8Array>) => {
  const end = blocks.length - 1;
  return verifyBlockStream(source, { start: 0, end, parentHash: undefined, endHash: hashes[end] ?? '' }, keccak);
};

async function* streamBlocksFromMemory({ blocks }: ToyChain): AsyncGenerator<Uint8Array> {
  yield* blocks;
}

let files = 0;
async function exportChainToFolder(chain: ToyChain, node: ChainNode, folder: string): Promise<void> {
  const { bytes } = verifyChainBlocks(chain, node.streamBlocks(0, chain.blocks.length - 1));
  files += 1;
  const options = { content: 'rlp', compress: 'zstd', encryption: noEncryption, context: {} } as const;
  await storeArtifact(createFolderVault(folder), `chain/bench/${files}.rlp.zst`, bytes, options);
}

async function drain(source: AsyncIterable<unknown>): Promise<void> {
  for await (const _ of source);
}

async function measureBlockRate({ blocks }: ToyChain, work: () => Promise<void>): Promise<number> {
  const started = performance.now();
  await work();
  return (blocks.length * 1000) / (performance.now() - started);
}
