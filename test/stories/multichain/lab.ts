import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from '@jest/globals';
import { reserveFreePorts } from '#io/process/supervised-program.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { type CliResult } from '../../support/cli/cli.ts';
import { type Operator, recover } from '../../support/restore/recover.ts';
import { CHAIN, type CommandResult, type Driver, locateFolder, type Machine } from './driver.ts';

const ASSET = 'EUR';
const ISSUED = 1000;

/** Timeout of `until`, in calls of `Driver.pass`. Only a failing story reaches it. */
const MAX_PASSES = 150;

export const PASSPHRASE = crypto.randomUUID();

/** A test chain whose master is the only administrator and miner. Tracks the expected transactions and balances. */
export class Lab implements AsyncDisposable {
  readonly driver: Driver;
  readonly cwd: string;
  private readonly machines: Machine[] = [];
  /** Every transaction that a story has sent. */
  private readonly sent = new Set<string>();
  /** By address of the master. */
  private readonly balances = new Map<string, number>();
  private slots = 0;
  /** The master's first address, which got all of the asset, and one of a user. */
  treasury = '';
  user = '';

  constructor(driver: Driver, cwd: string) {
    this.driver = driver;
    this.cwd = cwd;
  }

  async addMachine(): Promise<Machine> {
    const [rpcPort = 0, peerPort = 0] = await reserveFreePorts(2);
    const machine = { home: join(this.cwd, `machine-${this.machines.length}`), rpcPort, peerPort };
    await mkdir(machine.home);
    this.machines.push(machine);
    return machine;
  }

  async startMaster(miningDiversity = 0.3, ...options: string[]): Promise<Machine> {
    const master = await this.addMachine();
    await this.driver.create(master, miningDiversity);
    await this.start(master, ...options);
    // It has nothing to pay a transaction with before its first block.
    await this.until('the chain has begun', async () => (await this.readHeight(master)) > 1);
    [this.treasury = ''] = await this.call<string[]>(master, 'getaddresses');
    this.user = await this.call<string>(master, 'getnewaddress');
    await this.send(master, 'grant', this.user, 'send,receive');
    await this.send(master, 'issue', this.treasury, ASSET, ISSUED);
    await this.send(master, 'create', 'stream', 'orders', true);
    this.balances.set(this.treasury, ISSUED).set(this.user, 0);
    await this.confirm(master);
    await this.call(master, 'subscribe', 'orders');
    return master;
  }

  /** A node that may only connect, as MultiChain's own directions make it. */
  async join(master: Machine, ...options: string[]): Promise<Machine> {
    const machine = await this.addMachine();
    const seed = `${CHAIN}@127.0.0.1:${master.peerPort}`;
    const [, address] = /grant (\w+) connect/.exec(await this.driver.start(machine, [seed])) ?? [];
    await this.send(master, 'grant', address, 'connect');
    await this.confirm(master);
    expect(await this.driver.start(machine, [seed, ...options])).toContain('Node ready');
    await this.confirm(machine);
    return machine;
  }

  async start(machine: Machine, ...options: string[]): Promise<void> {
    expect(await this.driver.start(machine, [CHAIN, ...options])).toContain('Node ready');
  }

  async readPassword(machine: Machine): Promise<string> {
    const text = await readFile(join(locateFolder(machine), 'multichain.conf'), 'utf8');
    return /^rpcpassword=(.*)$/m.exec(text)?.[1] ?? '';
  }

  async call<T = unknown>(machine: Machine, method: string, ...params: unknown[]): Promise<T> {
    const authorization = `Basic ${btoa(`multichainrpc:${await this.readPassword(machine)}`)}`;
    const body = JSON.stringify({ method, params, id: 1 });
    const headers = { authorization, connection: 'close' };
    const response = await fetch(`http://127.0.0.1:${machine.rpcPort}`, { method: 'POST', headers, body });
    const { result, error } = (await response.json()) as { result: T; error: { message: string } | null };
    if (error !== null) throw new Error(`${method}: ${error.message}`);
    return result;
  }

  /** A call that sends a transaction. */
  async send(machine: Machine, method: string, ...params: unknown[]): Promise<void> {
    this.sent.add(await this.call<string>(machine, method, ...params));
  }

  /** Pays the user from the treasury `count` times. Resolves when the node has confirmed all payments. */
  async pay(machine: Machine, qty: number, count = 1): Promise<void> {
    for (let n = 0; n < count; n += 1) await this.send(machine, 'sendassetfrom', this.treasury, this.user, ASSET, qty);
    const paid = (this.balances.get(this.user) ?? 0) + qty * count;
    this.balances.set(this.treasury, ISSUED - paid).set(this.user, paid);
    await this.confirm(machine);
  }

  async until(what: string, isSo: () => Promise<boolean>): Promise<void> {
    for (let passes = 0; !(await isSo()); passes += 1) {
      if (passes === MAX_PASSES) throw new Error(`it never happened that ${what}`);
      await this.driver.pass();
    }
  }

  /** Long enough for a node that mines to make some blocks. */
  async idle(passes = 8): Promise<void> {
    for (let n = 0; n < passes; n += 1) await this.driver.pass();
  }

