import { DatabaseSync } from 'node:sqlite';
import {
  createMessageSplitter,
  parseMessage,
  serializeMessage,
} from '#ledgers/lightning/replication/plugin/messages.ts';
import type { Worker } from '#ledgers/lightning/replication/plugin/supervisor.ts';

export interface ModelNodeOptions {
  /** The database's file, or `:memory:`. */
  readonly file: string;
  /** Starts the plugin, as `important-plugin` does. */
  readonly startPlugin: () => Worker;
  /** Sees each request before it is sent. */
  readonly sends?: (request: string) => void;
}

/** The model has aborted, as lightningd does: nothing of the change is in its database. */
export class NodeAborted extends Error {
  override readonly name = 'NodeAborted';
}

interface Answer {
  readonly id?: string;
  readonly result?: { readonly result?: unknown; readonly hooks?: unknown; readonly subscriptions?: readonly string[] };
}

/**
 * A model of lightningd: a real database, whose every change goes through a plugin first. `recordings.test.ts` compares
 * it with a real node.
 */
export class ModelNode {
  readonly #options: ModelNodeOptions;
  readonly #database: DatabaseSync;
  readonly #waiting = new Map<string, PromiseWithResolvers<Answer>>();
  #plugin: Worker | undefined;
  #ids = 19;
  #version: number;
  #subscriptions: readonly string[] = [];
  /** What the plugin wrote to the log. */
  readonly log: string[] = [];
  /** Number of unsolicited or duplicate responses. */
  strays = 0;
  /** The newest version for which the plugin has said `continue`. */
  answered = 0;

  constructor(options: ModelNodeOptions) {
    this.#options = options;
    this.#database = new DatabaseSync(options.file);
    // Syncing only protects against power loss, which tests stage by putting a journal back.
    this.#database.exec('PRAGMA synchronous = OFF; PRAGMA foreign_keys = ON;');
    this.#version = readDataVersion(this.#database);
  }

  get database(): DatabaseSync {
    return this.#database;
  }

  /** The committed `data_version` of the database. */
  get version(): number {
    return this.#version;
  }

  /** Starts the plugin and asks for its manifest. Changes may follow at once; `init` comes later. */
  async start(): Promise<void> {
    const plugin = this.#options.startPlugin();
    this.#plugin = plugin;
    this.#ids = 19;
    const cut = createMessageSplitter();
    plugin.output.on('data', (chunk: Buffer) => {
      if (this.#plugin === plugin) for (const message of cut(chunk)) this.#take(message);
    });
    plugin.input.on('error', () => {});
    void plugin.ended.then((reason) => {
      if (this.#plugin === plugin) this.kill(`the plugin ended: ${reason}`);
    });
    const { result } = await this.#call('getmanifest', { 'allow-deprecated-apis': true });
    if (JSON.stringify(result?.hooks) !== '[{"name":"db_write"}]') throw new NodeAborted('the plugin wants no changes');
    this.#subscriptions = result?.subscriptions ?? [];
  }

  async init(): Promise<void> {
    await this.#call('init', { options: {}, configuration: { network: 'regtest', startup: true } });
  }

  /**
   * One transaction: it is committed when the plugin says `continue`. Rejects with `NodeAborted` if it says anything else,
   * or ends, or the node is killed. `isKilled`: it is killed after the answer, and before the commit.
   */
  async change(statements: readonly string[], isKilled = false): Promise<void> {
    const before = this.version;
    const after = (before + 1) >>> 0;
    const bump = `UPDATE vars SET intval = intval + 1 WHERE name = 'data_version' AND intval = ${before}`;
    try {
      this.#database.exec('BEGIN');
      for (const statement of [...statements, bump]) this.#database.exec(statement);
      await this.#hook(after, [...statements, bump]);
      if (isKilled) return this.kill();
      this.#database.exec('COMMIT');
      this.#version = after;
    } catch (error) {
      if (error instanceof NodeAborted) throw error;
      // Such as a full disk.
      this.kill();
      throw new NodeAborted('the database cannot be written', { cause: error });
    } finally {
      if (this.#database.isTransaction) this.#database.exec('ROLLBACK');
    }
  }

  /** Runs a PRAGMA between transactions, as some migrations do. The hook gets the previous change's version. */
  async pragma(statement: string): Promise<void> {
    this.#database.exec(statement);
    await this.#hook(this.version, [statement]);
  }

  /** Begins to stop: a plugin that subscribes to `shutdown` is notified, and any other is dropped. */
  shutDown(): void {
    if (this.#subscriptions.includes('shutdown'))
      this.#plugin?.input.write(serializeMessage({ method: 'shutdown', params: { shutdown: {} } }));
    else this.kill();
  }

  /** Kills the node and rejects its pending calls. The plugin exits when its stdin closes. */
  kill(reason = 'the node was killed'): void {
    const plugin = this.#plugin;
    this.#plugin = undefined;
    plugin?.input.end();
    for (const { reject } of this.#waiting.values()) reject(new NodeAborted(reason));
    this.#waiting.clear();
  }

  get isRunning(): boolean {
    return this.#plugin !== undefined;
  }

  close(): void {
    this.kill();
    this.#database.close();
  }

  async #hook(version: number, writes: readonly string[]): Promise<void> {
    const answer = await this.#call('db_write', { data_version: version, writes });
    if (answer.result?.result === 'continue') {
      this.answered = version;
      return;
    }
    this.kill();
    throw new NodeAborted(`the plugin returned failed db_write: ${JSON.stringify(answer)}`);
  }

  async #call(method: string, params: unknown): Promise<Answer> {
    const plugin = this.#plugin;
    if (plugin === undefined) throw new NodeAborted('the node does not run');
    this.#ids += 1;
    const id = `cln:${method}#${this.#ids}`;
    const answer = Promise.withResolvers<Answer>();
    this.#waiting.set(id, answer);
    const request = JSON.stringify({ jsonrpc: '2.0', id, method, params });
    this.#options.sends?.(request);
    plugin.input.write(`${request}\n\n`);
    return answer.promise;
  }

  #take(message: Buffer): void {
    const { id, method, params } = parseMessage(message);
    if (method === 'log') {
      this.log.push((params as { readonly message: string }).message);
      return;
    }
    const answered = this.#waiting.get(String(id));
    this.#waiting.delete(String(id));
    if (answered === undefined) this.strays += 1;
    else answered.resolve(parseMessage(message) as Answer);
  }
}

function readDataVersion(database: DatabaseSync): number {
  if (database.prepare("SELECT 1 FROM sqlite_schema WHERE name = 'vars'").get() === undefined) return 0;
  return Number(database.prepare("SELECT intval FROM vars WHERE name = 'data_version'").get()?.['intval'] ?? 0);
}
