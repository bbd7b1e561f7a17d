import { join } from 'node:path';
import { toInstant } from '#core/names.ts';
import type { Artifact } from '#core/sets/receipts.ts';
import { type PostgresSource, parseConnection } from '#io/postgres/connection.ts';
import { type DumpOptions, dumpDatabase } from '#io/postgres/dumps/dump.ts';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { openSnapshot } from '#io/postgres/sessions/snapshot.ts';
import { runProgram } from '#io/process/program.ts';
import { readAllBytes } from '#io/streams/chunks.ts';

/** Every table with rows is read in ranges of a few pages, and the buffers run out. */
export const TINY_RANGES = { minTableBytes: 1, rangeBytes: 50_000, bufferBytes: 10_000, maxBuffers: 16 };

export interface MemoryDump {
  readonly archive: Buffer;
  readonly notes: Readonly<Record<string, string>>;
}

interface TestOptions extends Partial<DumpOptions> {
  /** Stands between the dump and the memory that stores it. */
  readonly delay?: (...stored: Parameters<DumpOptions['store']>) => AsyncIterable<Uint8Array>;
}

export async function dumpByRanges(source: PostgresSource, options: TestOptions = {}): Promise<MemoryDump> {
  let archive: Buffer = Buffer.alloc(0);
  const { notes } = await dumpDatabase(source, {
    environment: process.env,
    clock: { now: () => new Date() },
    readPositions: async () => ({ status: 'unknown', reason: 'not asked' }),
    jobs: 3,
    rangeSizes: TINY_RANGES,
    async store(dump, rate) {
      archive = await readAllBytes(options.delay?.(dump, rate) ?? dump);
      return {} as Artifact;
    },
    ...options,
  });
  return { archive, notes };
}

/** Runs one of the server's own programs, and returns its output. */
export async function runStockTool(
  server: ThrowawayPostgres,
  [tool, ...args]: readonly [string, ...string[]],
  input?: Uint8Array | string,
): Promise<Buffer> {
  const command = { argv: [join(server.tools, tool), ...args], environment: {} };
  const { status, stderr, stdout } = await runProgram(command, { input });
  if (status !== 0) throw new Error(`${tool}: ${stderr}`);
  return stdout;
}

/** The script of `pg_restore --file`, with one character for each byte, and without its random key. */
export async function toScript(server: ThrowawayPostgres, archive: Buffer): Promise<string> {
  const script = await runStockTool(server, ['pg_restore', '--file=-'], archive);
  return script.toString('latin1').replace(/^(\\(?:un)?restrict) \w+$/gm, '$1');
}

/** Dumps one snapshot with `pg_dump` and by ranges. Throws if their scripts differ. */
export async function compareWithPgDump(
  server: ThrowawayPostgres,
  source: PostgresSource,
  options: TestOptions = {},
): Promise<MemoryDump> {
  await using snapshot = await openSnapshot(parseConnection(source), { environment: process.env });
  const stock = await runStockTool(server, ['pg_dump', '-Fc', '-Z0', `--snapshot=${snapshot.id}`, source.url]);
  const dump = await dumpByRanges(source, { ...options, opened: { snapshot, at: toInstant(new Date()) } });

  const [expected, actual] = await Promise.all([toScript(server, stock), toScript(server, dump.archive)]);
  if (actual === expected) return dump;

  let at = 0;
  while (actual[at] === expected[at]) at += 1;
  const quote = (script: string) => JSON.stringify(script.slice(Math.max(0, at - 100), at + 100));
  throw new Error(`at byte ${at}, pg_dump has ${quote(expected)}, and the ranges have ${quote(actual)}`);
}
