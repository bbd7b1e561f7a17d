import type { Writable } from 'node:stream';
import type { Program, ProgramEnd } from '../../process/program.ts';
import type { Connection } from '../connection.ts';
import { createRestoreRejectedError, createToolError } from '../failures.ts';
import { quoteIdentifier } from '../quote.ts';
import { LIFT_TEMP_FILE_LIMIT } from '../servers/facts.ts';
import { getSqlState } from '../sql-state.ts';
import { PSQL_WRITES, startTool, type ToolOptions } from '../tools.ts';

/** Runs a dump in plain SQL with `psql`. Such a dump has no owners, so `role`, if given, gets everything. */
export async function restorePlainDump(
  connection: Connection,
  role: string | undefined,
  dump: AsyncIterable<Uint8Array>,
  options: ToolOptions & { readonly signal?: AbortSignal },
): Promise<void> {
  const { signal } = options;
  const as = role === undefined ? [] : [`--command=SET ROLE ${quoteIdentifier(role)}`];
  const onError = ['--set=ON_ERROR_STOP=1', '--set=VERBOSITY=verbose'];
  const args = [
    '--no-psqlrc',
    '--quiet',
    ...onError,
    PSQL_WRITES,
    `--command=${LIFT_TEMP_FILE_LIMIT}`,
    ...as,
    '--file=-',
  ];
  const psql = await startTool('psql', connection, args, options);
  const stopOnAbort = () => void psql.stop();
  signal?.addEventListener('abort', stopOnAbort, { once: true });
  try {
    signal?.throwIfAborted();
    psql.stdout.resume();
    const end = await writeDumpToStdin(psql, stripTransactionTimeout(dump));
    signal?.throwIfAborted();
    if (end.status === 0) return;
    const failure = createToolError('psql', end, connection);
    const code = getSqlState(failure);
    throw code === undefined ? failure : createRestoreRejectedError({ code, why: failure.message }, failure);
  } finally {
    signal?.removeEventListener('abort', stopOnAbort);
    await psql.stop();
  }
}

/** Writes with backpressure. Unless the program fails, reads the dump to its end, because only that shows damage. */
async function writeDumpToStdin({ stdin, ended }: Program, dump: AsyncIterable<Uint8Array>): Promise<ProgramEnd> {
  let failed = false;
  void ended.then(({ status }) => {
    failed = status !== 0;
  });
  for await (const chunk of dump) {
    if (failed) return ended;
    if (!stdin.destroyed && !stdin.write(chunk)) await waitForDrain(stdin);
  }
  stdin.end();
  return ended;
}

/** Resolves when a stream accepts more data or has closed. */
function waitForDrain(stream: Writable): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  const stopWaiting = () => {
    stream.off('drain', stopWaiting).off('close', stopWaiting);
    resolve();
  };
  stream.on('drain', stopWaiting).on('close', stopWaiting);
  return promise;
}

const TIMEOUT = 'SET transaction_timeout = 0;\n';
/** The statement that follows the timeout settings in every SQL dump. The search for them stops there. */
const AFTER_TIMEOUT = 'SET client_encoding = ';
/** Limit for the SET statements at the start of an SQL dump. Beyond it, the dump is passed on unchanged. */
const MAX_PREAMBLE_BYTES = 65_536;

/** Removes `SET transaction_timeout`, which servers up to version 16 reject, from the preamble of an SQL dump. */
async function* stripTransactionTimeout(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
  let head: Buffer | undefined = Buffer.alloc(0);
  for await (const chunk of chunks) {
    if (head === undefined) {
      yield chunk;
      continue;
    }
    head = Buffer.concat([head, chunk]);
    const end = head.indexOf(AFTER_TIMEOUT);
    if (end === -1 && head.length < MAX_PREAMBLE_BYTES) continue;
    const before = Math.max(end, 0);
    yield Buffer.from(head.toString('latin1', 0, before).replace(TIMEOUT, ''), 'latin1');
    yield head.subarray(before);
    head = undefined;
  }
  if (head !== undefined) yield head;
}
