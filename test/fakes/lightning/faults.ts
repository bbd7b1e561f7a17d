import { execFileSync } from 'node:child_process';
import {
  appendFileSync,
  closeSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
  statSync,
  writeSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { setImmediate as turn } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { connectReplica, type Replica } from '#ledgers/lightning/replication/connect.ts';
import { WriteRefused } from '#ledgers/lightning/replication/errors.ts';
import { computePublicKeyPin, generatePrivateKey } from '#ledgers/lightning/replication/identity.ts';
import { decodeConsecutiveBatches, encodeBatch } from '#ledgers/lightning/replication/log/batch.ts';
import { getLogPath, listLogFiles } from '#ledgers/lightning/replication/log/files.ts';
import { encodeRecord, RECORD, RECORD_HEADER_BYTES } from '#ledgers/lightning/replication/log/record.ts';
import { serializeMessage } from '#ledgers/lightning/replication/plugin/messages.ts';
import { synchronizeReplica } from '#ledgers/lightning/replication/plugin/open-replica.ts';
import type { ReplicaConnection } from '#ledgers/lightning/replication/plugin/persistent-connection.ts';
import { getSpoolFolder, readSpoolSummary } from '#ledgers/lightning/replication/plugin/spool.ts';
import { Spooling, type SpoolReplica } from '#ledgers/lightning/replication/plugin/spooling.ts';
import type { Worker } from '#ledgers/lightning/replication/plugin/supervisor.ts';
import type { AnyWrite, NodeReport } from '#ledgers/lightning/replication/ports.ts';
import type { ReplicaServer } from '#ledgers/lightning/replication/replica/server.ts';
import type { RestoreSourceName } from '#ledgers/lightning/replication/restore/decide.ts';
import { restoreNewestDatabase } from '#ledgers/lightning/replication/restore/restore.ts';
import { packStatements } from '#ledgers/lightning/replication/statements.ts';
import { createSeededRandom, type SeededRandom } from '../../support/seeded-random.ts';
import { dumpDatabaseContents } from './contents.ts';
import { FlakyProxy } from './flaky-proxy.ts';
import { ModelNode, NodeAborted } from './node.ts';
import { startInProcessPlugin, startInProcessWorker, type WorkerLifecycle } from './plugin.ts';
import { startReplica } from './replica.ts';
import { SCHEMA } from './statements.ts';

/** Counts of invariant violations. All must be 0. */
export interface Violations {
  /** Changes that were answered with `continue`, and are not in the restored database. */
  lost: number;
  /** Changes in the restored database that the node neither has committed nor is about to. */
  replayed: number;
  /** Restored databases that are older than the newest answer. */
  older: number;
  /** Restored databases that differ from the node's in anything else. */
  different: number;
  /** Nodes that went on though they must not: with an old database, as a second one, or after a restore. */
  unstopped: number;
  /** Answers that lightningd got twice. */
  twice: number;
}

export interface Report {
  readonly faults: Readonly<Record<string, number>>;
  readonly changes: number;
  readonly restores: number;
  readonly harm: Readonly<Violations>;
}

/** One in this many faults is a slow one. */
const FAULTS_PER_SLOW_FAULT = 25;

interface Running {
  readonly node: ModelNode;
  /** The node's home folder, which contains its spool. */
  readonly home: string;
  /** The worker that its plugin currently runs. */
  worker?: Worker;
  plugin?: Worker;
  /** The newest request of the node. */
  request?: string;
}

/** Simulates one node and its replica under random faults. The seed determines all choices. */
export class FaultSimulation {
  readonly #random: SeededRandom;
  readonly #folder = mkdtempSync(join(tmpdir(), 'ledgerhold-faults-'));
  readonly #replicaKey = generatePrivateKey();
  readonly #nodeKey = generatePrivateKey();
  readonly #line: FlakyProxy;
  readonly #compactAt: number;
  readonly #isCareless: boolean;
  /** Whether the node may go on without its replica. */
  readonly #maySpool: boolean;
  readonly #now = Date.now;
  #replica: ReplicaServer | undefined;
  #replicaFolder: string = join(this.#folder, 'replica');
  #alice: Running;
  #lease = 1;
  #isSentTwice = false;
  #files = 0;
  #tag = 0;
  /** The change that the node has sent but not committed. The node repeats it, which leaves it where `check` would. */
  #pending: { readonly tag: number; readonly statements: readonly string[]; isAnswered: boolean } | undefined;
  readonly #faults: Record<string, number> = {};
  readonly #harm: Violations = { lost: 0, replayed: 0, older: 0, different: 0, unstopped: 0, twice: 0 };
  #changes = 0;
  #restores = 0;

  private constructor(
    random: SeededRandom,
    line: FlakyProxy,
    { isCareless, maySpool }: Record<'isCareless' | 'maySpool', boolean>,
  ) {
    this.#isCareless = isCareless;
    this.#random = random;
    this.#line = line;
    this.#compactAt = random.chance(0.2) ? 5000 : 2 ** 30;
    this.#maySpool = maySpool;
    this.#alice = this.#nodeOf(':memory:', this.#newHome());
  }

  /**
   * Injects this many faults, and restores at least once. With an odd seed the node may continue without its replica.
   * With `isCareless` the plugin does not wait for the replica.
   */
  static async live(seed: number, faults: number, isCareless = false): Promise<Report> {
    const random = createSeededRandom(seed);
    const maySpool = !isCareless && seed % 2 === 1;
    const life = new FaultSimulation(random, await FlakyProxy.open(random), { isCareless, maySpool });
    try {
      await life.#startReplica();
      await life.#alice.node.start();
      await life.#alice.node.change([...SCHEMA, 'CREATE TABLE changes (tag INTEGER PRIMARY KEY, text TEXT)']);
      const often = Object.entries(life.#often);
      const seldom = Object.entries(life.#seldom);
      if (life.#maySpool) {
        often.push(['replica away for many changes', () => life.#changeAlone()]);
        seldom.push(['node lost while the replica was away', () => life.#loseNode()]);
      }
      for (let met = 0; met < faults; met += 1) {
        // Slow faults rotate, so that a short run covers them all.
        const slow =
          met % FAULTS_PER_SLOW_FAULT === FAULTS_PER_SLOW_FAULT - 1
            ? seldom[Math.floor(met / FAULTS_PER_SLOW_FAULT) % seldom.length]
            : undefined;
        const [name, meet] = slow ?? random.one(often);
        life.#faults[name] = (life.#faults[name] ?? 0) + 1;
        if (!life.#alice.node.isRunning) await life.#alice.node.start();
        await meet();
      }
      if (!life.#alice.node.isRunning) await life.#alice.node.start();
      if (life.#maySpool) await life.#loseNode();
      else await life.#restore();
    } catch (error) {
      // The replica has noticed the changes that it lacks, and refuses the restore.
      if (!isCareless || !(error instanceof WriteRefused)) throw error;
      life.#harm.lost += 1;
    } finally {
      await life.#end();
    }
    return { faults: life.#faults, changes: life.#changes, restores: life.#restores, harm: life.#harm };
  }

  /** Fast faults. Each makes at least one database change. */
  readonly #often: Readonly<Record<string, () => Promise<void>>> = {
    'worker killed': () => this.#changeWhile(() => this.#alice.worker?.kill()),
    'plugin killed': () => this.#changeWhile(() => this.#alice.plugin?.kill()),
    'node killed before the answer': () => this.#changeWhile(() => this.#alice.node.kill()),
    'node killed before the commit': () => this.#change(true),
    'node killed after the commit': async () => {
      await this.#change();
      this.#alice.node.kill();
    },
    'replica restarted': () => this.#changeWhile(() => this.#restartReplica()),
    'replica killed in a write': () => this.#changeWhile(() => this.#crashReplica()),
    'request lost': () => this.#changeOver('request'),
    'answer lost': () => this.#changeOver('answer'),
    'request sent twice': async () => {
      this.#isSentTwice = true;
      await this.#change();
      this.#isSentTwice = false;
    },
    'answer given twice': async () => {
      await this.#change();
      const { id } = JSON.parse(this.#alice.request ?? '{}') as { readonly id?: string };
      (this.#alice.worker?.output as NodeJS.WritableStream | undefined)?.write(
        serializeMessage({ id, result: { result: 'continue' } }),
      );
    },
    'clock changed': async () => {
      const days = this.#random.below(2000) - 1000;
      Date.now = () => this.#now() + days * 86_400_000;
      await this.#change();
    },
  };

  /** Slow faults. */
  readonly #seldom: Readonly<Record<string, () => Promise<void>>> = {
    'disk full': () => this.#changeOnFullDisk(),
    'second node with the same id': () => this.#startSecondNode(),
    'old database started': () => this.#startOldDatabase(),
    'restored while the old node lives': () => this.#restoreBesideTheOld(),
  };

  #createChange() {
    this.#tag += 1;
    const tag = this.#tag;
    const statements = [`INSERT INTO changes VALUES (${tag}, '; ${'x'.repeat(this.#random.below(300))}')`];
    if (this.#random.chance(0.3)) statements.push(`DELETE FROM invoices WHERE id = ${this.#random.below(tag)};`);
    if (this.#random.chance(0.3)) statements.push(`INSERT INTO invoices (text) VALUES ('${tag}')`);
    return { tag, statements, isAnswered: false };
  }

  async #change(isKilled = false): Promise<void> {
    const change = (this.#pending ??= this.#createChange());
    const { node } = this.#alice;
    const version = node.version + 1;
    await node.change(change.statements, isKilled).catch(ignoreNodeAbort);
    if (node.answered !== version) return;
    this.#changes += 1;
    change.isAnswered = true;
    if (node.version !== version) return;
    this.#pending = undefined;
    if (this.#random.chance(0.05)) await node.pragma('PRAGMA foreign_keys = ON;').catch(() => {});
  }

  /** The fault comes at any moment of the change, or shortly after it. */
  async #changeWhile(meet: () => unknown): Promise<void> {
    const changed = this.#change();
    for (let left = this.#random.below(40); left > 0; left -= 1) await turn();
    await meet();
    await changed;
  }

  async #changeOver(cuts: 'request' | 'answer'): Promise<void> {
    this.#line.cuts = cuts;
    await this.#change();
  }

  /** No file of this process may grow beyond a limit, so a part of the write is stored, as on a real full disk. */
  async #changeOnFullDisk(): Promise<void> {
    const limit = (bytes: number | 'unlimited') =>
      execFileSync('prlimit', ['--pid', String(process.pid), `--fsize=${bytes}:`]);
    await this.#change();
    const ignore = () => {};
    process.on('SIGXFSZ', ignore);
    // The remaining space is too small for any complete record.
    limit(statSync(this.#newestLog()).size + this.#random.below(RECORD_HEADER_BYTES));
    try {
      await this.#changeWhile(() => limit('unlimited'));
    } finally {
      limit('unlimited');
      process.off('SIGXFSZ', ignore);
    }
  }

  async #startSecondNode(): Promise<void> {
    await this.#change();
    if (this.#alice.node.isRunning) await this.#mustStop(this.#nodeOf(this.#copy(), this.#newHome()));
  }

  async #startOldDatabase(): Promise<void> {
    const old = this.#copy();
    // It lacks only the newest change, as after a power cut.
    for (const before = this.#alice.node.version; this.#alice.node.version === before;) {
      if (!this.#alice.node.isRunning) await this.#alice.node.start();
      await this.#change();
    }
    this.#alice.node.kill();
    await this.#alice.plugin?.ended;
    await this.#mustStop(this.#nodeOf(old, this.#alice.home));
  }

  async #restoreBesideTheOld(): Promise<void> {
    await this.#change();
    const old = this.#alice;
    // Wait for the spool to drain: as documented, restoring earlier yields an old state.
    while (this.#spooled(old) > 0) await turn();
    await using connection = await this.#connectRestore();
    this.#lease = await connection.takeOver();
    await connection.endSpool((await connection.newest()) ?? 0);
    const file = await this.#restore();
    if (old.node.isRunning) await this.#mustStop(old);
    else old.node.close();
    this.#goOnWith(file);
  }

  /** The restored node is the only one now. */
  #goOnWith(file: string): void {
    this.#alice = this.#nodeOf(file, dirname(file));
    this.#pending = undefined;
  }

  #spooled({ home }: Running): number {
    return readSpoolSummary(getSpoolFolder(home, 'alice'))?.changes ?? 0;
  }

  /** The replica goes away, and comes back after the fault. Meanwhile the plugin, its worker and the node can end, too. */
  async #changeAlone(): Promise<void> {
    await this.#change();
    await this.#replica?.close();
    this.#replica = undefined;
    const alice = this.#alice;
    for (let left = 1 + this.#random.below(5); left > 0 && alice.node.isRunning; left -= 1) {
      if (this.#random.chance(0.2)) alice.worker?.kill();
      await this.#change(this.#random.chance(0.1));
    }
    if (this.#random.chance(0.3)) alice.node.kill();
    if (!alice.node.isRunning) {
      await alice.plugin?.ended;
      this.#tearSpool();
    }
    await this.#startReplica();
  }

  /** Loses the node's machine. Only the disk with the spool survives. */
  async #loseNode(): Promise<void> {
    await this.#changeAlone();
    const old = this.#alice;
    const file = await this.#restoreWithSpool();
    await this.#mustStop(old);
    this.#goOnWith(file);
  }

  /** Appends a partial record to the spool, as an unacknowledged change would leave it. */
  #tearSpool(): void {
    const folder = getSpoolFolder(this.#alice.home, 'alice');
    const statements = packStatements(["INSERT INTO invoices (text) VALUES ('never answered')"]);
    const { bytes } = encodeRecord(RECORD.write, this.#alice.node.version + 1, statements);
    appendFileSync(
      getLogPath(folder, listLogFiles(folder).logs.at(-1) ?? 1),
      bytes.subarray(0, this.#random.below(bytes.length)),
    );
  }

  /** Restores as the command does, first without the spool of the old node. Resolves to the new database. */
  async #restoreWithSpool(): Promise<string> {
    this.#alice.node.kill();
    await this.#alice.plugin?.ended;
    const home = this.#newHome();
    const to = join(home, 'lightningd.sqlite3');
    const restore = (...lost: RestoreSourceName[]) =>
      restoreNewestDatabase({
        connect: (lease = 0) => this.#connect(lease),
        others: [],
        lost,
        to,
        saveLease: async (lease) => {
          this.#lease = lease;
        },
      });
    this.#line.cuts = undefined;
    for (const lost of [[], ['spool']] as const)
      if ((await restore(...lost)).kind === 'restored') {
        this.#harm.older += 1;
        rmSync(to);
      }
    cpSync(join(this.#alice.home, 'ledgerhold-spool'), join(home, 'ledgerhold-spool'), { recursive: true });
    const restored = await restore();
    if (restored.kind !== 'restored') throw new Error(`nothing was restored: ${restored.why}`);
    this.#restores += 1;
    this.#judge(to, restored.version);
    return to;
  }

  /** Tries a change on a stale or duplicate node, and counts a violation if it commits. */
  async #mustStop({ node }: Running): Promise<void> {
    const before = node.version;
    if (!node.isRunning) await node.start();
    await node.change(["INSERT INTO invoices (text) VALUES ('of the wrong node')"]).catch(ignoreNodeAbort);
    if (node.version !== before) this.#harm.unstopped += 1;
    node.close();
  }

  /** Restores as an operator does, and compares the database with the node's. */
  async #restore(): Promise<string> {
    const restored = join(this.#newHome(), 'lightningd.sqlite3');
    await using connection = await this.#connectRestore();
    const { version } = await connection.download(restored);
    this.#restores += 1;
    this.#judge(restored, version);
    return restored;
  }

  #judge(file: string, version: number): void {
    const { node } = this.#alice;
    this.#harm.twice += node.strays;
    node.strays = 0;
    const database = new DatabaseSync(file, { readOnly: true });
    const readTags = (of: DatabaseSync) =>
      of
        .prepare('SELECT tag FROM changes')
        .all()
        .map(({ tag }) => Number(tag));
    const found = new Set(readTags(database));
    const committed = new Set(readTags(node.database));
    const { tag: pending, isAnswered = false } = this.#pending ?? {};
    // The newest change may be there though the node has not committed it, and must be if it was answered.
    const more = [...found].filter((tag) => !committed.has(tag));
    this.#harm.lost += [...committed, ...(isAnswered ? [pending ?? 0] : [])].filter((tag) => !found.has(tag)).length;
    this.#harm.replayed += more.filter((tag) => tag !== pending).length;
    if (version < node.version + (isAnswered ? 1 : 0)) this.#harm.older += 1;
    if (more.length === 0 && !isDeepStrictEqual(dumpDatabaseContents(database), dumpDatabaseContents(node.database))) {
      this.#harm.different += 1;
    }
    database.close();
  }

  #nodeOf(file: string, home: string): Running {
    const lease = this.#lease;
    const policy = this.#maySpool ? { afterMs: 0, maxBytes: 1e9 } : undefined;
    const place = { folder: getSpoolFolder(home, 'alice'), replica: computePublicKeyPin(this.#replicaKey), policy };
    const startWorker = (isCompared: boolean): Worker => {
      const spooling = new Spooling(async () => place, isCompared);
      const open = (life: WorkerLifecycle, report: NodeReport) => this.#open(lease, life, spooling, report);
      running.worker = startInProcessWorker({ open, pause: () => turn(), spooling });
      return running.worker;
    };
    const startPlugin = (): Worker => {
      running.plugin = startInProcessPlugin({ startWorker, pause: () => turn() });
      return running.plugin;
    };
    const sends = (request: string): void => {
      running.request = request;
    };
    const running: Running = { home, node: new ModelNode({ file, startPlugin, sends }) };
    return running;
  }

  async #open(
    lease: number,
    { unlessKilled, onKill }: WorkerLifecycle,
    spooling: Spooling,
    report: NodeReport,
  ): Promise<ReplicaConnection> {
    const replica = await this.#connect(lease);
    onKill(() => replica.close());
    const append = async (write: AnyWrite): Promise<void> => {
      if (this.#isCareless) return void replica.append(write).catch(() => {});
      await replica.append(write);
      if (this.#isSentTwice) await replica.append(write);
    };
    const greets: SpoolReplica = {
      ended: replica.ended,
      newest: () => unlessKilled(replica.newest()),
      status: () => unlessKilled(replica.status()),
      report: (each) => unlessKilled(replica.report(each)),
      allowSpool: (id) => unlessKilled(replica.allowSpool(id)),
      endSpool: (version) => unlessKilled(replica.endSpool(version)),
      append: (write) => unlessKilled(append(write)),
      close: () => replica.close(),
    };
    return synchronizeReplica(greets, spooling, report);
  }

  #connect(lease: number): Promise<Replica> {
    const address = { host: '127.0.0.1', port: this.#line.port, pin: computePublicKeyPin(this.#replicaKey) };
    return connectReplica({ ...address, key: this.#nodeKey, node: 'alice', lease });
  }

  /** Connects for a restore, after clearing any pending connection fault. */
  #connectRestore(): Promise<Replica> {
    this.#line.cuts = undefined;
    return this.#connect(0);
  }

  async #startReplica(): Promise<void> {
    const key = this.#replicaKey;
    const nodeKey = this.#nodeKey;
    const compactAt = this.#compactAt;
    // A small journal, so that its two files rotate often.
    const journalSize = 64 * 1024;
    this.#replica = await startReplica({ folder: this.#replicaFolder, key, nodeKey, compactAt, journalSize });
    this.#line.to = this.#replica.port;
  }

  async #restartReplica(): Promise<void> {
    await this.#replica?.close();
    await this.#startReplica();
  }

  /** Simulates a crash: restarts the replica on a copy of its current files, so no shutdown work is kept. */
  async #crashReplica(): Promise<void> {
    this.#line.cutAll();
    const left = `${this.#newFile()}-replica`;
    cpSync(this.#replicaFolder, left, { recursive: true });
    await this.#replica?.close();
    rmSync(this.#replicaFolder, { recursive: true });
    this.#replicaFolder = left;
    this.#tearWrite();
    await this.#startReplica();
  }

  /** Writes a partial batch to the journal, as a kill or power failure would leave it. */
  #tearWrite(): void {
    const journals = [0, 1].map((n) => {
      const file = join(this.#replicaFolder, `journal-${n}`);
      return { file, batches: decodeConsecutiveBatches(readFileSync(file)).batches };
    });
    const [newest] = journals.sort((a, b) => (b.batches[0]?.epoch ?? 0) - (a.batches[0]?.epoch ?? 0));
    const epoch = newest?.batches[0]?.epoch;
    if (newest === undefined || epoch === undefined) return;
    const position = Buffer.concat(newest.batches.flatMap(encodeBatch)).length;
    const statements = packStatements(["INSERT INTO invoices (text) VALUES ('never answered')"]);
    const { bytes } = encodeRecord(RECORD.write, this.#alice.node.version + 1, statements);
    const entries = [{ file: relative(this.#replicaFolder, this.#newestLog()), position: 0, bytes }];
    const torn = Buffer.concat(encodeBatch({ epoch, number: newest.batches.length, entries }));
    const fd = openSync(newest.file, 'r+');
    writeSync(fd, torn, 0, this.#random.below(bytes.length), position);
    closeSync(fd);
  }

  #newestLog(): string {
    const folder = join(this.#replicaFolder, 'alice');
    return getLogPath(folder, listLogFiles(folder).logs.at(-1) ?? 1);
  }

  /** Creates a home folder for a new simulated machine. */
  #newHome(): string {
    const home = `${this.#newFile()}-home`;
    mkdirSync(home);
    return home;
  }

  #newFile(): string {
    this.#files += 1;
    return join(this.#folder, `${this.#files}.sqlite3`);
  }

  /** The node's database as it is now. */
  #copy(): string {
    const file = this.#newFile();
    this.#alice.node.database.exec(`VACUUM INTO '${file}'`);
    return file;
  }

  async #end(): Promise<void> {
    Date.now = this.#now;
    this.#alice.node.close();
    await this.#alice.plugin?.ended;
    await this.#replica?.close();
    await this.#line.close();
    rmSync(this.#folder, { recursive: true });
  }
}

function ignoreNodeAbort(error: unknown): void {
  if (!(error instanceof NodeAborted)) throw error;
}
