import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createWriteStream, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { createKeccak256 } from '#protocols/ethereum/blocks/keccak.ts';
import { splitBlocks } from '#protocols/ethereum/blocks/split-blocks.ts';
import { startFakeEthereumNode } from '#test/fakes/chain/ethereum-node.ts';
import { getCoreCountOptions } from '#test/support/cores.ts';
import { generateKeys } from '#test/support/sets/toy-sets.ts';
import type { BenchResult } from '../result.ts';
import { computeMedian, measureInterleaved } from '../support/rounds.ts';
import { type Engine, generateSealedBlocks, QUORUM, VALIDATORS } from '../support/sealed-blocks.ts';
import { chooseSize } from '../support/size.ts';

const BLOCKS = Number(process.env['BLOCKS'] ?? chooseSize(20_000, 40));
const ROUNDS = Number(process.env['ROUNDS'] ?? 1);
/** Any of `qbft`, `clique`, `import` and `backup`. The first, which gives the result, always runs. */
const PARTS = (process.env['PARTS'] ?? 'qbft,clique').split(',');
/** With `0`, one thread verifies as many blocks as all cores do. A long chain takes less time with a limit. */
const ONE_THREAD_BLOCKS = Number(process.env['ONE_THREAD_BLOCKS'] ?? 0) || BLOCKS;
/** A Clique block has one seal, so its chain is this many times as long. */
const CLIQUE_TIMES = 10;
const MIN_RATIO = 1.8;
const CLI = join(import.meta.dirname, '../../dist/ledgerhold.js');
const CORES = availableParallelism();

/** Measures the built CLI on a chain of 20 validators in one file, on all cores against one thread, with its startup. */
export async function run(): Promise<BenchResult> {
  const folder = mkdtempSync(join(process.env['BENCH_FOLDER'] ?? tmpdir(), 'ledgerhold-verify-seals-'));
  try {
    const { one, all } = await measureChainVerify(folder, 'qbft', 1);
    if (PARTS.includes('clique')) await measureChainVerify(folder, 'clique', CLIQUE_TIMES);
    for (const command of ['import', 'backup'] as const)
      if (PARTS.includes(command)) await measureVault(folder, command);
    return {
      name: 'verify-seals',
      unit: 'seals/s',
      ours: all * QUORUM,
      peer: { name: 'one thread', value: one * QUORUM },
      ratio: all / one,
      limit: { name: `${MIN_RATIO} × one thread`, value: MIN_RATIO * one * QUORUM },
    };
  } finally {
    rmSync(folder, { recursive: true });
  }
}

async function measureChainVerify(folder: string, engine: Engine, times: number) {
  const all = await writeChain(folder, engine, times * BLOCKS);
  const one = ONE_THREAD_BLOCKS === BLOCKS ? all : await writeChain(folder, engine, times * ONE_THREAD_BLOCKS);
  return await compareThreads(`chain verify, ${engine}`, async (cores) => {
    const { file, blocks, head } = cores === 1 ? one : all;
    const args = ['chain', 'verify', file, '--genesis', `${engine}.json`, '--expect-head', head];
    const { output, ...measured } = await runCli(folder, cores, args);
    const { committed } = JSON.parse(output) as { committed: { to: number; least: number; validators: string[] }[] };
    const [range] = committed;
    const seals = engine === 'qbft' ? QUORUM : 1;
    if (range?.to !== blocks - 1 || range.least !== seals || range.validators.length !== VALIDATORS)
      throw new Error(`not all seals were verified: ${output}`);
    return { ...measured, blocks };
  });
}

