import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connectReplica } from '#ledgers/lightning/replication/connect.ts';
import { computePublicKeyPin, generatePrivateKey } from '#ledgers/lightning/replication/identity.ts';
import { type PluginSettings, readSettings, writeSettings } from '#ledgers/lightning/replication/plugin/settings.ts';
import { ModelNode } from './node.ts';
import { OtherDisk } from './other-disk.ts';
import { type PluginProcess, startPlugin } from './plugin-process.ts';
import { type ReplicaProcess, spawnReplica } from './replica-process.ts';

/** A model node with the real plugin and a replica, in processes of their own. Its folder ends with its scope. */
export class GuardedNode implements AsyncDisposable {
  readonly folder: string = mkdtempSync(join(tmpdir(), 'ledgerhold-guarded-'));
  readonly node: ModelNode;
  readonly #plugins: PluginProcess[] = [];
  readonly #replicaKey: string = generatePrivateKey();
  readonly #key: string = generatePrivateKey();
  readonly #spool: PluginSettings['spool'];
  readonly #spoolDisk = new OtherDisk();
  #replica: ReplicaProcess | undefined;

  private constructor(spool: PluginSettings['spool']) {
    this.#spool = spool;
    mkdirSync(join(this.folder, 'regtest'));
    this.#spoolDisk.linkAsSpool(join(this.folder, 'regtest'));
    this.node = new ModelNode({
      file: join(this.folder, 'regtest/lightningd.sqlite3'),
      startPlugin: () => {
        const plugin = startPlugin(join(this.folder, 'regtest'));
        this.#plugins.push(plugin);
        return plugin;
      },
    });
  }

  /** With `spool` the node may continue without its replica. */
  static async create(spool?: PluginSettings['spool']): Promise<GuardedNode> {
    const guarded = new GuardedNode(spool);
    await guarded.startReplica();
    return guarded;
  }

  /** The most recently started plugin. */
  get plugin(): PluginProcess {
    const plugin = this.#plugins.at(-1);
    if (plugin === undefined) throw new Error('the node has not started its plugin');
    return plugin;
  }

  /** Starts the replica on a free port, and writes that port to the plugin's settings. */
  async startReplica(): Promise<void> {
    const folder = join(this.folder, 'replica');
    this.#replica = await spawnReplica({ folder, key: this.#replicaKey, nodeKey: this.#key, journalSize: 2 ** 20 });
    const replica = { host: '127.0.0.1', port: this.#replica.port, pin: computePublicKeyPin(this.#replicaKey) };
    await writeSettings(join(this.folder, 'regtest'), {
      node: 'alice',
      key: this.#key,
      lease: 1,
      replica,
      ...(this.#spool && { spool: this.#spool }),
    });
  }

  async killReplica(): Promise<void> {
    await this.#replica?.kill();
    this.#replica = undefined;
  }

  /** Restores the newest database to a new file. */
  async restore(): Promise<string> {
    const { replica, ...own } = await readSettings(join(this.folder, 'regtest'));
    if (replica === undefined) throw new Error('the settings name no replica');
    const connection = await connectReplica({ ...replica, ...own, lease: 0 });
    const file = join(this.folder, 'restored.sqlite3');
    await connection.download(file);
    await connection.close();
    return file;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.node.close();
    for (const plugin of this.#plugins) plugin.kill();
    await Promise.all(this.#plugins.map(({ ended }) => ended));
    await this.killReplica();
    this.#spoolDisk[Symbol.dispose]();
    rmSync(this.folder, { recursive: true });
  }
}
