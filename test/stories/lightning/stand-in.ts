import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, linkSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:net';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { REQUIRED_OPTION } from '#core/replication/lightning-option.ts';
import { serializeMessage } from '#ledgers/lightning/replication/plugin/messages.ts';
import type { Worker } from '#ledgers/lightning/replication/plugin/supervisor.ts';
import { deriveNodeId } from '#protocols/lightning/secret.ts';
import { CHANNEL_ID, readChannelRecord, writeChannelRecord } from '../../fakes/lightning/channel-record.ts';
import { ModelNode, NodeAborted } from '../../fakes/lightning/node.ts';
import { pollUntilDefined } from '../../support/processes.ts';
import { type BitcoindState, type Channel, type Invoice, type Lightningd, type Network, PUSHED_SAT } from './driver.ts';
import { SERVICE_ENV } from './operator.ts';

const SCHEMA = [
  'CREATE TABLE vars (name TEXT PRIMARY KEY, intval INTEGER, blobval BLOB)',
  "INSERT INTO vars (name, intval) VALUES ('data_version', 0)",
  'CREATE TABLE channels (commitment INTEGER, balance INTEGER, funding INTEGER, recovered_revocations INTEGER)',
  'CREATE TABLE invoices (hash TEXT)',
];

const COIN_BLOCK = 109;
const JOURNAL = 'lightningd.sqlite3-journal';
const LAST_JOURNAL = 'last-journal';

/** The channel as the peer knows it. */
interface PeerState {
  owner?: string;
  isStopped?: boolean;
  commitment: number;
  balance: number;
  /** Counts the channel's funding outputs. */
  funding: number;
  /** The commitment that is on chain. */
  published?: number;
  /** What the node has got on chain, in `COIN_BLOCK`. */
  coinSat?: number;
}

/** A model of lightningd with the real plugin, and a peer that punishes a revoked commitment. */
export async function createMockNetwork(): Promise<Network> {
  const nodes: MockLightningd[] = [];
  const state: PeerState = { commitment: 0, balance: PUSHED_SAT, funding: 1 };
  const bitcoinds = new Map<string, BitcoindState>();
  const find = (node: Lightningd): MockLightningd => nodes.find((each) => each === node) as MockLightningd;
  return {
    peer: {
      openChannel: async (node) => {
        state.owner = node.id;
        await find(node).commit([`INSERT INTO channels VALUES (0, ${PUSHED_SAT}, ${state.funding}, NULL)`]);
        find(node).writeRecoveryFile();
      },
      pay: (node, invoice) => find(node).receive(invoice),
      // lightningd does not write emergency.recover after a splice.
      splice: async (node) => {
        state.funding += 1;
        await find(node).commit([`UPDATE channels SET funding = ${state.funding}`]);
      },
      forceClose: async () => {
        state.published = state.commitment;
      },
      stop: async () => {
        state.isStopped = true;
      },
      start: async () => {
        state.isStopped = false;
      },
    },
    start: async (dir, command = '') => {
      const readBitcoind = () => bitcoinds.get(dir) ?? 'synchronized';
      await pollUntilDefined(async () => readBitcoind() !== 'far behind' || undefined, 'bitcoind');

      const node = new MockLightningd(join(dir, 'regtest'), state, command, readBitcoind);
      nodes.push(node);
      await node.start();
      return node;
    },
    fund: async (_, sat) => {
      state.coinSat = sat;
    },
    readOnchainSat: async (node) =>
      find(node).rescan < 0 && -find(node).rescan < COIN_BLOCK ? (state.coinSat ?? 0) : 0,
    setBitcoind: (dir, bitcoind) => void bitcoinds.set(dir, bitcoind),
    addMachine: () => {},
    cutPower: (node) => find(node).cutPower(),
    settle: async (node) => {
      if (state.published === undefined) throw new Error('the channel is not closed');
      const isPenalized = state.published < state.commitment;
      return {
        isPenalized,
        onchainSat: isPenalized || !find(node).findsFundsOfClose(state.published) ? 0 : state.balance,
      };
    },
    [Symbol.asyncDispose]: async () => {
      for (const node of nodes) await node.kill();
    },
  };
}

class MockLightningd implements Lightningd {
  readonly id: string;
  readonly rescan: number;
  readonly #folder: string;
  readonly #config: readonly string[];
  readonly #peer: PeerState;
  readonly #model: ModelNode;
  readonly #rpc: Server;
  readonly #readBitcoind: () => BitcoindState;
  #plugin: Worker | undefined;
  #phase: 'running' | 'stopping' | 'ended' = 'running';

