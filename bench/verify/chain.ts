import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { createBlockHeaderFromRLP } from '@ethereumjs/block';
import { Common, Hardfork, Mainnet } from '@ethereumjs/common';
import { runInWorkerThreads } from '#io/threads/worker-pool.ts';
import { findItemEnd, getPayloadStart } from '#protocols/ethereum/blocks/rlp.ts';
import type { ChainFileReport } from '#protocols/ethereum/report.ts';
import type { VerifyFileTask } from '#protocols/ethereum/verify-file-worker.ts';
import { buildToyChain, buildToyTransactions } from '#test/support/chain/toy-chain.ts';
import type { BenchResult } from '../result.ts';
import { chooseSize } from '../support/size.ts';

/** Without transactions, like most blocks of a private chain. */
const SMALL_BLOCKS = 1000;
const SMALL_TIMES = chooseSize(200, 2);
const LARGE = { blocks: chooseSize(200, 5), transactions: 75, bytes: 130, times: chooseSize(60, 2) } as const;
const PEER_BLOCKS = chooseSize(20_000, 20);
const ROUNDS = chooseSize(3, 1);
const MIN_RATIO = 12;

/** Measures full block verification (all roots) in one thread, against EthereumJS hashing only the headers. */
export async function run(): Promise<BenchResult> {
  const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-verify-chain-'));
  try {
    const thousand = Buffer.concat((await buildToyChain(Array.from({ length: SMALL_BLOCKS }, () => ({})))).blocks);
    const small = await writeRepeatedFiles(folder, 'small', thousand, SMALL_TIMES);
    const large = await writeRepeatedFiles(folder, 'large', await buildLargeBlocks(), LARGE.times);
    const one: number[] = [];
    const two: number[] = [];
    const peer: number[] = [];
    const heavy: number[] = [];
    for (let round = 0; round < ROUNDS; round++) {
      peer.push(measurePeerRate(thousand));
      one.push((await measureVerifyRates([small[0], small[0]], 1)).blocks);
      two.push((await measureVerifyRates(small, 2)).blocks);
      heavy.push((await measureVerifyRates([large[0], large[0]], 1)).megabytes);
    }
    const best = { one: Math.max(...one), two: Math.max(...two), peer: Math.max(...peer), heavy: Math.max(...heavy) };
    console.log(`two threads                              ${(best.two / best.one).toFixed(2)} × one`);
    console.log(`${LARGE.transactions} transactions a block, one thread        ${best.heavy.toFixed(0)} MB/s`);
    return {
      name: 'verify-chain',
      unit: 'blocks/s',
      ours: best.one,
      peer: { name: '@ethereumjs/block, hashes alone', value: best.peer },
      ratio: best.one / best.peer,
      limit: { name: `${MIN_RATIO} × @ethereumjs/block`, value: MIN_RATIO * best.peer },
    };
  } finally {
    rmSync(folder, { recursive: true });
  }
}

type TwoFiles = readonly [string, string];

/** Writes two identical files, each with `bytes` repeated `times` times. */
async function writeRepeatedFiles(folder: string, name: string, bytes: Uint8Array, times: number): Promise<TwoFiles> {
  const files = [0, 1].map((n) => join(folder, `${name}-${n}.rlp`)) as [string, string];
  for (const file of files) {
    writeFileSync(file, bytes);
    for (let n = 1; n < times; n++) writeFileSync(file, bytes, { flag: 'a' });
  }
  return files;
}

async function buildLargeBlocks(): Promise<Uint8Array> {
  const block = { transactions: buildToyTransactions(LARGE.transactions, LARGE.bytes) };
  return Buffer.concat((await buildToyChain(Array.from({ length: LARGE.blocks }, () => block))).blocks);
}

/** Measures blocks and megabytes verified per second, including thread startup. */
async function measureVerifyRates(files: TwoFiles, threads: number): Promise<{ blocks: number; megabytes: number }> {
  const started = performance.now();
  const reports = await runInWorkerThreads<VerifyFileTask, readonly ChainFileReport[]>(
    files.map((file) => ({ file, rule: 'auto' })),
    {
      module: pathToFileURL(join(import.meta.dirname, '../../src/protocols/ethereum/verify-file-worker.ts')),
      threads,
      signal: new AbortController().signal,
      onStart: () => {},
      onProgress: () => {},
      onEnd: () => {},
      toError: (_task, { message }) => new Error(message),
    },
  );
  const seconds = (performance.now() - started) / 1000;
  for (const report of reports.flat()) assertOnlyExpectedBreaks(report);
  const sum = (of: (report: ChainFileReport) => number) => reports.flat().reduce((all, report) => all + of(report), 0);
  return { blocks: sum(({ blocks }) => blocks) / seconds, megabytes: sum(({ bytes }) => bytes) / 1e6 / seconds };
}

/** The chain may be broken only where the repeated blocks start over. */
function assertOnlyExpectedBreaks({ blocks, problems, moreProblems, rules }: ChainFileReport): void {
  const breaks = (blocks === SMALL_TIMES * SMALL_BLOCKS ? SMALL_TIMES : LARGE.times) - 1;
  const linked = problems.every(({ error }) => error === 'ChainBroken');
  if (linked && problems.length + moreProblems === breaks && rules.keccak === blocks) return;
  throw new Error(`not proven: ${JSON.stringify(problems[0])}`);
}

/** Measures headers decoded and hashed per second. Locating the headers is not timed. */
function measurePeerRate(bytes: Uint8Array): number {
  const common = new Common({ chain: Mainnet, hardfork: Hardfork.Chainstart });
  const headers: Uint8Array[] = [];
  for (let at = 0; at < bytes.length; at = findItemEnd(bytes, at, bytes.length)) {
    const header = getPayloadStart(bytes, at);
    headers.push(bytes.subarray(header, findItemEnd(bytes, header, bytes.length)));
  }
  const started = performance.now();
  for (let n = 0; n < PEER_BLOCKS; n++) {
    const header = headers[n % headers.length] ?? bytes;
    createBlockHeaderFromRLP(header, { common, skipConsensusFormatValidation: true }).hash();
  }
  return PEER_BLOCKS / ((performance.now() - started) / 1000);
}
