import type { Chunking } from '../../process/large-pipe.ts';
import type { LargeOutputProgram } from '../../process/program.ts';
import { prependChunk, type RemainingBytes } from '../../streams/chunks.ts';
import type { Connection } from '../connection.ts';
import { createToolError } from '../failures.ts';
import { connectWithCurrentLogin } from '../login.ts';
import { isLockTimeout, LOCK_WAIT_SECONDS } from '../sessions/locks.ts';
import { findLockHolder } from '../sessions/session.ts';
import { ANSWER_MINUTES, waitForAnswer } from '../sessions/timeout.ts';
import { startToolWithLargeOutput, type Tool, type ToolOptions } from '../tools.ts';

/** No compression: the dump is verified here and compressed afterwards. */
const DUMP_ARGS = ['--format=custom', '--compress=0', `--lock-wait-timeout=${LOCK_WAIT_SECONDS}s`];

/** The snapshot that the programs of a dump read. */
export interface DumpTarget extends ToolOptions {
  /** Leads only to the server that has the snapshot, and names the folder of the programs. */
  readonly connection: Connection;
  readonly snapshotId: string;
}

/** Programs that read one snapshot, and are stopped together. */
export interface DumpPrograms extends DumpTarget {
  /** `login` is the connection with its current password. Rejects after `close`. */
  start(tool: Tool, login: Connection, args: readonly string[], chunking?: Chunking): Promise<LargeOutputProgram>;
  /** Resolves when all have exited, including those that were still starting. Never rejects. May be called again. */
  close(): Promise<void>;
}

export function createDumpPrograms(target: DumpTarget): DumpPrograms {
  const starts: Promise<LargeOutputProgram>[] = [];
  const closed = new AbortController();

  return {
    ...target,
    async start(tool, login, args, chunking) {
      closed.signal.throwIfAborted();
      const started = startToolWithLargeOutput(tool, login, args, target, chunking);
      starts.push(started);
      return started;
    },
    async close() {
      closed.abort();
      await Promise.allSettled(starts.map(async (started) => (await started).stop()));
    },
  };
}

/**
 * Resolves to the archive once `pg_dump` has begun to write it, and so has locked all tables. The stream fails at its end
 * unless `pg_dump` succeeded. A chunk is valid until the next one is requested.
 */
export function startPgDump(programs: DumpPrograms, moreArgs: readonly string[] = []): Promise<RemainingBytes> {
  const args = [...DUMP_ARGS, `--snapshot=${programs.snapshotId}`, ...moreArgs];

  return connectWithCurrentLogin(programs.connection, async (login) => {
    const pgDump = await programs.start('pg_dump', login, args);
    pgDump.stdin.end();

    // A refused login shows before the first byte.
    const chunks = readOutput(pgDump, programs);
    const first = await chunks.next();
    return prependChunk(first.value ?? Buffer.alloc(0), chunks);
  });
}

async function* readOutput(pgDump: LargeOutputProgram, target: DumpTarget): AsyncGenerator<Buffer, undefined> {
  const { connection } = target;
  for (const chunks = pgDump.chunks[Symbol.asyncIterator](); ;) {
    const { done, value: chunk } = await waitForAnswer(chunks.next(), ANSWER_MINUTES, connection);
    if (done === true) break;
    yield chunk;
  }

  const end = await waitForAnswer(pgDump.ended, ANSWER_MINUTES, connection);
  if (end.status === 0) return;

  const error = createToolError('pg_dump', end, connection);
  throw isLockTimeout(error) ? await findLockHolder(connection, end.stderr, target) : error;
}
