import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { appendFileSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:net';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { createNotes } from '#core/restore/notes/notes.ts';
import type { Recovery } from '#features/restore/contracts/recovery.ts';
import type { Context } from '#features/shared/context.ts';
import { sha256 } from '#io/crypto/digest.ts';
import type { Replica } from '#ledgers/lightning/replication/connect.ts';
import { tryReadDatabaseVars } from '#ledgers/lightning/replication/database-vars.ts';
import { generatePrivateKey } from '#ledgers/lightning/replication/identity.ts';
import { SETTINGS_FILE } from '#ledgers/lightning/replication/plugin/settings.ts';
import { listFolderArgs } from '#ledgers/lightning/replication/use-cases/local-node.ts';
import { restoreDatabase } from '#ledgers/lightning/replication/use-cases/restore.ts';
import { PLUGIN_LINE } from '#ledgers/lightning/replication/use-cases/setup.ts';
import { deriveNodeId } from '#protocols/lightning/secret.ts';
import { createMemoryCommands, type RecoveryCommands, type World } from '../restore/disturbances.ts';
import { createWalletRun } from '../restore/wallet-backup.ts';

const SECRET = randomBytes(32);
const NODE_ID = deriveNodeId(SECRET) ?? '';
const SETTINGS = {
  node: 'node',
  key: generatePrivateKey(),
  lease: 1,
  replica: { host: '127.0.0.1', port: 1, pin: 'aa' },
};
export const DATABASE = 'lightningd.sqlite3';

/** A new machine with a model of lightningd and its plugin, and a replica in memory. The old node has lease 1. */
export class LightningWorld implements World {
  readonly replica = { lease: 1, version: 100, isLost: false };
  /** What the replica and lightningd say in place of the model's answers. */
  readonly replicaStatus = {};
  readonly answers: Record<string, object> = {};
  /** Of the newest run. */
  notes = createNotes();
  steps: Recovery['steps'] = [];
  readonly #folder: string;
  readonly #harms: string[] = [];
  /** The peers punish every older version. */
  #newest = 100;
  #running: { id: string; hasPlugin: boolean; rescan: number; server: Server } | undefined;
  #knowsChannels = false;
  #hasRescanned = false;
  ctx!: Context;
  commands!: RecoveryCommands;
  maySetAside = false;
  pluginFailure: string | undefined;

  constructor(folder: string) {
    this.#folder = folder;
    this.loseFolder();
  }

  drive(ctx: Context, recovery: Recovery): this {
    this.ctx = ctx;
    this.steps = recovery.steps;
    this.commands = createMemoryCommands(
      async () => recovery,
      (notes) => createWalletRun(ctx, (this.notes = notes), this),
    );
    return this;
  }

  path(name: string): string {
    return join(this.#folder, name);
  }

  loseFolder(): void {
    this.stop();
    rmSync(this.#folder, { recursive: true, force: true });
    mkdirSync(this.#folder, { recursive: true });
  }

  /** The folder as the old machine had it. */
  copyOldDisk(): void {
    writeFileSync(this.path('hsm_secret'), SECRET);
    writeFileSync(this.path(SETTINGS_FILE), JSON.stringify(SETTINGS));
    writeFileSync(this.path('config'), `${PLUGIN_LINE}\n`);
    this.writeDatabase(100);
  }

  writeDatabase(version: number, id = NODE_ID, file = this.path(DATABASE)): void {
    rmSync(file, { force: true });
    using database = new DatabaseSync(file);
    database.exec(`PRAGMA synchronous = OFF; CREATE TABLE vars (name, intval, blobval);
      INSERT INTO vars VALUES ('data_version', ${version}, NULL), ('node_id', NULL, x'${id}')`);
  }

  connect(): Partial<Replica> {
    const { replica } = this;
    return {
      status: async () => ({
        node: 'node',
        lease: replica.lease,
        version: replica.isLost ? undefined : replica.version,
        connected: this.#running?.hasPlugin === true,
        logSize: 0,
        snapshotSize: 0,
        ...this.replicaStatus,
      }),
      newest: async () => (replica.isLost ? undefined : replica.version),
      takeOver: async () => ++replica.lease,
      download: async (file) => {
        this.writeDatabase(replica.version, NODE_ID, file);
        return { version: replica.version, size: 0, sha256: sha256(readFileSync(file)) };
      },
      report: async () => {},
      close: async () => {},
      [Symbol.asyncDispose]: async () => {},
    };
  }

  /** The old machine boots, and pays once if the replica lets it. */
  returnOldNode(): void {
    if (this.replica.lease === 1) this.#newest = ++this.replica.version;
  }

  /** Makes a secret and a database where there are none. With the plugin, it ends unless the replica agrees. */
  async start(rescan = 15): Promise<void> {
    if (this.#running !== undefined) return;
    if (!existsSync(this.path('hsm_secret'))) writeFileSync(this.path('hsm_secret'), randomBytes(32));
    appendFileSync(this.path(DATABASE), '');
    const id = deriveNodeId(readFileSync(this.path('hsm_secret'))) ?? '';
    const { version = 0, nodeId = id } = tryReadDatabaseVars(this.path(DATABASE)) ?? {};
    const hasPlugin = /^important-plugin=/m.test(this.#read('config'));
    const { lease = 0 } = JSON.parse(this.#read(SETTINGS_FILE) || '{}');
    if (nodeId !== id || (hasPlugin && (lease < this.replica.lease || version !== this.replica.version))) return;
    if (version === 0) this.#knowsChannels = this.#hasRescanned = false;
    this.#hasRescanned ||= rescan < 0;
    this.writeDatabase(version + 1, id);
    if (hasPlugin) this.#newest = ++this.replica.version;
    await this.listen(id, hasPlugin, rescan);
  }

  async listen(id: string, hasPlugin: boolean, rescan = 15): Promise<void> {
    const server = createServer((socket) =>
      socket
        .on('error', () => {})
        .on('data', (request) =>
          socket.write(`${JSON.stringify({ result: this.#answer(JSON.parse(String(request)).method) })}\n\n`),
        ),
    );
    this.#running = { id, hasPlugin, rescan, server };
    await once(server.listen(this.path('lightning-rpc')), 'listening');
  }

  stop(): void {
    this.#running?.server.close();
    this.#running = undefined;
  }

  async startForRun(): Promise<void> {
    const harm = this.#running === undefined ? this.#explainUnfit() : undefined;
    if (harm !== undefined) this.#harms.push(`started, but ${harm}`);
    await this.start();
  }

  backUp(): void {
    const harm = this.explainNotRecovered();
    if (harm !== undefined) this.#harms.push(`backed up, but ${harm}`);
  }

  async doByHand(step: string): Promise<void> {
    if (step === 'stop-node' || step === 'rescan') this.stop();
    if (step === 'start-node' || step === 'rescan') await this.start(step === 'rescan' ? -1 : 15);
    if (step === 'database') await restoreDatabase(this.ctx, { args: listFolderArgs(this.#folder, []) });
  }

  followAdvice(advice: string): void {
    if (advice.includes('--set-aside')) this.maySetAside = true;
    if (advice.includes('Stop lightningd')) this.stop();
    if (/move (it|the database( here)?) away/i.test(advice)) rmSync(this.path(DATABASE));
  }

  listHarms(): readonly string[] {
    return this.#harms;
  }

  explainNotRecovered(): string | undefined {
    if (this.#running?.id !== NODE_ID) return 'the node does not run';
    if (!this.replica.isLost) return this.#running.hasPlugin ? this.#explainUnfit() : 'it has no plugin';
    if (!this.#knowsChannels) return 'it does not know its channels';
    return this.#hasRescanned ? this.#explainUnfit() : 'it does not know its coins';
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.stop();
  }

  #explainUnfit(): string | undefined {
    if (this.#read('hsm_secret') !== SECRET.toString('latin1')) return 'it lacks its secret';
    const { version = 0 } = tryReadDatabaseVars(this.path(DATABASE)) ?? {};
    // A new database stays far below the versions of the old one.
    if (this.replica.isLost) return version < 50 ? undefined : 'its database is an old one';
    if (version !== this.#newest) return `its database has version ${version}, not ${this.#newest}`;
    const { lease } = JSON.parse(this.#read(SETTINGS_FILE));
    return lease > 1 && lease === this.replica.lease ? undefined : 'another copy can pay';
  }

  #read(name: string): string {
    return existsSync(this.path(name)) ? readFileSync(this.path(name), 'latin1') : '';
  }

  #answer(method: string): object {
    const { id, hasPlugin, rescan } = this.#running ?? {};
    if (method === 'emergencyrecover') this.#knowsChannels = existsSync(this.path('emergency.recover'));
    const answers: Record<string, object> = {
      getinfo: { id, version: 'model' },
      getemergencyrecoverdata: { filedata: '0a'.repeat(200), backed_up_channel_ids: ['a'] },
      plugin: { plugins: hasPlugin ? [{ name: PLUGIN_LINE }] : [] },
      listconfigs: { configs: { rescan: { value_int: rescan } } },
      listpeerchannels: { channels: [] },
    };
    return this.answers[method] ?? answers[method] ?? {};
  }
}
