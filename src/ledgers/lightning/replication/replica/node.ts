import { randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, statSync } from 'node:fs';
import type { FileHandle } from 'node:fs/promises';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { dropFailure, LedgerholdError, tryOrUndefined } from '#core/errors.ts';
import { UNFINISHED_SUFFIX } from '#io/system/replace-file.ts';
import { findInsertedNodeId, tryReadDatabaseVars } from '../database-vars.ts';
import { TargetAway, WriteRefused } from '../errors.ts';
import { getVersionDelta } from '../log/decide.ts';
import { getLogPath, getSnapshotPath, listLogFiles, removeUnfinishedFiles } from '../log/files.ts';
import { removeGradually } from '../log/in-steps.ts';
import type { WriteJournal } from '../log/journal.ts';
import { WriteLog } from '../log/log.ts';
import type { LogRecord } from '../log/record.ts';
import { startNewLogFromDatabase } from '../log/reset.ts';
import type { NewestState, NodeReport, ReplicaStatus } from '../ports.ts';
import { areAllStatementsPragmas } from '../statements.ts';
import { readLastVaultCheckResult } from '../vault/report.ts';
import { RebuildFailed } from './errors.ts';
import { FileFlag } from './file-flag.ts';
import { readVaultVersion } from './in-vault.ts';
import { LastChange } from './last-change.ts';
import { LogMaintenance, type MaintenanceOptions } from './maintenance.ts';
import { clearReachedVersion, readReachedVersionIfAhead, recordReachedVersionIfAhead } from './newer-version.ts';
import { assertSameNode, readStoredNodeId } from './owner.ts';
import { Timings } from './timings.ts';

/** One node's data on a replica, stored in a folder of its own. */
export class ReplicatedNode {
  readonly name: string;
  readonly maintenance: LogMaintenance;
  readonly #folder: string;
  readonly #journal: WriteJournal;
  /**
   * The fencing number that a plugin needs in order to write. A restore raises it, so that the restored node can write
   * and the old one cannot.
   */
  readonly #leaseMark: FileFlag;
  /** The version at the last restore. An old node that returns with a higher one has kept running without its plugin. */
  readonly #restoredMark: FileFlag;
  /** Set if the node may continue without this replica. A restore then needs the spool whose id this holds. */
  readonly #spoolMark: FileFlag;
  /** Set if the node has stopped at the newest version. */
  readonly #stopMark: FileFlag;
  /** Tells a folder that was rolled back from one that was begun anew, as for a new database. */
  readonly #copyId: FileFlag;
  readonly #warn: (line: string) => void;
  readonly #timings = new Timings();
  readonly #changed: LastChange;
  #log: WriteLog | LedgerholdError;
  /** The `node_id` of the database. */
  #owner: string | undefined;

