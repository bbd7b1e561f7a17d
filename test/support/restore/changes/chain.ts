import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { startMockGoQuorum } from '#test/fakes/quorum/goquorum.ts';
import { createGoQuorumDriver } from '#test/stories/ethereum/goquorum.ts';
import { type Network, startNetwork } from '#test/stories/ethereum/network.ts';
import { createOperator } from '#test/stories/ethereum/operator.ts';
import {
  type Answer,
  assertSucceeded,
  type Changes,
  explainFailure,
  runCommand,
  type Site,
  tickDuring,
} from './sweep.ts';

interface ChainConfig {
  name: string;
  readonly restore: { genesis: string; binary: string };
  readonly deployment: { readonly commands: { start: string } };
}

/** One of three validators on the stand-in for GoQuorum. It loses its data after the backup, and the others continue. */
export class ChainSite implements Site {
  readonly #resources = new AsyncDisposableStack();
  network!: Network;

  static async create(): Promise<ChainSite> {
    const site = new ChainSite();
    const standIn = site.#resources.use(await startMockGoQuorum());
    const driver = createGoQuorumDriver(standIn.binary);
    site.network = site.#resources.use(await startNetwork(driver, standIn, { consensus: 'qbft' }));
    await createOperator(site.network);
    return site;
  }

  move(from: string, to: string): void {
    renameSync(join(this.network.folder, from), join(this.network.folder, to));
  }

  editConfig(edit: (chain: ChainConfig) => unknown): void {
    const file = join(this.network.folder, 'operator/ledgerhold.yaml');
    const config = JSON.parse(readFileSync(file, 'utf8'));
    edit(config.nodes[0]);
    writeFileSync(file, JSON.stringify(config));
  }

  async backUp(): Promise<void> {
    const { network } = this;
    const [monitor, own] = network.nodes;
    await network.waitForBlock((await network.send(monitor)).blockNumber + 2);
    assertSucceeded(await this.#run(['backup']));

    await own.lose();
    await network.send(monitor);
  }

  /** Meanwhile, it plays the service manager, which `start.sh` asks for the node. */
  recover(args: readonly string[]): Promise<Answer> {
    const { nodes, folder, clock } = this.network;
    const [, own] = nodes;
    return tickDuring(this.#run(['restore', 'run', '--timeout', '10 minutes', ...args]), async () => {
      if (!own.isRunning() && existsSync(join(folder, 'wanted'))) await own.start();
      await clock.tick();
    });
  }

  async doByHand(step: string): Promise<void> {
    const { nodes } = this.network;
    if (step === 'node-files') await nodes[1].installFiles(nodes);
  }

  explainNotRecovered(): Promise<string | undefined> {
    return explainFailure(this.network.expectOneLedger());
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#resources.disposeAsync();
  }

  #run(args: readonly string[]): Promise<Answer> {
    return runCommand(args, { cwd: join(this.network.folder, 'operator'), now: this.network.clock.now });
  }
}

const edit = (change: (chain: ChainConfig) => unknown) => (site: ChainSite) => site.editConfig(change);

export const CHAIN_CHANGES: Changes<ChainSite> = {
  'only the data was lost': { make: () => {} },
  'the chain was renamed': { make: edit((chain) => (chain.name = 'syndicate')) },
  'the data directory was set up again empty': {
    make: ({ network }) => network.nodes[1].init(),
    remedy: { cause: /not empty/, follow: ({ network }) => network.nodes[1].lose() },
  },
  'the config names a client that was removed': {
    make: edit(({ restore }) => (restore.binary += '-old')),
    remedy: { cause: /-old/, follow: edit(({ restore }) => (restore.binary = restore.binary.replace(/-old$/, ''))) },
  },
  'the genesis file was moved, but not in the config': {
    make: (site) => site.move('operator/genesis.json', 'operator/moved.json'),
    remedy: { cause: /genesis/, follow: edit(({ restore }) => (restore.genesis = './moved.json')) },
  },
  'the start script was renamed, but not in the config': {
    make: (site) => site.move('start.sh', 'up.sh'),
    remedy: { cause: /start\.sh/, follow: edit(({ deployment }) => (deployment.commands.start = './up.sh')) },
  },
};
