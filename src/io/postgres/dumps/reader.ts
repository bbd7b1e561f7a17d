import type { ByteFilter } from '#core/ports.ts';
import type { FactQuery } from '#core/sets/facts.ts';
import { UnsupportedDump } from '../errors.ts';
import { createArchiveReader } from './archive.ts';
import { createPlainDumpReader } from './plain-dump.ts';
import { type DumpReader, type DumpSummaryAndFacts } from './reading.ts';

/** Readers by `Artifact.content`. */
const READERS: Readonly<Record<string, (queries: readonly FactQuery[]) => DumpReader>> = {
  'pg_dump-custom': createArchiveReader,
  'pg_dump-plain': createPlainDumpReader,
};

export function createDumpReader(dumpContentType: string, queries: readonly FactQuery[] = []): DumpReader {
  const reader = READERS[dumpContentType];
  if (reader === undefined)
    throw new UnsupportedDump(`it is ${dumpContentType}, not ${Object.keys(READERS).join(' or ')}`);
  return reader(queries);
}

/** Reads a dump to its end. Resolves to its summary and the answers to `queries`. */
export async function summarizeDump(
  dumpContentType: string,
  source: AsyncIterable<Uint8Array>,
  queries: readonly FactQuery[] = [],
): Promise<DumpSummaryAndFacts> {
  return runDumpReader(createDumpReader(dumpContentType, queries), source);
}

export async function runDumpReader<T>(reader: DumpReader<T>, source: AsyncIterable<Uint8Array>): Promise<T> {
  for await (const bytes of source) {
    const busy = reader.push(bytes);
    if (busy !== undefined) await busy;
  }
  return reader.end();
}

/** Passes a dump on unchanged, and reads it on the way. The stream fails at its end if the dump is incomplete. */
export function createDumpTee(reader: DumpReader, onEnd: (reading: DumpSummaryAndFacts) => void): ByteFilter {
  return async function* (source) {
    for await (const bytes of source) {
      const busy = reader.push(bytes);
      if (busy !== undefined) await busy;
      yield bytes;
    }
    onEnd(await reader.end());
  };
}
