import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { DatabaseSync } from 'node:sqlite';
import { computePublicKeyPin, generatePrivateKey } from '#ledgers/lightning/replication/identity.ts';
import { listLogFiles } from '#ledgers/lightning/replication/log/files.ts';
import { serializeMessage } from '#ledgers/lightning/replication/plugin/messages.ts';
import { writeSettings } from '#ledgers/lightning/replication/plugin/settings.ts';
import { pollUntilDefined } from '../../support/processes.ts';
import { OtherDisk } from './other-disk.ts';
import { SCHEMA } from './statements.ts';

const DIST = join(import.meta.dirname, '../../../dist');

/** Build the statements of a change of about so many bytes. Random hexadecimal text compresses like a node's. */
export const LARGE_CHANGES = {
  'one statement': (bytes: number) => [buildInsert(randomBytes(bytes / 2).toString('hex'))],
  'small statements': (bytes: number) => {
    const text = randomBytes(bytes / 4).toString('hex');
    return Array.from({ length: bytes / 80 }, (_, n) => buildInsert(text.slice(n * 38, (n + 1) * 38)));
  },
} as const;

const buildInsert = (text: string): string => `INSERT INTO invoices (text) VALUES ('${text}')`;

/** In bytes. */
export interface Memory {
  /** The sum of the processes' resident sizes. */
  readonly resident: number;
  /** The sum of their peaks. */
  readonly peak: number;
  /** Resident memory with the pages of Node's program, which the processes share, counted once. */
  readonly distinct: number;
}

export function readMemory(pids: readonly number[]): Memory {
  const statuses = pids.map((pid) => readFileSync(`/proc/${pid}/status`, 'utf8'));
  const readField = (name: string) =>
    statuses.map((status) => Number(new RegExp(`${name}:\\s+(\\d+)`).exec(status)?.[1]) * 1024);
  const sumField = (name: string) => readField(name).reduce((sum, bytes) => sum + bytes);
  const distinct = sumField('RssAnon') + Math.max(...readField('RssFile'));
  return { resident: sumField('VmRSS'), peak: sumField('VmHWM'), distinct };
}

export interface MeasuredNodeOptions {
  /** More arguments of `lightning replica`, and its environment. */
  readonly replicaArgs?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** Lets the node continue without its replica. */
  readonly maySpool?: boolean;
}

/** Drives the built plugin as lightningd does, with the built replica, but keeps no database up to date. */
export class MeasuredNode implements AsyncDisposable {
  readonly #folder: string;
  readonly #replica: ChildProcessWithoutNullStreams;
  readonly #plugin: ChildProcessWithoutNullStreams;
  readonly #answers: AsyncIterator<string>;
  readonly #spoolDisk = new OtherDisk();
  #version = 0;

  private constructor(folder: string, replica: ChildProcessWithoutNullStreams) {
    this.#folder = folder;
    this.#spoolDisk.linkAsSpool(folder);
    this.#replica = replica;
    this.#plugin = spawn(process.execPath, [join(DIST, 'ledgerhold-lightning-plugin.js')], { cwd: folder });
    this.#plugin.stderr.pipe(process.stderr, { end: false });
    this.#answers = createInterface(this.#plugin.stdout)[Symbol.asyncIterator]();
  }

  /** Resolves when the replica has the first change. */
  static async start({ replicaArgs = [], env, maySpool }: MeasuredNodeOptions = {}): Promise<MeasuredNode> {
    const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-measured-'));
    const key = generatePrivateKey();
    const args = ['--node', `alice=${computePublicKeyPin(key)}`, '--listen', '127.0.0.1:0', ...replicaArgs];
    const replica = spawn(process.execPath, [join(DIST, 'ledgerhold.js'), 'lightning', 'replica', ...args], {
      cwd: folder,
      env: { HOME: folder, AWS_EC2_METADATA_DISABLED: 'true', ...env },
    });
    let printed = '';
    for (const stream of [replica.stdout, replica.stderr])
      stream.on('data', (chunk: Buffer) => (printed += chunk.toString()));
    const [, port, pin = ''] = await pollUntilDefined(async () => {
      if (replica.exitCode !== null) throw new Error(printed);
      return /127\.0\.0\.1:(\d+)=(\w{64})/.exec(printed) ?? undefined;
    }, 'the address of the replica');
    await writeSettings(folder, {
      node: 'alice',
      key,
      lease: 1,
      replica: { host: '127.0.0.1', port: Number(port), pin },
      ...(maySpool === true && { spool: { afterSeconds: 1, megabytes: 1000 } }),
    });
    // The worker reads the node's id from it.
    using database = new DatabaseSync(join(folder, 'lightningd.sqlite3'));
    database.exec(SCHEMA.join(';'));
    const node = new MeasuredNode(folder, replica);
    await node.#request('getmanifest', {});
    await node.change(SCHEMA);
    await node.#request('init', {});
    return node;
  }

  /** Resolves when the plugin lets the node continue. */
  async change(statements: readonly string[]): Promise<void> {
    const counter = `UPDATE vars SET intval = intval + 1 WHERE name = 'data_version' AND intval = ${this.#version}`;
    this.#version += 1;
    const answer = await this.#request('db_write', { data_version: this.#version, writes: [...statements, counter] });
    if (!answer.includes('"continue"')) throw new Error(answer);
  }

  readPluginMemory(): Memory {
    const { pid = 0 } = this.#plugin;
    return readMemory([pid, Number(readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8'))]);
  }

  readReplicaMemory(): Memory {
    return readMemory([this.#replica.pid ?? 0]);
  }

  /** Makes small changes until a snapshot has everything so far. Needs a `--compact-at` below the newest change. */
  async waitForSnapshot(): Promise<void> {
    const version = this.#version;
    const folder = join(this.#folder, 'lightning-replica/alice');
    await pollUntilDefined(async () => {
      if ((listLogFiles(folder).snapshot?.version ?? 0) >= version) return true;
      await this.change([]);
      return undefined;
    }, 'a snapshot');
  }

  async killReplica(): Promise<void> {
    if (this.#replica.kill('SIGKILL')) await once(this.#replica, 'close');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#plugin.stdin.end();
    if (this.#plugin.exitCode === null && this.#plugin.signalCode === null) await once(this.#plugin, 'close');
    await this.killReplica();
    this.#spoolDisk[Symbol.dispose]();
    rmSync(this.#folder, { recursive: true });
  }

  async #request(method: string, params: object): Promise<string> {
    const id = `cln:${method}#${this.#version}`;
    this.#plugin.stdin.write(serializeMessage({ id, method, params }));
    for (;;) {
      const line = await this.#answers.next();
      if (line.done === true) throw new Error('the plugin has ended');
      if (line.value.includes(id)) return line.value;
    }
  }
}