/** Fills a new vault and verifies it. For a backup, the mock node in this process competes for the cores. */
async function measureVault(folder: string, command: 'import' | 'backup'): Promise<void> {
  const { file, head, genesis } = await writeChain(folder, 'qbft', BLOCKS);
  const blocks = await Array.fromAsync(splitBlocks(readWhole(join(folder, file))));
  await using node = await startFakeEthereumNode({ blocks });
  const zero = `0x${'0'.repeat(64)}`;
  const start_block = { block: 0, hash: genesis, parent_hash: zero };
  const end_block = { block: BLOCKS - 1, hash: head, parent_hash: zero };
  const history = [{ file, canonical_chain: true, start_block, end_block }];
  writeFileSync(join(folder, 'history.json'), JSON.stringify({ history }));
  writeFileSync(join(folder, 'key.pem'), generateKeys().privateKey, { mode: 0o600 });
  const rpc = node.url;
  const chain = { name: 'chain', protocol: 'ethereum', client: 'besu', enabled: true, monitor: { rpc } };
  const nodes = [{ ...chain, validators: [{ name: 'one', rpc }], restore: { genesis: 'qbft.json' } }];
  let cwd = folder;
  const measure = async (cores: number, ...args: string[]) => ({
    ...(await runCli(folder, cores, [...args, '--config', 'ledgerhold.yaml'], cwd)),
    blocks: BLOCKS,
  });
  await compareThreads(command === 'import' ? 'import-history' : 'first backup', (cores) => {
    cwd = mkdtempSync(join(folder, 'site-'));
    const keys = { encryption: 'none', signing: { keyFile: 'key.pem' } };
    const config = { network: 'bench', vault: { folder: join(cwd, 'vault') }, ...keys, nodes };
    writeFileSync(join(folder, 'ledgerhold.yaml'), JSON.stringify(config));
    return command === 'import'
      ? measure(cores, 'import-history', 'history.json', '--files', '.')
      : measure(cores, 'backup');
  });
  if (command === 'import') await compareThreads('verify --all', (cores) => measure(cores, 'verify', '--all'));
}

async function* readWhole(file: string): AsyncGenerator<Uint8Array> {
  yield readFileSync(file);
}

async function writeChain(folder: string, engine: Engine, blocks: number) {
  const chain = { file: `${engine}-${blocks}.rlp`, blocks, genesis: '', head: '' };
  await pipeline(
    async function* () {
      for await (const { bytes, hash } of generateSealedBlocks(engine, blocks, await createKeccak256())) {
        chain.genesis ||= hash;
        chain.head = hash;
        yield bytes;
      }
    },
    createWriteStream(join(folder, chain.file), { highWaterMark: 1 << 20 }),
  );
  writeFileSync(join(folder, `${engine}.json`), JSON.stringify({ config: { [engine]: {} }, gasLimit: 8_000_000 }));
  return chain;
}

interface Measured {
  readonly seconds: number;
  /** Tells idle cores from slow ones. */
  readonly cpuSeconds: number;
  /** The peak memory so far in MB, ten times a second. */
  readonly peaks: readonly number[];
}

/** Prints each run, and returns the median blocks per second. */
async function compareThreads(name: string, measure: (cores: number) => Promise<Measured & { blocks: number }>) {
  const rates = await measureInterleaved(ROUNDS, ['one', 'all'], async (kind) => {
    const { seconds, cpuSeconds, peaks, blocks } = await measure(kind === 'one' ? 1 : CORES);
    const tenths = Array.from({ length: 10 }, (_, n) => peaks[Math.ceil(((n + 1) * peaks.length) / 10) - 1] ?? '?');
    const run = `${kind === 'one' ? 'one thread' : `${CORES} cores`}: ${blocks} blocks in ${seconds.toFixed(1)} s (${cpuSeconds.toFixed(1)} s of CPU)`;
    console.log(`  ${run.padEnd(54)} peak MB by tenths of that: ${tenths.join(' ')}`);
    return blocks / seconds;
  });
  const one = computeMedian(rates.one);
  const all = computeMedian(rates.all);
  console.log(`${name.padEnd(40)} ${(all / one).toFixed(2)} × one thread`);
  return { one, all };
}

async function runCli(cwd: string, cores: number, args: string[], home = cwd): Promise<Measured & { output: string }> {
  const started = performance.now();
  const child = spawn(process.execPath, [...(cores === 1 ? getCoreCountOptions(1) : []), CLI, ...args, '--json'], {
    cwd,
    env: { ...process.env, HOME: home, XDG_STATE_HOME: home, XDG_CACHE_HOME: home },
  });
  const peaks: number[] = [];
  let cpuSeconds = Number.NaN;
  const timer = setInterval(() => {
    if (child.exitCode !== null || !existsSync(`/proc/${child.pid}`)) return;
    const readProc = (name: string) => readFileSync(`/proc/${child.pid}/${name}`, 'utf8');
    const kilobytes = /^VmHWM:\s+(\d+)/m.exec(readProc('status'))?.[1];
    if (kilobytes) peaks.push(Math.round(Number(kilobytes) / 1024));
    const [user, system] = readProc('stat').split(' ').slice(13);
    cpuSeconds = (Number(user) + Number(system)) / 100;
  }, 100);
  const [output, errors] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'exit')]);
  clearInterval(timer);
  if (child.exitCode !== 0 || errors.includes('not checked')) throw new Error(`${args[0]} failed: ${output}${errors}`);
  return { output, seconds: (performance.now() - started) / 1000, cpuSeconds, peaks };
}
