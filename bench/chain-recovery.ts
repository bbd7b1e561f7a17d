import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Input, RLP } from '@ethereumjs/rlp';
import { startFakeEthereumNode } from '#test/fakes/chain/ethereum-node.ts';
import { createAccount, keccak, toQuantity } from '#test/fakes/quorum/accounts.ts';
import { EMPTY_ROOT, NO_OMMERS } from '#test/fakes/quorum/blocks.ts';
import { buildQbftChain } from '#test/support/chain/qbft-chain.ts';
import type { BenchResult } from './result.ts';
import { BESU, GETH } from './support/requirements.ts';
import { computeMedian, measureInterleaved, measureSeconds } from './support/rounds.ts';
import { describeChainNode, runCli, writeConfig } from './support/sites.ts';
import { chooseSize } from './support/size.ts';

const HISTORY = { short: chooseSize(5000, 10), long: chooseSize(50_000, 100) };
const TAIL = chooseSize(1000, 5);
const ROUNDS = chooseSize(3, 1);
const KINDS = ['short', 'long'] as const;

/** `resourceUsage` would include the memory of this process, which has all blocks when it forks. */
const PRINT_MEMORY = `--import=data:text/javascript,let most = 0;
  setInterval(() => (most = Math.max(most, process.memoryUsage.rss())), 50).unref();
  process.on('exit', () => console.log(Math.round(most / 1e6)))`;

interface Chain {
  readonly genesis: object;
  readonly blocks: readonly Uint8Array[];
}

/**
 * Times `restore apply` from stored state with the same tail, at one and at ten times the history, unpacking included.
 * The client is real geth (`scripts/install-geth.sh`), or Besu if LEDGERHOLD_BESU names it.
 */
export async function run(): Promise<BenchResult> {
  const folder = await mkdtemp(join(tmpdir(), 'ledgerhold-bench-'));
  const count = HISTORY.long + TAIL;
  const validators = Array.from({ length: 4 }, () => createAccount());
  const chain = BESU === undefined ? buildProofOfStakeChain(count) : buildQbftChain(validators, count);
  try {
    for (const kind of KINDS) await prepareSite(join(folder, kind), chain, HISTORY[kind]);
    const seconds = await measureInterleaved(ROUNDS, KINDS, (kind, round) =>
      measureCommand(join(folder, kind), ['restore', 'apply', 'plan.json', '--to', `data-${round}`]),
    );
    const ours = computeMedian(seconds.long);
    const value = computeMedian(seconds.short);
    const peer = { name: 'at a tenth of the history', value };
    return {
      name: 'chain-recovery',
      unit: 's',
      ours,
      peer,
      ratio: ours / value,
      limit: { name: '1.5 × that', value: 1.5 * value },
    };
  } finally {
    await rm(folder, { recursive: true });
  }
}

async function measureCommand(cwd: string, argv: readonly string[]): Promise<number> {
  let output = '';
  const seconds = await measureSeconds(async () => (output = await runCli(cwd, argv, { nodeOptions: [PRINT_MEMORY] })));
  console.error(
    `${cwd}: ${argv.join(' ')}: ${seconds.toFixed(1)} s, ${output.trim().split('\n').at(-1)} MB of our own`,
  );
  return seconds;
}

/** Backs up the history, tests it, backs up the tail, and plans the recovery. */
async function prepareSite(cwd: string, { genesis, blocks }: Chain, history: number): Promise<void> {
  const backUp = async (last: number) => {
    await using node = await startFakeEthereumNode({ blocks: blocks.slice(0, last + 1), finalized: last });
    const restore = { genesis: 'genesis.json', binary: BESU ?? GETH, storeState: true };
    const nodes = [{ ...describeChainNode(node.url), client: BESU === undefined ? 'geth' : 'besu', restore }];
    writeConfig(cwd, { vault: { folder: 'vault' }, nodes });
    await writeFile(join(cwd, 'genesis.json'), JSON.stringify(genesis));
    await runCli(cwd, ['backup', '--slot', `to-${last}`]);
  };
  await backUp(history);
  await measureCommand(cwd, ['restore', 'test']);
  await backUp(history + TAIL);
  const { recoveryTime } = JSON.parse(await runCli(cwd, ['restore', 'plan', '--out', 'plan.json', '--json'])).plan;
  if (recoveryTime.blocksToImport !== TAIL) throw new Error('the plan does not start from stored state');
  console.error(`${cwd}: the plan expects ${recoveryTime.seconds} s`);
}

/** Empty blocks after the merge need no seal, and pay no reward that would change the state. */
function buildProofOfStakeChain(count: number): Chain {
  const gasLimit = 30_000_000;
  const blocks: Uint8Array[] = [];
  let hash: Uint8Array = new Uint8Array(32);
  for (let number = 0; number <= count; number += 1) {
    const roots = [EMPTY_ROOT, EMPTY_ROOT, EMPTY_ROOT, new Uint8Array(256)];
    const rest = [0, number, gasLimit, 0, number, 0, new Uint8Array(32), new Uint8Array(8), 0];
    const header: Input = [hash, NO_OMMERS, new Uint8Array(20), ...roots, ...rest];
    hash = keccak(RLP.encode(header));
    blocks.push(RLP.encode([header, [], []]));
  }
  const forks = 'homestead eip150 eip155 eip158 byzantium constantinople petersburg istanbul berlin london'.split(' ');
  const rules = Object.fromEntries(forks.map((fork) => [`${fork}Block`, 0]));
  const config = { chainId: 4711, ...rules, terminalTotalDifficulty: 0, terminalTotalDifficultyPassed: true };
  return {
    blocks,
    genesis: { config, gasLimit: toQuantity(gasLimit), difficulty: '0x0', baseFeePerGas: '0x0', alloc: {} },
  };
}
