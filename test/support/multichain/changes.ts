import { mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { CHAIN, locateFolder, type Machine } from '../../stories/multichain/driver.ts';
import { type Lab, openLab } from '../../stories/multichain/lab.ts';
import { openMockDriver } from '../../stories/multichain/stand-in-driver.ts';
import {
  type Answer,
  assertSucceeded,
  type Changes,
  explainFailure,
  runCommand,
  type Site,
  tickDuring,
} from '../restore/changes/sweep.ts';

/** A chain's only miner on the fake node. It is lost after the backup, and a peer has all blocks. */
export class MultiChainSite implements Site {
  lab!: Lab;
  /** Where the config expects the node. */
  machine!: Machine;
  peer!: Machine;
  /** Further keys of the node's config. */
  readonly settings: Record<string, unknown> = {};

  static async create(): Promise<MultiChainSite> {
    const site = new MultiChainSite();
    site.lab = await openLab(openMockDriver());
    site.machine = await site.lab.startMaster();
    site.peer = await site.lab.join(site.machine);
    return site;
  }

  async backUp(): Promise<void> {
    const { lab, machine, peer } = this;
    await lab.pay(machine, 45);
    Object.assign(this.settings, await lab.describe(machine), { peers: [await lab.describe(peer)] });
    assertSucceeded(await this.#run(['backup']));

    await lab.pay(machine, 55);
    await lab.catchUp(peer, machine);
    await lab.driver.stop(machine, 'SIGKILL');
  }

  /** Leaves what a person writes for a new installation. */
  async loseFolder(): Promise<void> {
    const folder = locateFolder(this.machine);
    const password = await this.lab.readPassword(this.machine);
    await rm(folder, { recursive: true });
    await mkdir(folder);
    await writeFile(join(folder, 'multichain.conf'), `rpcuser=multichainrpc\nrpcpassword=${password}\n`);
  }

  startNode(): Promise<string> {
    return this.lab.driver.start(this.machine, [`${CHAIN}@127.0.0.1:${this.peer.peerPort}`]);
  }

  recover(args: readonly string[]): Promise<Answer> {
    return tickDuring(this.#run(['restore', 'run', '--timeout', '1 minute', ...args]), () => this.lab.driver.pass());
  }

  async doByHand(step: string): Promise<void> {
    if (step.startsWith('start-')) await this.startNode();
  }

  explainNotRecovered(): Promise<string | undefined> {
    return explainFailure(this.lab.expectNothingLost(this.machine, this.peer));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.lab[Symbol.asyncDispose]();
  }

  async #run(args: readonly string[]): Promise<Answer> {
    const { lab, machine, settings } = this;
    await lab.configure(machine, { folder: locateFolder(machine), ...settings });
    return runCommand(args, { cwd: lab.cwd });
  }
}

export const MULTICHAIN_CHANGES: Changes<MultiChainSite> = {
  'only the data was lost': { make: (site) => site.loseFolder() },
  'the node was renamed': {
    make(site) {
      site.settings['name'] = 'treasury';
      return site.loseFolder();
    },
  },
  'the node was set up again empty': {
    async make(site) {
      await site.loseFolder();
      await site.startNode();
    },
    remedy: { cause: /--set-aside/, options: ['--set-aside'] },
  },
  'the password of the peer was rotated, but not in the config': {
    async make(site) {
      await site.loseFolder();
      await writeFile(join(site.peer.home, 'password'), crypto.randomUUID());
    },
    remedy: { cause: /password|401/, follow: ({ lab, peer }) => lab.describe(peer) },
  },
};
