import { LedgerholdError } from '../../../core/errors.ts';
import { Instant } from '../../../core/names.ts';
import type { Clock, Progress, ReadPositions } from '../../../core/ports.ts';
import type { Artifact, Captured } from '../../../core/sets/receipts.ts';
import { type Connection, connectionOf, type PostgresSource } from '../connection.ts';
import { DumpCutShort } from '../errors.ts';
import { toolFailed } from '../failures.ts';
import type { LargeProgram } from '../program.ts';
import { openSnapshot, type Snapshot } from '../sessions/snapshot.ts';
import { versionIn } from '../tool-folder.ts';
import { startLargeTool, type ToolOptions } from '../tools.ts';
import { dumpReader } from './reader.ts';
import { dumpToolFor } from './tool.ts';

/** `Artifact.content` of these dumps. */
export const CUSTOM_DUMP = 'pg_dump-custom';

/**
 * Dumps everything without compression: the dump is checked here and compressed afterwards. Waits only this long for
 * locked tables, because the snapshot delays the server's clean-up.
 */
const DUMP_ARGS = ['--format=custom', '--compress=0', '--lock-wait-timeout=300s'];

/** A snapshot that was opened before its dump begins. */
export interface OpenedSnapshot {
  readonly snapshot: Snapshot;
  readonly at: Instant;
  /** For the receipt. */
  readonly notes?: Readonly<Record<string, string>>;
}

export interface DumpOptions extends ToolOptions {
  /** Default: a new snapshot. The dump closes it. */
  readonly opened?: OpenedSnapshot;
  /** Reads the positions in the same snapshot, before the dump begins. */
  readonly readPositions: ReadPositions;
  /** Stores the dump. If the stream fails, store nothing. A piece is valid until the next one is requested. */
  readonly store: (dump: AsyncIterable<Uint8Array>) => Promise<Artifact>;
  readonly clock: Clock;
  readonly signal?: AbortSignal;
  readonly onProgress?: (progress: Progress) => void;
}

/**
 * Dumps a database and reads its positions, in one snapshot. Rejects with `BadPostgresSource`, `NoPostgresTools`,
 * `ReplicaSource`, a subclass of `CaptureFailed`, the error of `readPositions` or `store`, or the signal's reason.
 * Nothing is running any more then.
 */
export async function dumpDatabase(source: PostgresSource, options: DumpOptions): Promise<Captured> {
  const connection = connectionOf(source);
  options.signal?.throwIfAborted();
  const startedAt = options.opened?.at ?? now(options.clock);
  const snapshot = options.opened?.snapshot ?? (await openSnapshot(connection, options));
  const taken = whileOpen(snapshot, options.signal, async () => {
    const tool = await dumpToolFor(connection, snapshot.serverVersion, options);
    const reading = await options.readPositions(snapshot.ask);
    const artifact = await storeDump(tool.connection, snapshot, options);
    const versions = { server: versionIn(snapshot.serverVersion), pg_dump: tool.version };
    return { reading, artifacts: [artifact], notes: { ...snapshot.notes, ...options.opened?.notes }, versions };
  });
  return { startedAt, ...(await taken), endedAt: now(options.clock) };
}

const now = (clock: Clock): Instant => Instant.parse(clock.now().toISOString());

async function storeDump(connection: Connection, snapshot: Snapshot, options: DumpOptions): Promise<Artifact> {
  const args = [...DUMP_ARGS, `--snapshot=${snapshot.id}`];
  const pgDump = await startLargeTool('pg_dump', connection, args, options);
  pgDump.stdin.end();
  const close = pgDump.stop;
  return whileOpen({ close }, options.signal, () => options.store(readThrough(pgDump, connection, snapshot, options)));
}

/** The dump's bytes. Fails at the end unless `pg_dump` succeeded and wrote a complete archive. */
async function* readThrough(
  pgDump: LargeProgram,
  connection: Connection,
  { bytes: of }: Snapshot,
  { onProgress }: DumpOptions,
): AsyncGenerator<Uint8Array, void> {
  const reader = dumpReader(CUSTOM_DUMP);
  let bytes = 0;
  for await (const piece of pgDump.pieces) {
    await checked(async () => reader.push(piece));
    bytes += piece.length;
    onProgress?.({ bytes, of });
    yield piece;
  }
  const end = await pgDump.ended;
  if (end.status !== 0) throw toolFailed('pg_dump', end, connection);
  await checked(async () => reader.end());
}

/** Runs `work` and then closes `open`, or at once when the signal aborts. */
async function whileOpen<T>(
  open: { close(): Promise<void> },
  signal: AbortSignal | undefined,
  work: () => Promise<T>,
): Promise<T> {
  const giveUp = () => void open.close();
  signal?.addEventListener('abort', giveUp);
  try {
    signal?.throwIfAborted();
    return await work();
  } catch (error) {
    // After an abort, errors come from closing.
    signal?.throwIfAborted();
    throw error;
  } finally {
    signal?.removeEventListener('abort', giveUp);
    await open.close();
  }
}

/** A damaged stream from the server is a failed capture, not a damaged file. */
async function checked(work: () => Promise<unknown>): Promise<void> {
  try {
    await work();
  } catch (cause) {
    if (!(cause instanceof LedgerholdError)) throw cause;
    const remedy = 'Check that nothing between here and the server cuts or changes the stream, then run again.';
    throw new DumpCutShort(`pg_dump ended, but its dump is not complete: ${cause.message}`, remedy, { cause });
  }
}
