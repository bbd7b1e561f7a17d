import type { FactQuery, Facts } from '../core/sets/facts.ts';
import type { Manifest } from '../core/sets/manifest.ts';
import type { DumpedRow } from '../io/postgres/dumped-rows.ts';
import type { NodePorts } from './fetched.ts';
import type { LedgerRecords } from './ledger-records.ts';

/** A verb that one ledger brings, such as `ledgerhold multichain sync-standby`. */
export interface LedgerVerb<Node, Ports extends VerbPorts = VerbPorts> {
  readonly name: string;
  /** One line for `--help`. */
  readonly summary: string;
  /** In addition to `--node`. */
  readonly options?: readonly VerbOption[];
  run(node: Node, ports: Ports): Promise<VerbResult>;
  /** Why earlier runs of this verb speak against restoring a set. One sentence each. */
  readonly checkRestore?: (set: Manifest, records: Pick<LedgerRecords, 'read' | 'names'>) => Promise<readonly string[]>;
}

export interface VerbOption {
  /** As `--help` shows them, such as `--to <file>`. */
  readonly flags: string;
  readonly about: string;
  readonly isRequired?: boolean;
}

/** A list for an option such as `--public-key <file...>`. */
export type VerbOptions = Readonly<Record<string, string | boolean | readonly string[] | undefined>>;

export interface VerbPorts extends NodePorts {
  /** What the person gave for `LedgerVerb.options`, by name: `newId` for `--new-id`. */
  readonly options: VerbOptions;
  /** Who runs the verb: user and machine. */
  readonly person: string;
  /** A command of ours for people to paste, with this one's config. `words` are already quoted. */
  readonly formatCommand: (words: string) => string;
  /** Undefined if there is no set, or none that can be read. */
  newestSet(): Promise<Manifest | undefined>;
  /**
   * Opens a component from the newest good set that has it, or from the set of `--set`. Encrypted ones need `--identity`.
   * `--public-key` replaces the config's keys. Nothing is decrypted until the bytes are read.
   */
  captured(component: string): Promise<{ readonly set: Manifest; readonly bytes: AsyncIterable<Uint8Array> }>;
  /** Asks the running node's database with this role. Resolves to the reason if that is not possible. */
  ask(role: string, queries: readonly FactQuery[]): Promise<{ readonly facts: Facts } | { readonly unknown: string }>;
  /** A file that the person has named, and its absolute path. */
  givenFile(path: string, maxBytes: number): Promise<{ readonly path: string; readonly bytes: Buffer }>;
  /** The absolute path for a new file. Rejects with `FileExists`. */
  newFile(path: string): Promise<string>;
  /** Writes a new file that only its owner can read. Atomic. */
  writeSecret(path: string, bytes: AsyncIterable<Uint8Array>): Promise<void>;
  readonly records: LedgerRecords;
  /** Progress, for people. */
  note(line: string): void;
  warn(line: string): void;
}

/** For verbs that need whole tables, and not only facts. */
export interface DumpVerbPorts extends VerbPorts {
  /** All rows of some tables in a dump of PostgreSQL: its bytes, or a file or folder that the person has named. */
  dumped(dump: AsyncIterable<Uint8Array> | string, tables: readonly string[]): AsyncIterable<DumpedRow>;
  /** The same of the database that the config names for a role. */
  stored(role: string, tables: readonly string[]): AsyncIterable<DumpedRow>;
}

export interface VerbResult {
  /** For `--json`, in capitals, such as `IN_SYNC`. */
  readonly code: string;
  readonly nouns: Readonly<Record<string, unknown>>;
  /** Lines for people. */
  readonly text: readonly string[];
  /** Absent: done, or proved. `violation`: proved not so. `unknown`: neither. */
  readonly ends?: 'violation' | 'unknown';
}
