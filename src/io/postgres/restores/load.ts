import pLimit, { type LimitFunction } from 'p-limit';
import type { LoadProgress } from '#core/restore/progress.ts';
import type { TocEntry } from '../dumps/archive-toc.ts';
import { formatEntryTitle, formatQualifiedName, splitStatements } from '../dumps/entry-sql.ts';
import type { DataBlock, OpenedArchive } from '../dumps/open-archive.ts';
import { createRestoreRejectedError } from '../failures.ts';
import type { StatementRunner } from '../sessions/statement-runner.ts';
import type { SqlRejection } from '../sql-state.ts';
import { type BatchMemory, getBatchMemory } from './batch-memory.ts';
import {
  COPY_BATCH_BYTES,
  findLastRowEnd,
  findLastStatementEnd,
  removeEndMarker,
  splitIntoBatches,
} from './batches.ts';
import type { CopyFormat } from './binary/format.ts';
import type { SuspendedChecks } from './checks.ts';
import type { LoadStep } from './fill.ts';
import { formatBytea, TableSender } from './table-sender.ts';

export interface LoadOptions {
  /** For messages. */
  readonly database: string;
  readonly runner: StatementRunner;
  /** Runs a step without rows, and deals with its refusal. */
  readonly runStep: (step: LoadStep) => Promise<void>;
  readonly checks: SuspendedChecks;
  /** Limits how many statements run at once. */
  readonly jobLimit: LimitFunction;
  readonly copyFormat: CopyFormat;
  readonly onProgress: (progress: Omit<LoadProgress, 'bytes'>) => void;
}

/** The server needs many times this size to parse a batch. */
const SQL_BATCH_BYTES = 256 * 1024;

/** A constraint without ONLY has no index. It is a NOT NULL that may be false for rows of the table's children. */
const isIndex = ({ entry: { kind, sql } }: LoadStep): boolean =>
  kind === 'INDEX' || (kind === 'CONSTRAINT' && sql.startsWith('ALTER TABLE ONLY '));

/**
 * Loads the rows of an archive, and creates their indexes and constraints. The archive is read once, in order. A
 * table's rows go in batches to all jobs, and its indexes are built while the next tables are read. Foreign keys,
 * triggers and the like follow last, in the dump's order.
 */
export class DatabaseLoader {
  private readonly archive: OpenedArchive;
  private readonly steps: readonly LoadStep[];
  private readonly options: LoadOptions;
  private readonly entries: ReadonlyMap<number, TocEntry>;
  /** The steps that have not been started. */
  private readonly waiting: Set<LoadStep>;
  /** The batches that are queued or running. */
  private readonly batches = new Set<Promise<void>>();
  private readonly acceptedRows = new Map<TocEntry, number>();
  private readonly indexBuilds: Promise<void>[] = [];
  /** Rejects with the first failure of any job. */
  private readonly failed = Promise.withResolvers<never>();
  private readonly memory: BatchMemory = getBatchMemory();
  private hasFailed = false;
  private readonly oneRetryAtATime = pLimit(1);
  private readonly progress: { indexes: number; allIndexes: number; unindexedBytes: number };

  constructor(archive: OpenedArchive, steps: readonly LoadStep[], options: LoadOptions) {
    this.archive = archive;
    this.steps = steps;
    this.options = options;
    this.entries = new Map(archive.head.entries.map((entry) => [entry.id, entry]));
    this.waiting = new Set(steps.filter(({ entry }) => !entry.hasData));
    this.progress = { indexes: 0, allIndexes: steps.filter(isIndex).length, unindexedBytes: 0 };
  }

  /**
   * Resolves to the server's count of each entry's rows. Rejects at the first failure. Closing the runner then ends the
   * jobs that still run.
   */
  async load(): Promise<ReadonlyMap<TocEntry, number>> {
    await Promise.race([this.loadAll().catch((error: unknown) => this.fail(error)), this.failed.promise]);
    return this.acceptedRows;
  }