  /** Waits until these nodes have everything that was sent in their blocks. */
  async confirm(...machines: Machine[]): Promise<void> {
    for (const machine of machines) {
      await this.until('all is confirmed', async () => {
        const confirmed = await this.readTransactions(machine);
        return [...this.sent].every((txid) => confirmed.has(txid));
      });
    }
  }

  /** Waits until a node has the block that another one has now. */
  async catchUp(machine: Machine, other: Machine): Promise<void> {
    const height = await this.readHeight(other);
    await this.until('the node has caught up', async () => (await this.readHeight(machine)) >= height);
  }

  readHeight(machine: Machine): Promise<number> {
    return this.call<number>(machine, 'getblockcount');
  }

  /** Returns the ids of all confirmed transactions, except the genesis block's and the coinbases. */
  private async readTransactions(machine: Machine): Promise<Set<string>> {
    const all: string[] = [];
    for (let height = await this.readHeight(machine); height > 0; height -= 1) {
      all.push(...(await this.call<{ tx: string[] }>(machine, 'getblock', String(height))).tx.slice(1));
    }
    return new Set(all);
  }

  /**
   * The oracle. The new master confirms one more payment; then all nodes have one head, exactly the transactions that were sent,
   * and the new master the right balances. It is backed up, too.
   */
  async expectNothingLost(master: Machine, ...others: Machine[]): Promise<void> {
    await this.pay(master, 1);
    await this.confirm(...others);
    const height = await this.readHeight(master);
    const head = await this.call(master, 'getblockhash', height);
    for (const machine of [master, ...others]) {
      await this.catchUp(machine, master);
      expect(await this.call(machine, 'getblockhash', height)).toBe(head);
      expect(await this.readTransactions(machine)).toEqual(this.sent);
    }
    for (const [address, qty] of this.balances) {
      expect(await this.call(master, 'getaddressbalances', address)).toMatchObject([{ name: ASSET, qty }]);
    }
  }

  /** `rpc` and `auth` of a node, for the config. */
  async describe(machine: Machine): Promise<object> {
    const file = join(machine.home, 'password');
    await writeFile(file, await this.readPassword(machine), { mode: 0o600 });
    return { rpc: `http://127.0.0.1:${machine.rpcPort}`, auth: { password: { file } } };
  }

  async configure(machine: Machine, more: object = {}): Promise<void> {
    const node = {
      name: 'master',
      protocol: 'multichain',
      blockchain: CHAIN,
      // All nodes of a story are on this machine.
      acceptLoss: ['chain', 'off-chain-items'],
      ...(await this.describe(machine)),
      ...more,
    };
    const config = { network: 'lab', vault: { folder: './vault' }, encryption: 'none', nodes: [node] };
    const text = JSON.stringify({ ...config, signing: { keyFile: './signing-key.pem' } });
    await writeFile(join(this.cwd, 'ledgerhold.yaml'), text);
  }

  ledgerhold(...args: string[]): Promise<CommandResult> {
    return this.driver.ledgerhold(args, { cwd: this.cwd, env: { ...process.env, PASSPHRASE } });
  }

  async backUp(): Promise<Record<string, unknown>> {
    this.slots += 1;
    return (await this.ledgerhold('backup', '--slot', `run-${this.slots}`, '--json')).json();
  }

  /** Plans and applies a restore into the node of the config. */
  async restore(...flags: string[]): Promise<CommandResult> {
    await rm(join(this.cwd, 'plan.json'), { force: true });
    expect(await this.ledgerhold('restore', 'plan', '--out', 'plan.json')).toMatchObject({ exit: 0 });
    return await this.ledgerhold('restore', 'apply', 'plan.json', '--fenced', ...flags);
  }

  /** Drives `restore run` to its end, while blocks are made. Resolves to what it has printed. */
  async recover(operator: Operator = {}, args: readonly string[] = [], cwd = this.cwd): Promise<string> {
    let printed = '';
    const run = async (all: string[]) => {
      const running = this.driver.ledgerhold(all, { cwd, env: { ...process.env, PASSPHRASE } });
      while ((await Promise.race([running, sleep(700)])) === undefined) await this.driver.pass();
      const result = await running;
      printed += result.stdout + result.stderr;
      return result as CliResult;
    };
    await recover(run, args, operator);
    return printed;
  }

  /** Runs each command of `multichain-cli` in a printed text that has this method. */
  async follow(machine: Machine, printed: string, method: string): Promise<void> {
    for (const [, command = ''] of printed.matchAll(/`multichain-cli ([^`]*)`/g)) {
      if (command.split(' ')[1] === method) await this.driver.cli(machine, command.split(' '));
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const machine of this.machines) await this.driver.stop(machine, 'SIGKILL');
    await rm(this.cwd, { recursive: true, force: true });
  }
}

export async function openLab(driver: Driver): Promise<Lab> {
  const cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-story-'));
  await generateSigningKeyFile(join(cwd, 'signing-key.pem'));
  return new Lab(driver, cwd);
}
