import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Lightningd, type Network, PUSHED_SAT } from '../../stories/lightning/driver.ts';
import { Operator, SERVICE_ENV } from '../../stories/lightning/operator.ts';
import { createMockNetwork } from '../../stories/lightning/stand-in.ts';
import { Answer, assertSucceeded, type Changes, runCommand, type Site } from '../restore/changes/sweep.ts';

const PAYMENT_SAT = 30_000;

/** A model of lightningd with the real plugin and replica. Its machine is lost after the backup and one more payment. */
export class LightningSite implements Site {
  operator!: Operator;
  network!: Network;
  name = 'shop';
  /** Where the config expects the node. */
  machine = 'old';
  node!: Lightningd;
  #config!: { readonly nodes: readonly object[] };

  static async create(): Promise<LightningSite> {
    const site = new LightningSite();
    site.operator = await Operator.create();
    site.network = await createMockNetwork();
    await site.operator.install(site.machine);
    await site.doByHand('start-shop');
    await site.network.peer.openChannel(site.node);
    return site;
  }

  async backUp(): Promise<void> {
    const { operator, network, machine } = this;
    assertSucceeded(Answer.parse(await operator.backUp(machine)));
    this.#config = JSON.parse(readFileSync(join(operator.dir(machine), 'ledgerhold.yaml'), 'utf8'));

    await network.peer.pay(this.node, await this.node.createInvoice(PAYMENT_SAT));
    await this.node.kill();
    operator.lose(machine);
  }

  recover(args: readonly string[]): Promise<Answer> {
    const cwd = this.operator.dir('.');
    const folder = join(this.operator.dir(this.machine), 'regtest');
    const nodes = [{ ...this.#config.nodes[0], name: this.name, folder }];
    writeFileSync(join(cwd, 'ledgerhold.yaml'), JSON.stringify({ ...this.#config, nodes }));

    const words = ['restore', 'run', '--identity', 'identity.txt', '--timeout', '1 minute', ...args];
    // The operator's clock gains an hour with each of the few commands before the backup.
    const now = () => new Date(Date.now() + 12 * 3_600_000);
    return runCommand(words, { cwd, env: { ...SERVICE_ENV, HOME: cwd }, now });
  }

  async doByHand(step: string): Promise<void> {
    if (step.startsWith('start-')) this.node = await this.network.start(this.operator.dir(this.machine));
  }

  async explainNotRecovered(): Promise<string | undefined> {
    const { balanceSat, hasLostState } = await this.node.hearPeer();
    const isCurrent = !hasLostState && balanceSat === PUSHED_SAT + PAYMENT_SAT;
    return isCurrent ? undefined : `the channel has an old state, with ${balanceSat} sat`;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.network[Symbol.asyncDispose]();
    await this.operator[Symbol.asyncDispose]();
  }
}

export const LIGHTNING_CHANGES: Changes<LightningSite> = {
  'the node has moved to another folder': { make: (site) => (site.machine = 'new') },
  'the node was renamed': {
    make: (site) => (site.name = 'store'),
    remedy: { cause: /Only if store was renamed/, follow: (site) => (site.name = 'shop') },
  },
  'the node was set up again empty': {
    async make({ operator, network, machine }) {
      mkdirSync(join(operator.dir(machine), 'regtest'), { recursive: true });
      await (await network.start(operator.dir(machine))).stop();
    },
    remedy: { cause: /--set-aside/, options: ['--set-aside'] },
  },
  'the replica was stopped': {
    make: ({ operator }) => operator.killReplica(),
    remedy: { cause: /replica/, follow: ({ operator }) => operator.restartReplica() },
  },
};
