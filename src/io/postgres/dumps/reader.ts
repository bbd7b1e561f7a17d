import type { ByteFilter } from '../../../core/ports.ts';
import type { FactQuery, Facts } from '../../../core/sets/facts.ts';
import { UnsupportedDump } from '../errors.ts';
import { createArchiveReader } from './archive.ts';
import { createPlainDumpReader } from './plain-dump.ts';

/** A dump's metadata. A field is null if the format does not have it. */
interface DumpSummary {
  readonly database: string | null;
  /** Local time of the machine that ran `pg_dump`: ISO 8601 to the second, without an offset. */
  readonly createdAt: string | null;
  readonly serverVersion: string | null;
  readonly dumpVersion: string | null;
  /** Entries in its table of contents; for plain SQL, the number of tables with rows. */
  readonly entries: number;
  readonly bytes: number;
}

export interface DumpReading {
  readonly summary: DumpSummary;
  readonly facts: Facts;
}

/** Reads a dump from a stream. Both methods throw `DumpDamaged`, or `UnsupportedDump` if rows are needed. */
export interface DumpReader<T = DumpReading> {
  /** The bytes must stay valid until this has returned and its promise, if any, has resolved. */
  push(bytes: Uint8Array): Promise<void> | undefined;
  end(): Promise<T>;
}

/** Readers by `Artifact.content`. */
const READERS: Readonly<Record<string, (queries: readonly FactQuery[]) => DumpReader>> = {
  'pg_dump-custom': createArchiveReader,
  'pg_dump-plain': createPlainDumpReader,
};

export function createDumpReader(content: string, queries: readonly FactQuery[] = []): DumpReader {
  const reader = READERS[content];
  if (reader === undefined) throw new UnsupportedDump(`it is ${content}, not ${Object.keys(READERS).join(' or ')}`);
  return reader(queries);
}

/** Reads a dump to its end. Resolves to its summary and the answers to `queries`. */
export async function readDump(
  content: string,
  source: AsyncIterable<Uint8Array>,
  queries: readonly FactQuery[] = [],
): Promise<DumpReading> {
  return runDumpReader(createDumpReader(content, queries), source);
}

export async function runDumpReader<T>(reader: DumpReader<T>, source: AsyncIterable<Uint8Array>): Promise<T> {
  for await (const bytes of source) {
    const busy = reader.push(bytes);
    if (busy !== undefined) await busy;
  }
  return reader.end();
}

/** Passes a dump on unchanged, and reads it on the way. The stream fails at its end if the dump is incomplete. */
export function createDumpTee(reader: DumpReader, onEnd: (reading: DumpReading) => void): ByteFilter {
  return async function* (source) {
    for await (const bytes of source) {
      const busy = reader.push(bytes);
      if (busy !== undefined) await busy;
      yield bytes;
    }
    onEnd(await reader.end());
  };
}
