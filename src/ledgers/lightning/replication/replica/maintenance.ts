import { createReadStream, rmSync, statSync, writeFileSync } from 'node:fs';
import { type FileHandle, open, rm } from 'node:fs/promises';
import { join } from 'node:path';
import pLimit from 'p-limit';
import { getErrorCode, getErrorMessage } from '#core/errors.ts';
import { computeStreamSha256 } from '#io/crypto/digest.ts';
import { UNFINISHED_SUFFIX } from '#io/system/replace-file.ts';
import { runInWorkerThreads } from '#io/threads/worker-pool.ts';
import { TargetAway } from '../errors.ts';
import { LogDamaged } from '../log/errors.ts';
import { listLogFiles } from '../log/files.ts';
import { removeGradually } from '../log/in-steps.ts';
import type { WriteLog } from '../log/log.ts';
import type { DatabaseComparison, LogTask } from '../log/worker.ts';
import type { NewestState } from '../ports.ts';
import { RebuildFailed } from './errors.ts';

export interface MaintenanceOptions {
  /** Log size in bytes above which the log is compacted into a snapshot. */
  readonly compactAt: number;
  /** Milliseconds between rebuilds that only verify the log. */
  readonly verifyEvery: number;
  /** Tells the operator that a database cannot be rebuilt. */
  warn(line: string): void;
}

/** How often to check whether a verification is due. */
const POLL_INTERVAL_MS = 60_000;

/** Runs one node's slow tasks, one at a time, in a worker thread, so that the node never waits for them. */
export class LogMaintenance {
  readonly #node: string;
  readonly #folder: string;
  readonly #options: MaintenanceOptions;
  /** The open log. Throws if it is damaged. */
  readonly #log: () => WriteLog;
  readonly #end = new AbortController();
  readonly #pollTimer: NodeJS.Timeout;
  readonly #enqueue = pLimit(1);
  #isCompacting = false;
  /** When the last verification began, in epoch ms. Failed ones count too, so that costly rebuilds are not repeated. */
  #tried = 0;
  #failure: string | undefined;

