import { isSharedArrayBuffer } from 'node:util/types';
import type { Session } from '../sessions/session-port.ts';
import type { StatementRunner } from '../sessions/statement-runner.ts';
import type { SqlRejection } from '../sql-state.ts';
import type { BatchMemory } from './batch-memory.ts';
import { COPY_BATCH_BYTES } from './batches.ts';
import { queryColumnTypes } from './binary/column-types.ts';
import type { ColumnType } from './binary/encode.ts';
import type { CopyFormat } from './binary/format.ts';
import { encodeOnThread } from './binary/threads.ts';
import { EMPTY_PATH, type LoadStep } from './fill.ts';

interface SenderOptions {
  readonly runner: StatementRunner;
  readonly memory: BatchMemory;
  readonly copyFormat: CopyFormat;
  /** The dump's encoding, such as `UTF8`. */
  readonly encoding: string;
  /** Called with the server's count for each COPY that it has committed. */
  readonly onAccepted: (rows: number) => void;
}

/** A smaller table saves less than the query for its types and the start of a thread cost. */
const MIN_BINARY_TABLE_BYTES = 2 ** 20;
/** Small numbers are longer in binary. If a batch grows beyond this, a slow connection is faster with text. */
const MAX_BINARY_BYTES = 1.25 * COPY_BATCH_BYTES;
/** After so many batches in a row have fallen back to text, the rest of the table is not converted. */
const MAX_FALLBACKS = 3;

export const formatBytea = (bytes: Buffer): string => `decode('${bytes.toString('hex')}', 'hex')`;

/** Sends the batches of one table. Each is one statement, so a refused batch leaves no rows, and can be sent again. */
export class TableSender {
  readonly step: LoadStep;
  private readonly options: SenderOptions;
  private typesQuery: Promise<unknown> | undefined;
  private types: readonly ColumnType[] | undefined;
  private fallbacks = 0;

  constructor(step: LoadStep, options: SenderOptions) {
    this.step = step;
    this.options = options;
  }

  /** Resolves to the rows in binary, or to undefined if they go as text. Call it in a job: it may need a connection. */
  async encode(rows: Buffer): Promise<Buffer | undefined> {
    if (!this.shouldEncode(rows)) return undefined;

    this.typesQuery ??= this.options.runner.runInSession(async (session) => {
      this.types = await queryColumnTypes(session, this.step.entry.copy);
    });
    await this.typesQuery;

    return this.encodeIfTypesKnown(rows);
  }

  /** Like `encode`, but needs no connection, and never rejects. */
  encodeIfTypesKnown(rows: Buffer): Promise<Buffer | undefined> | undefined {
    const {
      types,
      options: { memory },
    } = this;
    if (types === undefined || !this.shouldEncode(rows)) return undefined;

    const output = memory.take(MAX_BINARY_BYTES);
    return encodeOnThread({ rows, types, output }).then((length) => {
      if (length !== undefined) return output.subarray(0, length);

      this.fallbacks += 1;
      memory.release(output);
      return undefined;
    });
  }

  /** Sends a result of `encode`, and releases it. Resolves to false if the server refuses it. */
  async trySendBinary(encoded: Buffer): Promise<boolean> {
    const isLoaded = (await this.copy('FORMAT binary', encoded)) === undefined;

    this.fallbacks = isLoaded ? 0 : this.fallbacks + 1;
    this.options.memory.release(encoded);
    return isLoaded;
  }

  /** Rows stay in the dump's encoding, and the server converts them. */
  sendText(rows: Buffer): Promise<SqlRejection | undefined> {
    const { encoding } = this.options;
    if (this.step.entry.copy !== '') return this.copy(`ENCODING '${encoding}'`, rows);

    const sql = `DO $$ BEGIN EXECUTE convert_from(${formatBytea(rows)}, '${encoding}'); END $$`;
    return this.runWithSearchPath((session) => session.run(sql));
  }

  private shouldEncode({ buffer, length }: Buffer): boolean {
    const { copyFormat, encoding } = this.options;
    // A row that is longer than a batch is not in shared memory. A second copy of it could take a gigabyte.
    const isPossible = this.step.entry.copy !== '' && encoding === 'UTF8' && isSharedArrayBuffer(buffer);
    if (copyFormat === 'text' || !isPossible || this.fallbacks >= MAX_FALLBACKS) return false;

    const isLargeTable = length >= MIN_BINARY_TABLE_BYTES || this.typesQuery !== undefined;
    return isLargeTable || copyFormat === 'binary';
  }

  private copy(option: string, data: Buffer): Promise<SqlRejection | undefined> {
    const statement = this.step.entry.copy.replace(/;\s*$/, ` (${option})`);
    return this.runWithSearchPath(async (session) => this.options.onAccepted(await session.copyIn(statement, data)));
  }

  private async runWithSearchPath(send: (session: Session) => Promise<void>): Promise<SqlRejection | undefined> {
    const { sql: setPath } = this.step;
    let isCommitted = false;

    const rejection = await this.options.runner.runInSession(async (session) => {
      if (setPath !== '') await session.run(setPath);
      await send(session);
      isCommitted = true;
      if (setPath !== '') await session.run(EMPTY_PATH);
    });

    // If only the last statement was canceled, sending the batch again would duplicate its rows.
    return isCommitted ? undefined : rejection;
  }
}
