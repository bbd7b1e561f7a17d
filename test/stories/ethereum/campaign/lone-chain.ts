import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { RLP } from '@ethereumjs/rlp';
import { reserveFreePorts } from '#io/process/supervised-program.ts';
import { toHex } from '#protocols/ethereum/blocks/keccak.ts';
import { createAccount, keccak, sign, toBytes, toWord } from '#test/fakes/quorum/accounts.ts';
import { pollUntilDefined } from '#test/support/processes.ts';
import type { Driver } from '../driver.ts';
import { buildContract, buildGenesis, CHAIN_ID, VALIDATOR_CONTRACT } from '../genesis.ts';
import { createNode, type Node } from '../node.ts';
import type { ChainConfig } from './stage.ts';

export interface Receipt {
  readonly status: string;
  readonly blockNumber: string;
  readonly contractAddress: string | null;
}

/** A chain with one validator. An import does not depend on their number. */
export interface LoneChain extends AsyncDisposable {
  readonly node: Node;
  /** Sends a transaction, and waits for its receipt. Without `to`, it creates a contract. */
  send(data: string, to?: string): Promise<Receipt>;
  waitForBlocks(count: number): Promise<void>;
  /** Restarts the validator with an edited genesis. */
  changeGenesis(change: (config: ChainConfig) => void): Promise<void>;
}

const GAS = 8_000_000;
/** The lowest price that geth's miner takes. GoQuorum takes none but 0. */
const GETH_GAS_PRICE = 1_000_000_000;

export async function startLoneChain(driver: Driver, folder: string, isByContract: boolean): Promise<LoneChain> {
  const [rpc = 0, p2p = 0, raft = 0] = await reserveFreePorts(3);
  const account = createAccount();
  const payer = createAccount();
  const paths = { datadir: join(folder, 'node'), genesis: join(folder, 'genesis.json') };
  const node = createNode({ name: 'node', account, consensus: 'qbft', ports: { rpc, p2p, raft }, ...paths }, driver);

  await writeFile(node.genesis, JSON.stringify(buildLoneGenesis(driver, account.address, payer.address, isByContract)));
  await node.init();
  await node.installFiles([]);
  await node.start();

  async function waitForBlocks(count: number): Promise<void> {
    const last = (await node.readHeight()) + count;
    await pollUntilDefined(async () => (await node.readHeight()) >= last || undefined, `block ${last}`, 200);
  }

  return {
    node,
    waitForBlocks,
    async send(data, to = '0x') {
      const nonce = Number(await node.call('eth_getTransactionCount', payer.address, 'latest'));
      const fields = [nonce, driver.client === 'geth' ? GETH_GAS_PRICE : 0, GAS, toBytes(to), 0, toBytes(data)];
      const seal = sign(keccak(RLP.encode([...fields, CHAIN_ID, 0, 0])), payer);
      const signature = [seal.subarray(0, 32), seal.subarray(32, 64)].map((half) => BigInt(toHex(half)));
      const raw = RLP.encode([...fields, CHAIN_ID * 2 + 35 + (seal[64] ?? 0), ...signature]);

      const hash = await node.call('eth_sendRawTransaction', toHex(raw));
      // geth fails this call until it has indexed its transactions.
      const readReceipt = () => node.call<Receipt | null>('eth_getTransactionReceipt', hash).catch(() => null);
      return pollUntilDefined(async () => (await readReceipt()) ?? undefined, 'a receipt', 200);
    },
    async changeGenesis(change) {
      await node.stop();
      const genesis = JSON.parse(await readFile(node.genesis, 'utf8'));
      change(genesis.config);
      await writeFile(node.genesis, JSON.stringify(genesis));

      await node.init();
      await node.start();
    },
    [Symbol.asyncDispose]: () => node.stop(),
  };
}

function buildLoneGenesis(driver: Driver, validator: string, payer: string, isByContract: boolean): object {
  const spec = { consensus: 'qbft', validators: [validator], payer } as const;
  const built = buildGenesis({ ...spec, ...(isByContract && { contract: 'genesis' }) }, driver);
  const alloc = { [payer]: { balance: `0x${'f'.repeat(24)}` }, [VALIDATOR_CONTRACT]: buildContract([validator]) };
  if (driver.client !== 'geth') return { ...built, alloc };

  const { qbft: _, ...forks } = built.config as ChainConfig;
  const extraData = `${toWord(0)}${validator.slice(2)}${'00'.repeat(65)}`;
  return { ...built, config: { ...forks, clique: { period: 1, epoch: 30_000 } }, mixHash: toWord(0), extraData, alloc };
}
