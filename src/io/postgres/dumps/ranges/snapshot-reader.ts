import type { Chunking } from '#io/process/large-pipe.ts';
import type { LargeOutputProgram } from '#io/process/program.ts';
import { readAllBytes } from '#io/streams/chunks.ts';
import type { Connection } from '../../connection.ts';
import { createToolError } from '../../failures.ts';
import { connectWithCurrentLogin } from '../../login.ts';
import { PSQL_SCRIPT_ARGS } from '../../sessions/psql.ts';
import { PG_DUMP_SETTINGS } from '../../sessions/query-facts.ts';
import { buildSettingsQuery, quoteLiteral } from '../../sessions/session.ts';
import { ANSWER_MINUTES, GREETING_MINUTES, waitForAnswer } from '../../sessions/timeout.ts';
import type { DumpPrograms } from '../programs.ts';

/**
 * A `psql` in a dump's snapshot. It handles TLS and each row's message in its own process, which halves our CPU time.
 * It runs one script at a time. An error ends it, and is thrown as a subclass of `CaptureFailed`.
 */
export interface SnapshotReader {
  /** The output of statements that end with a semicolon. A chunk is valid until the next one is requested. */
  stream(script: string): AsyncIterable<Uint8Array>;
  /** Like `stream`, for a short output that takes the server little work. */
  query(script: string): Promise<string>;
  /** Lets `psql` exit, which releases its connection and locks. */
  finish(): void;
}

/** A zero byte ends each output. No text of PostgreSQL can contain it. Any backslash command flushes the output. */
const END_BYTE = 0;
const PRINT_END_BYTE = "SELECT '' \\g (recordsep_zero)\n\\echo -n";

const CHUNKING: Chunking = { chunkBytes: 256 * 1024, endByte: END_BYTE };

const SETTINGS: Readonly<Record<string, string>> = {
  ...PG_DUMP_SETTINGS,
  statement_timeout: '0',
  lock_timeout: '0',
  idle_in_transaction_session_timeout: '0',
  transaction_timeout: '0',
  // Each range must be one scan of only its pages, in their order, whatever the server's defaults are.
  enable_tidscan: 'on',
  enable_seqscan: 'off',
  synchronize_seqscans: 'off',
  max_parallel_workers_per_gather: '0',
  jit: 'off',
};

export function openSnapshotReader(programs: DumpPrograms): Promise<SnapshotReader> {
  return connectWithCurrentLogin(programs.connection, async (login) => {
    const psql = await programs.start('psql', login, PSQL_SCRIPT_ARGS, CHUNKING);
    const reader = createReader(psql, programs.connection);

    await reader.query(`SET statement_timeout = 0 \\; SET search_path = '' \\; SET client_encoding = 'UTF8' \\;
      ${buildSettingsQuery(SETTINGS, 'end of session')};
      BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY;
      SET TRANSACTION SNAPSHOT ${quoteLiteral(programs.snapshotId)};`);
    return reader;
  });
}

function createReader(psql: LargeOutputProgram, connection: Connection): SnapshotReader {
  const chunks = psql.chunks[Symbol.asyncIterator]();

  async function* stream(script: string, minutes = ANSWER_MINUTES): AsyncGenerator<Uint8Array, void> {
    psql.stdin.write(`${script}\n${PRINT_END_BYTE}\n`);

    for (let isComplete = false; !isComplete;) {
      const next = await waitForAnswer(chunks.next(), minutes, connection);
      if (next.done === true) throw createToolError('psql', await psql.ended, connection);

      isComplete = next.value.at(-1) === END_BYTE;
      yield isComplete ? next.value.subarray(0, -1) : next.value;
    }
  }

  return {
    stream,
    query: async (script) => (await readAllBytes(stream(script, GREETING_MINUTES))).toString(),
    finish: () => void psql.stdin.end(),
  };
}
