import type * as z from 'zod';
import type { DatabaseUsers } from '#core/aws/probe.ts';
import type { FactQuery, Facts } from '#core/sets/facts.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { DumpedRow } from '#io/postgres/dumped-rows.ts';
import type { NodePorts } from './fetched.ts';
import type { LedgerRecords } from './ledger-records.ts';

/** A CLI command that a ledger adds, such as `ledgerhold multichain sync-standby`. */
export interface LedgerCommand<Node, Ports extends LedgerCommandPorts = LedgerCommandPorts> {
  readonly name: string;
  /** One line for `--help`. */
  readonly summary: string;
  /** The schema of `data` in the command's result. */
  readonly schema: z.ZodType;
  /** The command's options, in addition to `--node`. */
  readonly options?: readonly LedgerCommandOption[];
  run(node: Node, ports: Ports): Promise<LedgerCommandResult>;
  /** Returns reasons, from earlier runs of this command, not to restore the set. One sentence each. */
  readonly checkRestore?: (
    set: Manifest,
    records: Pick<LedgerRecords, 'read' | 'listNames'>,
  ) => Promise<readonly string[]>;
}

export interface LedgerCommandOption {
  /** The option's flags as `--help` shows them, such as `--to <file>`. */
  readonly flags: string;
  readonly about: string;
  readonly isRequired?: boolean;
}

/** Parsed option values. A variadic option such as `--public-key <file...>` has a list as its value. */
export type LedgerCommandOptions = Readonly<Record<string, string | boolean | readonly string[] | undefined>>;

export interface LedgerCommandPorts extends NodePorts {
  /** The parsed option values, by camel-case name: `newId` for `--new-id`. */
  readonly options: LedgerCommandOptions;
  /** The user and host running the command. */
  readonly person: string;
  /** Formats a `ledgerhold` command to paste, with the current config option. The arguments are already quoted. */
  readonly formatCommand: (args: string) => string;
  /** Prefix that runs a command in Ledgerhold's pod, from outside the cluster. Undefined unless this runs in that pod. */
  readonly podExec?: string | undefined;
  /** Undefined if there is no set, or none that can be read. */
  findNewestSet(): Promise<Manifest | undefined>;
  /**
   * Opens a component from the newest good set that has it, or from the set of `--set`. Encrypted ones need `--identity`.
   * `--public-key` replaces the config's keys. Nothing is decrypted until the bytes are read.
   */
  openComponent(component: string): Promise<{ readonly set: Manifest; readonly bytes: AsyncIterable<Uint8Array> }>;
  /** Queries the running node's database with this role. Resolves to the reason if that is not possible. */
  queryFacts(
    role: string,
    queries: readonly FactQuery[],
  ): Promise<{ readonly facts: Facts } | { readonly unknown: string }>;
  /** Reads a file that the user named, and returns its absolute path too. */
  readUserFile(path: string, maxBytes: number): Promise<{ readonly path: string; readonly bytes: Buffer }>;
  /** The absolute path for a new file. Rejects with `FileExists` or `FileNotWritten`. */
  resolveNewFilePath(path: string): Promise<string>;
  /** Writes a new file that only its owner can read. Atomic. */
  writeSecret(path: string, bytes: AsyncIterable<Uint8Array>): Promise<void>;
  readonly records: LedgerRecords;
  /** Prints a progress line for the user. */
  note(line: string): void;
  warn(line: string): void;
}

/** For commands that read entire tables rather than individual facts. */
export interface DumpCommandPorts extends LedgerCommandPorts {
  /** Yields all rows of these tables from a PostgreSQL dump, given as bytes or as the path of a file or folder. */
  readDumpRows(dump: AsyncIterable<Uint8Array> | string, tables: readonly string[]): AsyncIterable<DumpedRow>;
  /** Yields all rows of these tables from the live database that the config names for a role. */
  readDatabaseRows(role: string, tables: readonly string[]): AsyncIterable<DumpedRow>;
  /** Like the two above, as unparsed SQL. */
  streamDumpSql(dump: AsyncIterable<Uint8Array>, tables: readonly string[]): AsyncIterable<Uint8Array>;
  streamDatabaseSql(role: string, tables: readonly string[]): AsyncIterable<Uint8Array>;
  /** The users in a role's live database in RDS, whose rows only its VPC can reach. Empty for any other database. */
  readRdsUsers(role: string): Promise<DatabaseUsers>;
}

export interface LedgerCommandResult {
  /** The result code that `--json` prints, in capitals, such as `IN_SYNC`. */
  readonly code: string;
  readonly data: Readonly<Record<string, unknown>>;
  /** The human-readable output, line by line. */
  readonly text: readonly string[];
  /** Absent on success. `violation`: a check failed. `unknown`: the result could not be determined. */
  readonly status?: 'violation' | 'unknown';
}
