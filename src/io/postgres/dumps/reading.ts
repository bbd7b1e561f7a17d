import type { Facts } from '#core/sets/facts.ts';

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

export interface DumpSummaryAndFacts {
  readonly summary: DumpSummary;
  readonly facts: Facts;
}

/** Reads a dump from a stream. Both methods throw `DumpDamaged`, or `UnsupportedDump` if rows are needed. */
export interface DumpReader<T = DumpSummaryAndFacts> {
  /** The bytes must stay valid until this has returned and its promise, if any, has resolved. */
  push(bytes: Uint8Array): Promise<void> | undefined;
  end(): Promise<T>;
}
