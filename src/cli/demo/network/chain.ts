import { writeFile } from 'node:fs/promises';
import { reserveFreePorts } from '#io/process/supervised-program.ts';
import { type Anvil, DemoNodeFailed, startAnvil } from './anvil.ts';

interface DemoChainOptions {
  readonly binary: string;
  /** Path for the genesis file. */
  readonly genesis: string;
  readonly signal?: AbortSignal;
}

/**
 * Real Ethereum nodes that hold the same chain without a consensus protocol: each mines the same blocks from the same
 * transactions, and so computes the same hashes.
 */
export interface DemoChain {
  readonly monitor: ChainAddress;
  readonly validators: readonly ChainAddress[];
  /** Mines up to `height` on all running nodes. Rejects with `DemoNodeFailed` if their blocks differ. */
  grow(height: number): Promise<void>;
  stopNode(name: string): Promise<void>;
  /** Restarts a node at its old address with empty state. Resolves when it has mined all blocks again. */
  startNode(name: string): Promise<void>;
  /** Stops all nodes. */
  stop(): Promise<void>;
}

interface ChainAddress {
  readonly name: string;
  readonly url: string;
}

const MONITOR = 'monitor';
const VALIDATORS = ['bank-a', 'bank-b'] as const;

export async function startDemoChain({ genesis, ...options }: DemoChainOptions): Promise<DemoChain> {
  await writeFile(genesis, `${JSON.stringify(GENESIS, undefined, 2)}\n`);
  const names = [MONITOR, ...VALIDATORS];
  const ports = await reserveFreePorts(names.length);
  const getPort = (name: string) => ports[names.findIndex((each) => each === name)] ?? 0;
  const getRpcNode = (name: string) => ({ name, url: `http://127.0.0.1:${getPort(name)}` });
  const running = new Map<string, Anvil>();
  let height = 0;
  const mineAllNodesToHeight: DemoChain['grow'] = async (targetHeight) => {
    height = targetHeight;
    const heads = await Promise.all([...running.values()].map((node) => mineToHeight(node, targetHeight)));
    if (new Set(heads).size > 1)
      throw new DemoNodeFailed(`the nodes have different hashes for block ${targetHeight}: ${heads.join(', ')}`);
  };
  const startNode = async (name: string) => {
    const { chainId } = GENESIS.config;
    running.set(name, await startAnvil({ ...options, name, port: getPort(name), genesis, chainId }));
    await mineAllNodesToHeight(height);
  };
  const stopNode = async (name: string) => {
    await running.get(name)?.stop();
    running.delete(name);
  };
  const stop = async () => void (await Promise.all(names.map(stopNode)));
  try {
    for (const name of names) await startNode(name);
    return {
      monitor: getRpcNode(MONITOR),
      validators: VALIDATORS.map(getRpcNode),
      grow: mineAllNodesToHeight,
      stopNode,
      startNode,
      stop,
    };
  } catch (error) {
    await stop();
    throw error;
  }
}

const toHex = (number: number): string => `0x${number.toString(16)}`;

const BLOCK_SECONDS = 5;

/** The genesis for geth's `init`, dated 2026-01-01. No account is funded. */
const GENESIS = {
  config: {
    chainId: 31_337_001,
    homesteadBlock: 0,
    eip150Block: 0,
    eip155Block: 0,
    eip158Block: 0,
    byzantiumBlock: 0,
    constantinopleBlock: 0,
    petersburgBlock: 0,
    istanbulBlock: 0,
    berlinBlock: 0,
    londonBlock: 0,
    mergeNetsplitBlock: 0,
    terminalTotalDifficulty: 0,
    terminalTotalDifficultyPassed: true,
    shanghaiTime: 0,
    cancunTime: 0,
    blobSchedule: { cancun: { target: 3, max: 6, baseFeeUpdateFraction: 3_338_477 } },
  },
  nonce: '0x0',
  timestamp: toHex(Date.UTC(2026, 0, 1) / 1000),
  extraData: '0x',
  gasLimit: toHex(30_000_000),
  difficulty: '0x0',
  mixHash: `0x${'0'.repeat(64)}`,
  coinbase: `0x${'0'.repeat(40)}`,
  baseFeePerGas: '0x0',
  alloc: {},
};

/** Bytecode of a contract that increments its first storage word at each call. */
const COUNTER = '0x6960005460010160005500600052600a6016f3';

/** Resolves to the hash of block `height`. */
async function mineToHeight({ call }: Anvil, height: number): Promise<string> {
  const [from] = (await call('eth_accounts')) as [string];
  // Use an existing account: clients differ in whether an account that receives nothing is kept in the state.
  await call('anvil_setCoinbase', from);
  let contract: string | undefined;
  for (let number = Number(await call('eth_blockNumber')) + 1; number <= height; number += 1) {
    // The first block creates the contract, each later one calls it twice.
    const [first, last] = number === 1 ? [0, 0] : [2 * number - 3, 2 * number - 2];
    if (number > 1) contract ??= await fetchContractAddress({ call });
    const payload = contract === undefined ? { data: COUNTER } : { to: contract };
    for (let nonce = first; nonce <= last; nonce += 1) {
      await call('eth_sendTransaction', {
        from,
        ...payload,
        nonce: toHex(nonce),
        gas: toHex(200_000),
        gasPrice: '0x0',
      });
    }
    await call('evm_mine', toHex(Number(GENESIS.timestamp) + number * BLOCK_SECONDS));
  }
  const { hash } = (await call('eth_getBlockByNumber', toHex(height), false)) as { hash: string };
  return hash;
}

async function fetchContractAddress({ call }: Pick<Anvil, 'call'>): Promise<string> {
  const { transactions } = (await call('eth_getBlockByNumber', '0x1', false)) as { transactions: [string] };
  const { contractAddress } = (await call('eth_getTransactionReceipt', transactions[0])) as { contractAddress: string };
  return contractAddress;
}
