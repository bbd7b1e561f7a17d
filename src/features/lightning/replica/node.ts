import { existsSync, mkdirSync, statSync } from 'node:fs';
import type { FileHandle } from 'node:fs/promises';
import { join } from 'node:path';
import { LedgerholdError } from '../../../core/errors.ts';
import { findNodeId, readDatabaseVars } from '../database-vars.ts';
import { TargetAway, WriteRefused } from '../errors.ts';
import { beginAnew } from '../log/begin-anew.ts';
import { versionsBetween } from '../log/decide.ts';
import { listLog, logFile, removeUnfinished, snapshotFile, UNFINISHED } from '../log/files.ts';
import { removeInSteps } from '../log/in-steps.ts';
import type { Journal } from '../log/journal.ts';
import { WriteLog } from '../log/log.ts';
import type { NewestState, NodeReport, ReplicaStatus } from '../ports.ts';
import { arePragmas } from '../statements.ts';
import { RebuildFailed } from './errors.ts';
import { versionInVault } from './in-vault.ts';
import { LastChange } from './last-change.ts';
import { Lease } from './lease.ts';
import { Mark } from './mark.ts';
import { clearNewerVersion, readNewerVersion, recordNewerVersion } from './newer-version.ts';
import { assertSameNode, readOwner } from './owner.ts';
import { readRestoredVersion, writeRestoredVersion } from './restored-version.ts';
import { Timings } from './timings.ts';
import { Upkeep, type UpkeepOptions } from './upkeep.ts';

/** What a replica keeps of one node, in a folder of its own. */
export class KeptNode {
  readonly name: string;
  readonly upkeep: Upkeep;
  readonly #folder: string;
  readonly #journal: Journal;
  readonly #lease: Lease;
  /** The node may go on without this replica. Then a restore needs its spool, too. */
  readonly #spoolMark: Mark;
  /** The node has stopped at the newest version. */
  readonly #stopMark: Mark;
  readonly #warn: (line: string) => void;
  readonly #timings = new Timings();
  readonly #changed: LastChange;
  #log: WriteLog | LedgerholdError;
  /** The `node_id` of the database. */
  #owner: string | undefined;