  private async loadAll(): Promise<void> {
    this.options.onProgress(this.progress);
    for (const step of this.waiting) if (step.entry.kind.startsWith('BLOB')) await this.runStep(step);
    const dataSteps = new Map(this.steps.map((step) => [step.entry, step]));
    const indexesByTable = Map.groupBy(this.steps, (step) => this.findIndexedTable(step));
    for await (const block of this.archive.readBlocks()) {
      const step = dataSteps.get(block.entry);
      const table = this.findTable(block.entry);
      if (step === undefined) for await (const _ of block.bytes);
      else if (block.largeObject !== undefined) await this.loadLargeObject(block, block.largeObject);
      else await this.loadTable(block, step, table, (table && indexesByTable.get(table)) ?? []);
    }
    await Promise.all([...this.batches, ...this.indexBuilds]);
    for (const step of this.waiting) await this.runStep(step);
  }

  private listDependencies({ needs }: TocEntry): TocEntry[] {
    return needs.flatMap((id) => this.entries.get(id) ?? []);
  }

  private findTable(entry: TocEntry): TocEntry | undefined {
    return this.listDependencies(entry).find(({ kind }) => kind === 'TABLE');
  }

  /** The table of an index that needs nothing else than its rows. A function might read other tables. */
  private findIndexedTable(step: LoadStep): TocEntry | undefined {
    const isIndependent = (entry: TocEntry) => entry.section === 'before' && entry.kind !== 'FUNCTION';
    return isIndex(step) && this.listDependencies(step.entry).every(isIndependent)
      ? this.findTable(step.entry)
      : undefined;
  }

  /** Resolves when the last batch is queued. `table` is undefined if an extension has created it. */
  private async loadTable(block: DataBlock, step: LoadStep, table: TocEntry | undefined, indexes: readonly LoadStep[]) {
    const { entry } = step;
    // A check of a column or its type, or an extension's foreign key, may read the tables before this one.
    const isPlain = ({ kind }: TocEntry) => ['SCHEMA', 'TABLE', 'SEQUENCE'].includes(kind);
    if (table === undefined || !this.listDependencies(table).every(isPlain)) await Promise.all(this.batches);
    // Such a foreign key may also refer to later rows of the same table, so they need one statement.
    const findEnd = table === undefined ? () => 0 : entry.copy === '' ? findLastStatementEnd : findLastRowEnd;
    const batchBytes = entry.copy === '' ? SQL_BATCH_BYTES : COPY_BATCH_BYTES;
    const sender = this.createSender(step, table);
    const loads: Promise<void>[] = [];
    let tableBytes = 0;
    for await (const { bytes, isLast } of splitIntoBatches(block.bytes, this.memory, batchBytes, findEnd)) {
      const rows = isLast && entry.copy !== '' ? removeEndMarker(bytes, entry.tag) : bytes;
      tableBytes += rows.length;
      if (indexes.length > 0) this.progress.unindexedBytes += rows.length;
      this.options.onProgress(this.progress);
      if (rows.length > 0) loads.push(this.queueRows(sender, rows));
      else this.memory.release(bytes);
      await this.waitForFreeJob();
    }
    for (const index of indexes) this.waiting.delete(index);
    const built = Promise.all(loads).then(() => this.buildIndexes(indexes, tableBytes));
    this.indexBuilds.push(built.catch((error: unknown) => this.fail(error)));
  }

  private createSender(step: LoadStep, table: TocEntry | undefined): TableSender {
    const setting = this.archive.head.entries.find(({ kind }) => kind === 'ENCODING')?.sql ?? '';
    const encoding = /'(\w+)'/.exec(setting)?.[1] ?? 'UTF8';
    // An extension's table may already have triggers, and a foreign table may keep the rows of a refused batch.
    const copyFormat = table === undefined ? 'text' : this.options.copyFormat;
    const onAccepted = (rows: number): void => {
      this.acceptedRows.set(step.entry, (this.acceptedRows.get(step.entry) ?? 0) + rows);
    };

    return new TableSender(step, {
      runner: this.options.runner,
      memory: this.memory,
      encoding,
      copyFormat,
      onAccepted,
    });
  }

