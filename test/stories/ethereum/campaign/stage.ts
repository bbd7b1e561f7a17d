import { copyFile, mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { SeededRandom } from '#test/support/seeded-random.ts';
import type { Clock, Driver } from '../driver.ts';
import { buildContract, VALIDATOR_CONTRACT } from '../genesis.ts';
import { type Network, startNetwork } from '../network.ts';
import { createOperator, type Operator } from '../operator.ts';

/** `config` of a genesis. */
export type ChainConfig = Record<string, unknown> & { qbft: Record<string, unknown>; transitions?: unknown };

/** A running QBFT network of three validators, and its operator. */
export interface Stage extends AsyncDisposable {
  readonly network: Network;
  readonly operator: Operator;
  readonly random: SeededRandom;
  /** The operator's copy of the genesis, which the config names. */
  readonly operatorGenesis: string;
  /** Stops all nodes, changes their genesis, and starts them again. `head` is at least their newest block. */
  changeGenesis(change: (config: ChainConfig, head: number) => void): Promise<void>;
  /** Gives the operator the nodes' genesis. */
  shareGenesis(): Promise<void>;
  /** Restarts the nodes one at a time with another program. The operator's restores use it too. */
  upgrade(binary: string): Promise<void>;
}

export interface StageSpec {
  readonly binary: string;
  readonly createDriver: (binary: string) => Driver;
  readonly forks: object;
  readonly random: SeededRandom;
}

const WALL_CLOCK: Clock = { now: () => new Date(), tick: () => sleep(500) };

/** The epoch is so short that votes are dropped while they are collected. */
const QBFT = { epochlength: 7, blockperiodseconds: 2, requesttimeoutseconds: 8 };

export async function openStage({ binary, createDriver, forks, random }: StageSpec): Promise<Stage> {
  const programFolder = await mkdtemp(join(tmpdir(), 'ledgerhold-client-'));
  const program = join(programFolder, 'client');
  await symlink(binary, program);

  const network = await startNetwork(createDriver(program), WALL_CLOCK, {
    consensus: 'qbft',
    editGenesis(genesis, validators) {
      const { config, alloc } = genesis as { config: ChainConfig; alloc: object };
      Object.assign(config, forks, { qbft: { ...config.qbft, ...QBFT } });
      Object.assign(alloc, { [VALIDATOR_CONTRACT]: buildContract(validators) });
    },
  });
  const { nodes } = network;
  const operatorGenesis = join(network.folder, 'operator/genesis.json');

  return {
    network,
    operator: await createOperator(network),
    random,
    operatorGenesis,
    async changeGenesis(change) {
      const height = await nodes[0].readHeight();
      await Promise.all(nodes.map((node) => node.stop()));

      const genesis = JSON.parse(await readFile(nodes[0].genesis, 'utf8'));
      change(genesis.config, height + 2);
      await writeFile(nodes[0].genesis, JSON.stringify(genesis));

      await Promise.all(nodes.map((node) => node.init()));
      await network.startAll();
    },
    shareGenesis: () => copyFile(nodes[0].genesis, operatorGenesis),
    async upgrade(newer) {
      await rm(program);
      await symlink(newer, program);
      for (const node of nodes) {
        await node.stop();
        await node.start();
        await network.waitForBlock((await node.readHeight()) + 2);
      }
    },
    async [Symbol.asyncDispose]() {
      await network[Symbol.asyncDispose]();
      await rm(programFolder, { recursive: true });
    },
  };
}