  constructor(node: string, folder: string, options: MaintenanceOptions, log: () => WriteLog) {
    this.#node = node;
    this.#folder = folder;
    this.#options = options;
    this.#log = log;
    const startLogVerificationIfDue = () => {
      const last = Math.max(this.#tried, this.verifiedAt?.getTime() ?? 0);
      if (Date.now() - last > options.verifyEvery) void this.verifyLogByRebuilding();
    };
    this.#pollTimer = setInterval(startLogVerificationIfDue, Math.min(POLL_INTERVAL_MS, options.verifyEvery)).unref();
  }

  /** Why the last rebuild failed, if it did. */
  get failure(): string | undefined {
    return this.#failure;
  }

  /** When the newest state was last rebuilt and checked. */
  get verifiedAt(): Date | undefined {
    return statSync(this.#verifiedFile, { throwIfNoEntry: false })?.mtime;
  }

  /** The log has been found sound, or was replaced. */
  clearFailure(): void {
    this.#failure = undefined;
  }

  compactIfLarge(): void {
    if (!this.#isCompacting && this.#log().currentFileBytes > this.#options.compactAt) void this.compact();
  }

  /** Replaces the writes with a snapshot. Never rejects: on error all files are retained, and `failure` says why. */
  async compact(): Promise<void> {
    this.#isCompacting = true;
    await this.#runAndRecordFailure(() =>
      this.#runQueuedTaskInWorker(async () => ({ do: 'compact', ...(await this.#log().rotate()) })),
    );
    this.#isCompacting = false;
  }

  /** Reads everything again, and rebuilds the newest state. Never rejects. */
  async verifyLogByRebuilding(): Promise<void> {
    this.#tried = Date.now();
    await this.#runAndRecordFailure(async () => {
      if (this.#log().newest === undefined) return;
      const { file } = await this.#rebuildIntoTemporaryFile('verified');
      await removeGradually(file);
      writeFileSync(this.#verifiedFile, '');
    });
  }

  /** Rebuilds the newest state, and resolves to it as an open, unlinked file. */
  async rebuildAndOpenDatabase(): Promise<{ readonly state: NewestState; readonly file: FileHandle }> {
    const { file, version } = await this.#rebuildIntoTemporaryFile(`asked-${performance.now()}`).catch(
      (error: unknown) => {
        if (error instanceof RebuildFailed) this.#recordFailure(error);
        throw error;
      },
    );
    this.clearFailure();
    writeFileSync(this.#verifiedFile, '');
    const state = { version, size: statSync(file).size, sha256: await computeStreamSha256(createReadStream(file)) };
    const handle = await open(file);
    rmSync(file);
    return { state, file: handle };
  }

  /** Checks a database's integrity, and resolves to its version. Rejects with `RebuildFailed`. */
  checkDatabaseFileIntegrity(file: string): Promise<number> {
    return this.#runQueuedTaskInWorker(() => ({ do: 'check', file }));
  }

  /**
   * Compares a database with the newest state. Resolves to a table that differs, if any. Rejects with `RebuildFailed`
   * if the log does not give a valid database.
   */
  async findDifferentTable(otherDatabaseFile: string): Promise<string | undefined> {
    const { file } = await this.#rebuildIntoTemporaryFile('compared');
    try {
      return await this.#runQueuedTaskInWorker<DatabaseComparison, string | undefined>(() => ({
        do: 'compare',
        file,
        other: otherDatabaseFile,
      }));
    } finally {
      await removeGradually(file);
    }
  }

  async close(): Promise<void> {
    clearInterval(this.#pollTimer);
    this.#end.abort(new Error('the replica is shutting down'));
    await this.#enqueue(() => undefined);
  }

  get #verifiedFile(): string {
    return join(this.#folder, 'verified');
  }

  async #rebuildIntoTemporaryFile(name: string): Promise<{ readonly file: string; readonly version: number }> {
    const folder = this.#folder;
    const file = join(this.#folder, name + UNFINISHED_SUFFIX);
    const version = await this.#runQueuedTaskInWorker(async () => {
      await this.#log().flush();
      return { do: 'rebuild', folder, files: listLogFiles(folder), to: file };
    });
    return { file, version };
  }

  async #runAndRecordFailure(work: () => Promise<unknown>): Promise<void> {
    try {
      await work();
      this.#failure = undefined;
    } catch (error) {
      if (!this.#end.signal.aborted) this.#recordFailure(error);
    }
  }

  #recordFailure(error: unknown): void {
    this.#failure = getErrorMessage(error);
    this.#options.warn(this.#failure);
    // A restart forgets the failure, so it must find a rebuild due. On a read-only disk, it fails by itself.
    rm(this.#verifiedFile, { force: true }).catch(() => undefined);
  }

  #runQueuedTaskInWorker<Task extends LogTask | DatabaseComparison = LogTask, Result = number>(
    prepare: () => Task | Promise<Task>,
  ): Promise<Result> {
    const work = this.#enqueue(async () => {
      this.#end.signal.throwIfAborted();
      const { WORKER } = await import('../log/worker.ts');
      const [done] = await runInWorkerThreads<Task, Result>([await prepare()], {
        module: WORKER,
        threads: 1,
        signal: this.#end.signal,
        onStart: () => undefined,
        onProgress: () => undefined,
        onEnd: () => undefined,
        toError: (_, { name, message }) =>
          name === LogDamaged.name
            ? new RebuildFailed(this.#node, message)
            : new TargetAway(
                `the database of ${this.#node} was not rebuilt: ${message}`,
                'Check the disk and its space.',
              ),
      });
      return done as Result;
    });
    return work.catch((error: unknown) => {
      throw isModuleMissing(error) ? createOutdatedProcessError(this.#node) : error;
    });
  }
}

/** Whether an import failed because its file is gone, as when Ledgerhold is updated while this process runs. */
const isModuleMissing = (error: unknown): boolean => /^(ERR_)?MODULE_NOT_FOUND$/.test(getErrorCode(error) ?? '');

const createOutdatedProcessError = (node: string): TargetAway =>
  new TargetAway(
    `the database of ${node} was not rebuilt: Ledgerhold was updated since this replica started. Restart the replica`,
    'On its machine, start `ledgerhold lightning replica` again.',
  );