  /** Only a batch that is next in line is converted while it waits, so a long queue takes no further memory. */
  private queueRows(sender: TableSender, rows: Buffer): Promise<void> {
    const isNext = this.options.jobLimit.pendingCount === 0;
    const ahead = isNext ? sender.encodeIfTypesKnown(rows) : undefined;

    return this.queueBatch(sender.step.entry, rows, async () => {
      const encoded = await (ahead ?? sender.encode(rows));
      const isLoaded = encoded !== undefined && (await sender.trySendBinary(encoded));
      return isLoaded ? undefined : this.loadText(sender, rows);
    });
  }

  /** Sends refused rows again, for as long as there are checks to drop. */
  private async loadText(sender: TableSender, rows: Buffer): Promise<SqlRejection | undefined> {
    if ((await sender.sendText(rows)) === undefined) return undefined;
    return this.oneRetryAtATime(async () => {
      for (;;) {
        // Another batch may have dropped the check meanwhile.
        const rejection = await sender.sendText(rows);
        if (rejection === undefined || !(await this.options.checks.drop(formatQualifiedName(sender.step.entry))))
          return rejection;
      }
    });
  }

  private async loadLargeObject({ entry, bytes: chunks }: DataBlock, largeObject: number): Promise<void> {
    let offset = 0;
    for await (const { bytes } of splitIntoBatches(chunks, this.memory, SQL_BATCH_BYTES)) {
      const sql = `SELECT pg_catalog.lo_put(${largeObject}, ${offset}, ${formatBytea(bytes)})`;
      offset += bytes.length;
      void this.queueBatch(entry, bytes, () => this.options.runner.run(sql));
      await this.waitForFreeJob();
    }
  }

  /** Never rejects: a failure ends `load`. */
  private queueBatch(entry: TocEntry, bytes: Buffer, send: () => Promise<SqlRejection | undefined>): Promise<void> {
    const batch = this.runJob(entry, send).then(
      () => {
        this.batches.delete(batch);
        this.memory.release(bytes);
      },
      (error: unknown) => this.fail(error),
    );
    this.batches.add(batch);
    return batch;
  }

  /** Lets one batch wait, so that a job that ends finds work at once. */
  private async waitForFreeJob(): Promise<void> {
    while (!this.hasFailed && this.batches.size > this.options.jobLimit.concurrency) await Promise.race(this.batches);
    if (this.hasFailed) await this.failed.promise;
  }

  /** Only plain CREATE INDEX statements can share a table. Any other would keep a job waiting for its lock. */
  private async buildIndexes(indexes: readonly LoadStep[], tableBytes: number): Promise<void> {
    const canShare = ({ entry }: LoadStep) => entry.kind === 'INDEX' && splitStatements(entry.sql).length === 1;
    const build = (step: LoadStep) => this.runStep(step, tableBytes / indexes.length);
    for (const step of indexes) if (!canShare(step)) await build(step);
    await Promise.all(indexes.filter(canShare).map(build));
  }

  private async runStep(step: LoadStep, indexedBytes = 0): Promise<void> {
    this.waiting.delete(step);
    await this.runJob(step.entry, () => this.options.runStep(step));
    if (isIndex(step)) this.progress.indexes += 1;
    this.progress.unindexedBytes -= indexedBytes;
    this.options.onProgress(this.progress);
  }

  private async runJob(entry: TocEntry, work: () => Promise<SqlRejection | void>): Promise<void> {
    const rejection = await this.options.jobLimit(() => (this.hasFailed ? this.failed.promise : work()));
    if (rejection !== undefined)
      throw createRestoreRejectedError({
        code: rejection.code,
        why: `database ${this.options.database}: ${formatEntryTitle(entry)}: ${rejection.why}`,
      });
  }

  private fail(error: unknown): void {
    this.hasFailed = true;
    this.failed.reject(error);
  }
}