  constructor(name: string, folder: string, journal: Journal, options: UpkeepOptions) {
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    removeUnfinished(folder);
    this.name = name;
    this.#folder = folder;
    this.#journal = journal;
    this.#lease = new Lease(folder);
    this.#spoolMark = new Mark(folder, 'may-spool');
    this.#stopMark = new Mark(folder, 'stopped');
    this.#warn = (line) => options.warn(line);
    this.#changed = new LastChange(folder);
    this.#log = openLog(folder, journal);
    this.#owner = readOwner(folder);
    if (this.#log instanceof LedgerholdError) options.warn(this.#log.message);
    this.upkeep = new Upkeep(name, folder, options, () => this.#whole());
  }

  get newest(): number | undefined {
    return this.#whole().newest;
  }

  get committed(): number {
    return this.#whole().committed;
  }

  /** A version that the node has reached and the log lacks. Until a snapshot or the spool brings it, nothing is restored or appended. */
  get newerVersion(): number | undefined {
    const newest = this.#log instanceof WriteLog ? this.#log.newest : undefined;
    return newest === undefined ? undefined : readNewerVersion(this.#folder, newest);
  }

  /** Throws `WriteRefused` if a restore has taken a higher lease. */
  assertLease(lease: number): void {
    if (lease < this.#lease.number)
      throw new WriteRefused(
        `${this.name} was restored on another machine, so this node must not go on`,
        'Never start this node again: its database is old, and would lose the funds of its channels.',
      );
  }

  /** The same before a change. */
  admit(lease: number): void {
    this.assertLease(lease);
    // After the loss of a replica, the new one learns here what the old one knew.
    if (lease > this.#lease.number) this.#lease.raise(lease);
  }

  /** `isSpooled`: the node has made this change while the replica was away, so it does not come from an old database. */
  async append(lease: number, version: number, packed: Buffer, isSpooled = false): Promise<void> {
    const start = performance.now();
    this.admit(lease);
    this.#stopMark.remove();
    // PRAGMAs have the version of the change before them.
    const committed = arePragmas(packed) ? version : (version - 1) >>> 0;
    await this.noteVersion(committed);
    if (!isSpooled) this.#assertNotOlder(committed);
    await this.#whole().append(version, packed);
    this.#owner = findNodeId(packed) ?? this.#owner;
    this.#changed.touch();
    this.#timings.add(performance.now() - start);
    this.upkeep.compactIfLarge();
  }

  /** Rejects with `WriteRefused` if it is about another node, or from one that was restored elsewhere. `lease`: 0 from a reader. */
  async report(lease: number, { nodeId, version, isStopped }: NodeReport): Promise<void> {
    if (nodeId !== undefined) assertSameNode(this.name, this.#owner, nodeId);
    if (lease > 0) this.assertLease(lease);
    if (version === undefined) return;
    await this.noteVersion(version);
    if (isStopped === true && lease > 0 && version === this.newest) this.#stopMark.set();
  }

  /** The node has reached this version. If the log lacks it, resolves when that is on stable storage. */
  async noteVersion(version: number): Promise<void> {
    // From an empty or damaged log nothing is restored anyway.
    const newest = this.#log instanceof WriteLog ? this.#log.newest : undefined;
    if (newest !== undefined && recordNewerVersion(this.#folder, newest, version))
      this.#warn(`ALARM: ${this.#describeLag()}. ${SEND_SNAPSHOT}`);
  }

  /**
   * Resolves to the new lease when no write with an older one is under way any more. `knowsSpool`: whoever restores the node has its
   * spool, if it may have one.
   */
  async takeOver(knowsSpool: boolean): Promise<number> {
    if (this.maySpool && !knowsSpool)
      throw new WriteRefused(
        `${this.name} could go on without this replica, so only its spool has its newest changes`,
        'Install a newer Ledgerhold on the machine that restores it.',
      );
    // From a damaged log nothing can be restored: then the old node must go on.
    const log = this.#whole();
    // A spool may have what is missing.
    if (!this.maySpool) this.#assertNotBehind();
    this.#lease.raise(this.#lease.number + 1);
    await log.settle();
    writeRestoredVersion(this.#folder, log.newest);
    return this.#lease.number;
  }

  /** Whether the node may be ahead of this replica. */
  get maySpool(): boolean {
    return this.#spoolMark.isSet;
  }

  /** Returns when it is on stable storage that the node may be ahead of this replica. */
  allowSpool(lease: number): void {
    this.admit(lease);
    this.#spoolMark.set();
  }

  /** The node always waits again. Believed only if it has the same version. */
  endSpool(lease: number, version: number): void {
    this.admit(lease);
    if (version === this.newest) this.#spoolMark.remove();
  }

  async newestState(): Promise<{ readonly state: NewestState; readonly file: FileHandle }> {
    if (this.newest === undefined)
      throw new TargetAway(`the replica has no writes of ${this.name}`, 'Start the node with the plugin first.');
    this.#assertNotBehind();
    return this.upkeep.newestState();
  }

  /** Where a database for `beginAnew` is written. */
  get uploaded(): string {
    return join(this.#folder, `uploaded${UNFINISHED}`);
  }

  /**
   * Begins a new log with the uploaded database, which is on stable storage. Resolves to its version. Rejects with
   * `WriteRefused` if it is another node's, is older than a known version, or differs from the replica's own database of this version.
   */
  async beginAnew(): Promise<number> {
    try {
      const version = await this.upkeep.check(this.uploaded);
      assertSameNode(this.name, this.#owner, readDatabaseVars(this.uploaded)?.nodeId);
      this.#assertNotOlder(version);
      const found = await this.#compare(version);
      // Behind, the log goes on: it also has the next write, and only the node knows whether that is committed.
      if (found !== 'behind') await this.#beginWith(version, found === 'damaged');
      clearNewerVersion(this.#folder);
      this.#stopMark.set();
      return version;
    } finally {
      // It is as large as the node's database.
      if (existsSync(this.uploaded)) await removeInSteps(this.uploaded);
    }
  }

  status(connected: boolean): ReplicaStatus {
    const { snapshot, logs } = listLog(this.#folder);
    // A compaction may remove a file meanwhile.
    const about = (file: string) => statSync(file, { throwIfNoEntry: false });
    const snapshotAt = snapshot === undefined ? undefined : about(snapshotFile(this.#folder, snapshot));
    const damage = this.#log instanceof LedgerholdError ? this.#log.message : undefined;
    return {
      node: this.name,
      lease: this.#lease.number,
      version: this.#log instanceof WriteLog ? this.#log.newest : undefined,
      committed: this.#log instanceof WriteLog ? this.#log.committed : undefined,
      nodeId: this.#owner,
      newerVersion: this.newerVersion,
      restoredVersion: readRestoredVersion(this.#folder),
      isStopped: this.#stopMark.isSet,
      inVault: versionInVault(this.#folder),
      vault: this.upkeep.vault,
      maySpool: this.maySpool,
      connected,
      changedAt: this.#changed.at?.toISOString(),
      perWrite: this.#timings.perWrite,
      logSize: logs.reduce((sum, number) => sum + (about(logFile(this.#folder, number))?.size ?? 0), 0),
      snapshotSize: snapshotAt?.size ?? 0,
      compactedAt: snapshotAt?.mtime.toISOString(),
      verifiedAt: this.upkeep.verifiedAt?.toISOString(),
      failure: damage ?? this.#describeLag() ?? this.upkeep.failure,
    };
  }

  async close(): Promise<void> {
    await this.upkeep.close();
    if (this.#log instanceof WriteLog) await this.#log.close();
  }

  /**
   * Compares the uploaded database with the log, if that leads to its version. It can be `behind` the newest write. Rejects with
   * `WriteRefused` if the rows differ.
   */
  async #compare(version: number): Promise<'newest' | 'behind' | 'damaged'> {
    if (!(this.#log instanceof WriteLog)) return 'damaged';
    const { newest, committed } = this.#log;
    if (newest === undefined || (version !== newest && version !== committed)) return 'newest';
    const isBehind = version !== newest;
    try {
      const table = await this.upkeep.difference(this.uploaded, { toCommitted: isBehind });
      if (table !== undefined) throw otherRows(version, table);
      return isBehind ? 'behind' : 'newest';
    } catch (error) {
      if (error instanceof RebuildFailed) return 'damaged';
      throw error;
    }
  }

  async #beginWith(version: number, isDamaged: boolean): Promise<void> {
    if (this.#log instanceof WriteLog) await this.#log.close();
    try {
      beginAnew(this.#folder, this.uploaded, version, isDamaged);
    } finally {
      this.#log = openLog(this.#folder, this.#journal);
      this.#owner = readOwner(this.#folder);
    }
  }

  #describeLag(): string | undefined {
    const { newerVersion } = this;
    if (newerVersion === undefined) return undefined;
    return `${this.name} has reached version ${newerVersion}, and the replica has only version ${this.newest}`;
  }

  #assertNotBehind(): void {
    const lag = this.#describeLag();
    if (lag !== undefined) throw new WriteRefused(lag, SEND_SNAPSHOT);
  }

  /** Throws `WriteRefused` if a database of this version is older than one that the log lacks. */
  #assertNotOlder(version: number): void {
    const { newerVersion } = this;
    if (newerVersion === undefined || versionsBetween(version, newerVersion) <= 0) return;
    throw new WriteRefused(
      `this database is old: it has version ${version}, and ${this.name} has reached version ${newerVersion}`,
      'Never start a node with it. Find the newest database, and run `ledgerhold lightning snapshot` with it. If that is lost, `ledgerhold lightning restore` says what is left.',
    );
  }

  #whole(): WriteLog {
    if (this.#log instanceof WriteLog) return this.#log;
    throw new TargetAway(this.#log.message, this.#log.remedy);
  }
}

const SEND_SNAPSHOT =
  'Nothing can be restored until you stop the node and run `ledgerhold lightning snapshot` on its machine.';

const otherRows = (version: number, table: string): WriteRefused =>
  new WriteRefused(
    `this database has version ${version}, but other rows in ${table} than the replica has for this version: it may be an old file with the journal of a newer one`,
    'Never start a node with it. Move it away, and run `ledgerhold lightning restore`. Only if lightningd ran without the plugin, keep it, and give it to another replica.',
  );

/** Damage is kept, and told to whoever asks: the other nodes go on. */
function openLog(folder: string, journal: Journal): WriteLog | LedgerholdError {
  try {
    return WriteLog.open(folder, journal);
  } catch (error) {
    if (error instanceof LedgerholdError) return error;
    throw error;
  }
}