  constructor(name: string, folder: string, journal: WriteJournal, options: MaintenanceOptions) {
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    removeUnfinishedFiles(folder);
    this.name = name;
    this.#folder = folder;
    this.#journal = journal;
    this.#leaseMark = new FileFlag(folder, 'lease');
    this.#restoredMark = new FileFlag(folder, 'restored');
    this.#spoolMark = new FileFlag(folder, 'may-spool');
    this.#stopMark = new FileFlag(folder, 'stopped');
    this.#copyId = new FileFlag(folder, 'id');
    // A replica on a full disk must still serve a restore.
    if (!this.#copyId.isSet) tryOrUndefined(() => this.#copyId.set(randomUUID()));
    this.#warn = (line) => options.warn(line);
    this.#changed = new LastChange(folder);
    this.#log = openLogOrReturnError(folder, journal);
    this.#owner = readStoredNodeId(folder);
    if (this.#log instanceof LedgerholdError) options.warn(this.#log.message);
    this.maintenance = new LogMaintenance(name, folder, options, () => this.#requireLog());
  }

  get newest(): number | undefined {
    return this.#requireLog().newest;
  }

  get committed(): number {
    return this.#requireLog().committed;
  }

  /** A version that the node has reached but the log misses. Blocks restores and appends until the gap is filled. */
  get newerVersion(): number | undefined {
    const newest = this.#log instanceof WriteLog ? this.#log.newest : undefined;
    return newest === undefined ? undefined : readReachedVersionIfAhead(this.#folder, newest);
  }

  /** Throws `WriteRefused` if a restore has taken a higher lease. */
  assertLeaseNotSuperseded(lease: number): void {
    if (lease < this.#lease)
      throw new WriteRefused(
        `${this.name} was restored on another machine, so this node must not continue`,
        'Never start this node again: its database is old, and would lose the funds of its channels.',
      );
  }

  /** Throws `WriteRefused` for an outdated lease, and stores a higher one. Must be called before any change. */
  validateAndAdoptLease(lease: number): void {
    this.assertLeaseNotSuperseded(lease);
    // Adopts the client's higher lease number: that is how a new replica learns the number of the one it replaces.
    if (lease > this.#lease) this.#leaseMark.set(`${lease}\n`);
  }

  /** Stores a change. `isSpooled`: the change comes from the node's spool, so its database is not outdated. */
  async append(lease: number, version: number, packedStatements: Buffer, isSpooled = false): Promise<LogRecord> {
    const start = performance.now();
    this.validateAndAdoptLease(lease);
    this.#stopMark.remove();
    // A write proves that the previous version was committed. PRAGMAs already carry that previous version.
    const committed = areAllStatementsPragmas(packedStatements) ? version : (version - 1) >>> 0;
    await this.recordReachedVersion(committed);
    if (!isSpooled) this.#assertNotOlderThanReachedVersion(committed);
    const record = await this.#requireLog().append(version, packedStatements);
    this.#owner = findInsertedNodeId(packedStatements) ?? this.#owner;
    this.#changed.touch();
    this.#timings.add(performance.now() - start);
    this.maintenance.compactIfLarge();
    return record;
  }

  /** Rejects with `WriteRefused` for another node, or one that was restored elsewhere. `lease` is 0 for a reader. */
  async applyNodeReport(lease: number, { nodeId, version, isStopped }: NodeReport): Promise<void> {
    if (nodeId !== undefined) assertSameNode(this.name, this.#owner, nodeId);
    if (lease > 0) this.assertLeaseNotSuperseded(lease);
    if (version === undefined) return;
    await this.recordReachedVersion(version);
    if (isStopped === true && lease > 0 && version === this.newest) this.#stopMark.set();
  }

  /** Durably records that the node has reached this version, if the log is missing it. */
  async recordReachedVersion(version: number): Promise<void> {
    // An empty or damaged log needs no such record, because nothing can be restored from that log.
    const newest = this.#log instanceof WriteLog ? this.#log.newest : undefined;
    if (newest !== undefined && recordReachedVersionIfAhead(this.#folder, newest, version))
      this.#warn(`ALARM: ${this.#describeLag()}. ${SNAPSHOT_REMEDY}`);
  }

  /**
   * Raises the lease, and resolves to it once no write with an older lease is in progress. `clientHandlesSpool`: the restoring
   * client takes the node's spool into account.
   */
  async raiseLeaseForRestore(clientHandlesSpool: boolean): Promise<number> {
    if (this.maySpool && !clientHandlesSpool)
      throw new WriteRefused(
        `${this.name} could continue without this replica, so only its spool has its newest changes`,
        'Install a newer Ledgerhold on the machine that restores it.',
      );
    // Throws before the lease changes: a damaged log cannot be restored, so the old node must be able to continue.
    const log = this.#requireLog();
    // A log that is behind the node is an error, unless the node's local spool may hold the missing versions.
    if (!this.maySpool) this.#assertLogNotBehindNode();
    this.#leaseMark.set(`${this.#lease + 1}\n`);
    await log.flush();
    this.#restoredMark.set(String(log.newest ?? ''));
    return this.#lease;
  }

  /** Whether the node may be ahead of this replica. */
  get maySpool(): boolean {
    return this.#spoolMark.isSet;
  }

  /** Durably records that the node may be ahead of this replica. Older plugins give no id of their spool. */
  setSpoolFlag(lease: number, spoolId = ''): void {
    this.validateAndAdoptLease(lease);
    this.#spoolMark.set(spoolId);
  }

  /** Records that the node has stopped spooling. Ignored unless `version` is the replica's newest. */
  clearSpoolFlagIfCaughtUp(lease: number, version: number): void {
    this.validateAndAdoptLease(lease);
    if (version === this.newest) this.#spoolMark.remove();
  }

  async rebuildAndOpenDatabase(): Promise<{ readonly state: NewestState; readonly file: FileHandle }> {
    if (this.newest === undefined)
      throw new TargetAway(`the replica has no changes of ${this.name}`, 'Start the node with the plugin first.');
    this.#assertLogNotBehindNode();
    return this.maintenance.rebuildAndOpenDatabase();
  }

  /** The path at which an uploaded database is stored until the log is reset from it. */
  get uploadPath(): string {
    return join(this.#folder, `uploaded${UNFINISHED_SUFFIX}`);
  }

  /**
   * Starts a new log from the uploaded database, which must be on stable storage. Resolves to its version. Rejects with
   * `WriteRefused` if it is another node's, is older than a known version, or differs from the replica's own database
   * at this version.
   */
  async resetLogFromUploadedDatabase(): Promise<number> {
    try {
      const version = await this.checkUploadIntegrity();
      assertSameNode(this.name, this.#owner, tryReadDatabaseVars(this.uploadPath)?.nodeId);
      this.#assertNotOlderThanReachedVersion(version);
      await this.#assertUploadMatchesLog(version);
      await this.#resetLog(version);
      clearReachedVersion(this.#folder);
      this.maintenance.clearFailure();
      this.#stopMark.set();
      // The node has stopped, and asks again before it spools.
      this.#spoolMark.remove();
      return version;
    } finally {
      // Always remove the upload: it is as large as the node's database.
      if (existsSync(this.uploadPath)) await removeGradually(this.uploadPath);
    }
  }

  /** Resolves to the uploaded database's version. Rejects with `WriteRefused` if it is damaged. */
  protected checkUploadIntegrity(): Promise<number> {
    return this.maintenance.checkDatabaseFileIntegrity(this.uploadPath).catch((error: unknown) => {
      if (!(error instanceof RebuildFailed)) throw error;
      throw new WriteRefused(
        'this database is damaged',
        'Run `ledgerhold lightning check --rows`: it restores a damaged database.',
        { cause: error },
      );
    });
  }

  status(isPluginConnected: boolean): ReplicaStatus {
    const { snapshot, logs } = listLogFiles(this.#folder);
    // A compaction may remove a file meanwhile.
    const statFile = (file: string) => statSync(file, { throwIfNoEntry: false });
    const snapshotAt = snapshot === undefined ? undefined : statFile(getSnapshotPath(this.#folder, snapshot));
    const damage = this.#log instanceof LedgerholdError ? this.#log.message : undefined;
    return {
      node: this.name,
      lease: this.#lease,
      version: this.#log instanceof WriteLog ? this.#log.newest : undefined,
      committed: this.#log instanceof WriteLog ? this.#log.committed : undefined,
      nodeId: this.#owner,
      copyId: this.#copyId.text,
      newerVersion: this.newerVersion,
      restoredVersion: this.#restoredMark.text ? Number(this.#restoredMark.text) : undefined,
      isStopped: this.#stopMark.isSet,
      inVault: readVaultVersion(this.#folder),
      vault: readLastVaultCheckResult(this.#folder),
      maySpool: this.maySpool,
      spoolId: this.#spoolMark.text || undefined,
      machine: hostname(),
      connected: isPluginConnected,
      changedAt: this.#changed.at?.toISOString(),
      perWrite: this.#timings.perWrite,
      logSize: logs.reduce((sum, number) => sum + (statFile(getLogPath(this.#folder, number))?.size ?? 0), 0),
      snapshotSize: snapshotAt?.size ?? 0,
      compactedAt: snapshotAt?.mtime.toISOString(),
      verifiedAt: this.maintenance.verifiedAt?.toISOString(),
      failure: damage ?? this.#describeLag() ?? this.maintenance.failure,
    };
  }

  async close(): Promise<void> {
    await this.maintenance.close();
    if (this.#log instanceof WriteLog) await this.#log.close();
  }

  /** Rejects with `WriteRefused` if the log has this version, with other rows than the uploaded database. */
  async #assertUploadMatchesLog(version: number): Promise<void> {
    if (!(this.#log instanceof WriteLog) || version !== this.#log.newest) return;
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the upload replaces a log that cannot be rebuilt
    const table = await this.maintenance.findDifferentTable(this.uploadPath).catch(dropFailure(RebuildFailed));
    if (table !== undefined) throw createRowMismatchError(version, table);
  }

  async #resetLog(version: number): Promise<void> {
    if (this.#log instanceof WriteLog) await this.#log.close();
    try {
      startNewLogFromDatabase(this.#folder, this.uploadPath, version);
    } finally {
      this.#log = openLogOrReturnError(this.#folder, this.#journal);
      this.#owner = readStoredNodeId(this.#folder);
    }
  }

  #describeLag(): string | undefined {
    const { newerVersion } = this;
    if (newerVersion === undefined) return undefined;
    return `${this.name} has reached version ${newerVersion}, and the replica has only version ${this.newest}`;
  }

  #assertLogNotBehindNode(): void {
    const lag = this.#describeLag();
    if (lag !== undefined) throw new WriteRefused(lag, SNAPSHOT_REMEDY);
  }

  /** Throws `WriteRefused` if `version` is older than a version that the node reached but the log is missing. */
  #assertNotOlderThanReachedVersion(version: number): void {
    const { newerVersion } = this;
    if (newerVersion === undefined || getVersionDelta(version, newerVersion) <= 0) return;
    throw new WriteRefused(
      `this database is old: it has version ${version}, and ${this.name} has reached version ${newerVersion}`,
      'Never start a node with it. Find the newest database, and run `ledgerhold lightning snapshot` with it. If that is lost, `ledgerhold lightning restore` says what can be recovered.',
    );
  }

  get #lease(): number {
    return Number(this.#leaseMark.text ?? 1);
  }

  #requireLog(): WriteLog {
    if (this.#log instanceof WriteLog) return this.#log;
    throw new TargetAway(this.#log.message, this.#log.remedy);
  }
}

const SNAPSHOT_REMEDY =
  'Nothing can be restored until you stop the node and run `ledgerhold lightning snapshot` on its machine.';

const createRowMismatchError = (version: number, table: string): WriteRefused =>
  new WriteRefused(
    `this database has version ${version}, but other rows in ${table} than the replica has for this version: it may be an old file with the journal of a newer one`,
    'Never start a node with it. Move it away, and run `ledgerhold lightning restore`. Only if lightningd ran without the plugin, keep it, and give it to another replica.',
  );

/** Returns the error of a damaged log instead of throwing it, so that the other nodes are still served. */
function openLogOrReturnError(folder: string, journal: WriteJournal): WriteLog | LedgerholdError {
  try {
    return WriteLog.open(folder, journal);
  } catch (error) {
    if (error instanceof LedgerholdError) return error;
    throw error;
  }
}