  constructor(folder: string, peer: PeerState, command: string, readBitcoind: () => BitcoindState) {
    this.#readBitcoind = readBitcoind;
    this.rescan = Number(/--rescan=(\S+)/.exec(command)?.[1] ?? 15);
    const secret = join(folder, 'hsm_secret');
    if (!existsSync(secret)) writeFileSync(secret, randomBytes(32));
    this.id = deriveNodeId(readFileSync(secret)) ?? '';
    this.#folder = folder;
    this.#config = existsSync(join(folder, 'config')) ? readFileSync(join(folder, 'config'), 'utf8').split('\n') : [];
    this.#peer = peer;
    this.#model = new ModelNode({
      file: join(folder, 'lightningd.sqlite3'),
      startPlugin: () => this.#startPlugin(),
      sends: () => this.#keepJournal(),
    });
    this.#rpc = createServer((socket) =>
      socket
        .on('error', () => {})
        .on('data', (request: Buffer) => void this.#answer(request).then((text) => socket.write(text))),
    );
  }

  get log(): string {
    return this.#model.log.join('\n');
  }

  async start(): Promise<void> {
    try {
      if (this.#config.includes(REQUIRED_OPTION) && this.#readOption('important-plugin').length === 0)
        throw new Error(`${REQUIRED_OPTION}: unknown option`);
      await this.#model.start();
      if (this.#model.version === 0) await this.commit(SCHEMA);
      await this.commit(['DELETE FROM invoices WHERE hash IS NULL']);
      const { id } = this.#select("SELECT lower(hex(blobval)) AS id FROM vars WHERE name = 'node_id'");
      if (id === undefined) await this.commit([`INSERT INTO vars (name, blobval) VALUES ('node_id', x'${this.id}');`]);
      else if (id !== this.id) throw new Error('Wallet node_id does not match HSM');
      await this.#model.init();
      if (!existsSync(join(this.#folder, 'emergency.recover'))) this.writeRecoveryFile();
      await once(this.#rpc.listen(join(this.#folder, 'lightning-rpc')), 'listening');
    } catch (error) {
      await this.kill();
      throw error;
    }
  }

  async commit(statements: readonly string[]): Promise<void> {
    if (this.#phase === 'ended') throw new NodeAborted('the node has ended');
    await this.#model.change(statements);
  }

  /** A payment takes two commitments: one adds it, and one settles it. */
  async receive({ sat }: Invoice): Promise<boolean> {
    if ((await this.hearPeer()).hasLostState) return false;
    for (const amount of [0, sat]) {
      await this.commit([`UPDATE channels SET commitment = commitment + 1, balance = balance + ${amount}`]);
      this.#peer.commitment += 1;
      this.#peer.balance += amount;
    }
    this.writeRecoveryFile();
    return true;
  }

  writeRecoveryFile(): void {
    writeFileSync(join(this.#folder, 'emergency.recover'), JSON.stringify(this.#listStaticBackups()).padEnd(200));
  }

  #listStaticBackups(): string[] {
    const { funding, commitment } = this.#select('SELECT * FROM channels');
    if (funding === undefined) return [];
    return [writeChannelRecord({ funding: Number(funding), revocations: Number(commitment) })];
  }

  /** It must know the funding output. For a recovered channel, onchaind exits at the commitments that it expects. */
  findsFundsOfClose(published: number): boolean {
    const { funding, recovered_revocations: revocations } = this.#select('SELECT * FROM channels');
    const isExpected = typeof revocations === 'number' && [revocations, revocations + 1].includes(published);
    return this.id === this.#peer.owner && funding === this.#peer.funding && !isExpected;
  }

  async createInvoice(sat: number): Promise<Invoice> {
    const hash = randomBytes(32).toString('hex');
    await this.commit([`INSERT INTO invoices VALUES ('${hash}')`]);
    return { sat, hash, secret: '' };
  }

  async hearPeer(): Promise<Channel> {
    const { commitment, balance } = this.#select('SELECT * FROM channels');
    return { balanceSat: Number(balance), hasLostState: Number(commitment) < this.#peer.commitment };
  }

  async forceClose(): Promise<void> {
    this.#peer.published = Number(this.#select('SELECT commitment FROM channels')['commitment']);
  }

  /** A channel that exists already is left as it is. */
  async #recover([backup]: readonly string[]): Promise<void> {
    if (backup === undefined || this.#listStaticBackups().length > 0) return;
    const { funding, revocations } = readChannelRecord(backup);
    await this.commit([`INSERT INTO channels VALUES (0, 0, ${funding}, ${revocations ?? 'NULL'})`]);
  }

  async beginStop(): Promise<void> {
    this.#phase = 'stopping';
    this.#model.shutDown();
  }

  /** Stops like lightningd after its 30 s grace period for plugins: by closing their pipes. */
  async stop(): Promise<void> {
    if (this.#phase === 'running') await this.beginStop();
    await this.kill();
  }

  async kill(): Promise<void> {
    if (this.#phase === 'ended') return;
    this.#phase = 'ended';
    this.#model.close();
    this.#rpc.close();
    await this.#plugin?.ended;
  }

  /** SQLite commits by unlinking its journal and does not sync the folder, so the journal is back after a real cut. */
  async cutPower(): Promise<void> {
    await this.kill();
    renameSync(join(this.#folder, LAST_JOURNAL), join(this.#folder, JOURNAL));
  }

  #keepJournal(): void {
    if (!existsSync(join(this.#folder, JOURNAL))) return;
    rmSync(join(this.#folder, LAST_JOURNAL), { force: true });
    linkSync(join(this.#folder, JOURNAL), join(this.#folder, LAST_JOURNAL));
  }

  #select(query: string): Record<string, unknown> {
    return this.#model.database.prepare(query).get() ?? {};
  }

  async #answer(request: Buffer): Promise<string> {
    const { id, method, params } = JSON.parse(request.toString()) as {
      id: string;
      method: string;
      params: { scb: string[] };
    };
    const readRecoveryFile = () => readFileSync(join(this.#folder, 'emergency.recover'));
    const plugins = this.#readOption('important-plugin');
    const methods: Record<string, () => unknown> = {
      getinfo: () => ({
        id: this.id,
        version: 'stand-in',
        alias: 'Shop',
        blockheight: 120,
        ...(this.#readBitcoind() !== 'synchronized' && {
          warning_bitcoind_sync: 'Bitcoind is not up-to-date with network.',
        }),
      }),
      staticbackup: () => ({ scb: this.#listStaticBackups() }),
      getemergencyrecoverdata: () => ({
        filedata: readRecoveryFile().toString('hex'),
        backed_up_channel_ids: ['channel'],
      }),
      listfunds: () => ({ outputs: [{ blockheight: COIN_BLOCK }], channels: [{ short_channel_id: '103x1x0' }] }),
      plugin: () => ({ plugins: plugins.map((name) => ({ name })) }),
      listconfigs: () => ({
        configs: {
          'important-plugin': { values_str: plugins },
          ...(plugins.length > 0 && { [REQUIRED_OPTION]: { set: this.#config.includes(REQUIRED_OPTION) } }),
          rescan: { value_int: this.rescan },
          'disable-dns': { set: true, source: 'cmdline' },
        },
      }),
      stop: () => this.stop(),
      emergencyrecover: () => this.#recover(JSON.parse(readRecoveryFile().toString())),
      recoverchannel: () => this.#recover(params.scb),
      listpeerchannels: async () => {
        const heard = this.#peer.isStopped
          ? {}
          : { reestablished: true, lost_state: (await this.hearPeer()).hasLostState };
        const funding = {
          funding_txid: String(this.#select('SELECT funding FROM channels')['funding']),
          funding_outnum: 0,
        };
        return {
          channels: [{ peer_id: 'peer', channel_id: CHANNEL_ID, state: 'CHANNELD_NORMAL', ...funding, ...heard }],
        };
      },
    };
    return serializeMessage({ id, result: (await methods[method]?.()) ?? {} });
  }

  #readOption(name: string): string[] {
    return this.#config.flatMap((line) => (line.startsWith(`${name}=`) ? line.slice(name.length + 1) : []));
  }

  #startPlugin(): Worker {
    const [path] = this.#readOption('important-plugin');
    this.#plugin = path === undefined ? startNoPlugin() : spawnPlugin(path, this.#folder);
    return this.#plugin;
  }
}

function spawnPlugin(path: string, cwd: string): Worker {
  const child = spawn(path, { cwd, env: SERVICE_ENV, stdio: ['pipe', 'pipe', 'inherit'] });
  const ended = once(child, 'close').then(([code]) => `exit code ${code}`);
  return { input: child.stdin, output: child.stdout, ended, kill: () => void child.kill('SIGKILL') };
}

/** The model always asks a plugin. This one agrees to everything. */
function startNoPlugin(): Worker {
  const input = new PassThrough();
  const output = new PassThrough();
  input.on('data', (request: Buffer) => {
    const { id } = JSON.parse(request.toString()) as { id: string };
    output.write(serializeMessage({ id, result: { result: 'continue', hooks: [{ name: 'db_write' }] } }));
  });
  return { input, output, ended: once(input, 'end').then(() => 'done'), kill: () => void input.end() };
}
