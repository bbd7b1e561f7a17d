import { type ChildProcess, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import * as z from 'zod';
import { createLightningRpc } from '#protocols/lightning/rpc.ts';
import { pollUntilDefined } from '../../support/processes.ts';
import type { Channel, Invoice, Lightningd } from './driver.ts';
import { SERVICE_ENV } from './operator.ts';

export interface RealNodeOptions {
  readonly program: string;
  readonly dir: string;
  readonly port: number;
  /** The folder of the `RegtestChain`. */
  readonly chain: string;
  /** Starts `helper-plugin.ts`. */
  readonly helper: string;
  /** A printed command, which must bring all of the options below. */
  readonly command: string | undefined;
  /** A command that runs lightningd, such as `unshare`. */
  readonly wrapper?: readonly string[] | undefined;
}

/** As `listpeerchannels` has it. */
export interface PeerChannel {
  readonly channel_id: string;
  readonly short_channel_id?: string;
  readonly state: string;
  readonly status: readonly string[];
  readonly to_us_msat: number;
  readonly htlcs: readonly unknown[];
  readonly reestablished?: boolean;
  readonly lost_state?: boolean;
}

/** The plugins that call bitcoind or other hosts, or listen on a port of their own. */
const DISABLED = ['bcli', 'cln-grpc', 'clnrest', 'wss-proxy', 'cln-bip353', 'cln-currencyrate'];

export const POLL_MS = 100;

function assertHasOptions(script: string, options: readonly string[]): void {
  const missing = options.filter((option) => !script.includes(option));
  if (missing.length > 0) throw new Error(`${missing.join(' ')} is not in: ${script}`);
}

/** A real lightningd on regtest, which listens on loopback and looks for no peers. */
export class RealNode implements Lightningd {
  id = '';
  log = '';
  readonly #folder: string;
  readonly #child: ChildProcess;
  readonly #ended: Promise<unknown>;

  private constructor({ program, dir, port, chain, helper, command, wrapper = [] }: RealNodeOptions) {
    this.#folder = join(dir, 'regtest');
    mkdirSync(this.#folder, { recursive: true });
    for (const name of ['stopping', 'hold']) rmSync(join(this.#folder, name), { force: true });
    const args = [
      `--lightning-dir=${dir}`,
      '--regtest',
      `--bind-addr=127.0.0.1:${port}`,
      '--autolisten=false',
      '--disable-dns',
      '--autoconnect-seeker-peers=0',
      `--plugin=${helper}`,
      ...DISABLED.map((name) => `--disable-plugin=${name}`),
      '--developer',
      '--dev-bitcoind-poll=1',
      '--dev-fast-reconnect',
      '--log-level=debug',
    ];
    const env = { PATH: `${SERVICE_ENV.PATH}:${dirname(program)}`, HOME: dir, REGTEST_CHAIN: chain };
    const [file = '', ...words] = command?.split(' ') ?? [...wrapper, program, ...args];
    // Otherwise it would look for bitcoind and for peers.
    if (command !== undefined) assertHasOptions(readFileSync(words[0] ?? '', 'utf8'), args.slice(3));
    // Its own process group, so that a kill takes its subdaemons and plugins, too.
    this.#child = spawn(file, words, { env, detached: true });
    for (const stream of [this.#child.stdout, this.#child.stderr])
      stream?.on('data', (chunk: Buffer) => (this.log += chunk.toString()));
    this.#ended = once(this.#child, 'close');
  }

  static async start(options: RealNodeOptions): Promise<RealNode> {
    const node = new RealNode(options);
    await node.waitFor('its start', async () => node.log.includes('Server started with public key') || undefined);
    node.id = (await node.call<{ id: string }>('getinfo')).id;
    return node;
  }

  /** The process that was started: lightningd, or its wrapper. */
  get pid(): number {
    return this.#child.pid as number;
  }

  /** Resolves when all of its processes have ended: to the signal, or else the exit code. */
  async waitForEnd(): Promise<string | number | null> {
    await this.#ended;
    return this.#child.signalCode ?? this.#child.exitCode;
  }

  get hasEnded(): boolean {
    return this.#child.exitCode !== null || this.#child.signalCode !== null;
  }

  async call<Result>(method: string, params: object = {}): Promise<Result> {
    return (await createLightningRpc({ folder: this.#folder }, AbortSignal.any([]))(
      method,
      params,
      z.unknown(),
    )) as Result;
  }

  /** Rejects with the end of the log if lightningd ends first. */
  waitFor<Result>(what: string, poll: () => Promise<Result | undefined>): Promise<Result> {
    const pollAlive = async () => {
      if (!this.hasEnded) return poll();
      await this.#ended;
      const lines = this.log.split('\n').filter((line) => !/ DEBUG |backtrace|^0x|^\t/.test(line));
      throw new Error(`lightningd has ended before ${what}:\n${lines.slice(-30).join('\n')}`);
    };
    return pollUntilDefined(pollAlive, what, POLL_MS);
  }

  async readChannel(): Promise<PeerChannel | undefined> {
    return (await this.call<{ channels: PeerChannel[] }>('listpeerchannels')).channels[0];
  }

  async createInvoice(sat: number): Promise<Invoice> {
    const params = { amount_msat: sat * 1000, label: randomUUID(), description: 'story' };
    const invoice = await this.call<{ payment_hash: string; payment_secret: string }>('invoice', params);
    return { sat, hash: invoice.payment_hash, secret: invoice.payment_secret };
  }

  hearPeer(): Promise<Channel> {
    return this.waitFor('the peer’s answer', async () => {
      const channel = await this.readChannel();
      const hasLostState = channel?.lost_state === true;
      const isHeard = hasLostState || (channel?.reestablished === true && channel.htlcs.length === 0);
      return isHeard ? { balanceSat: channel.to_us_msat / 1000, hasLostState } : undefined;
    });
  }

  async forceClose(): Promise<void> {
    const channel = await this.readChannel();
    // A peer closes by itself when it hears of a lost state.
    if (channel?.state === 'CHANNELD_NORMAL')
      await this.call('close', { id: channel.channel_id, unilateraltimeout: 1 });
  }

  /** From now on, another plugin is slow to exit: it keeps a stopping lightningd running until `stop`. */
  holdStop(): void {
    writeFileSync(join(this.#folder, 'hold'), '');
  }

  async beginStop(): Promise<void> {
    this.holdStop();
    this.#sendStop();
    await this.waitFor('its stop', async () => existsSync(join(this.#folder, 'stopping')) || undefined);
  }

  async stop(): Promise<void> {
    rmSync(join(this.#folder, 'hold'), { force: true });
    this.#sendStop();
    await this.#ended;
    if (this.log.includes('ledgerhold-lightning-plugin.js: failed to self-terminate'))
      throw new Error('our plugin has made lightningd wait for 30 s');
  }

  async kill(): Promise<void> {
    if (!this.hasEnded && this.#child.pid !== undefined) process.kill(-this.#child.pid, 'SIGKILL');
    await this.#ended;
  }

  /** Sends `stop` without waiting: lightningd replies only on exit, and not at all if it is already stopping. */
  #sendStop(): void {
    this.call('stop').catch(() => undefined);
  }
}
