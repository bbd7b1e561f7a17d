import type { QueryFacts } from '#core/ports.ts';
import type { ComponentReading } from '#core/sets/positions.ts';
import type { OpenedSnapshot } from '#io/postgres/dumps/dump.ts';
import type { SnapshotChooser, SnapshotPorts } from './dump-session.ts';

/** What a ledger adds to the capture of one database. The dump task needs no other hook. */
export interface DatabaseHooks {
  /** Reads notes for the receipt, in the snapshot in which the positions are read. */
  readonly queryNotes?: (query: QueryFacts) => Promise<Readonly<Record<string, string>>>;
  /** Undefined if a database of this role can be dumped from any snapshot. */
  findSnapshotChooser?(role: string): SnapshotChooser | undefined;
}

/** Takes the snapshots of those dumps of a run that must match each other. */
export interface PairedDumps {
  /** Called when a component's state is fixed, and again if its dump starts anew. */
  noteState(state: ComponentReading): void;
  /** Whether the component's dump will have a snapshot of a pair, if it starts now. */
  isPaired(component: string): boolean;
  /** Undefined if the component has no snapshot of a pair, and must open its own. */
  openSnapshot(component: string, ports: SnapshotPorts): Promise<OpenedSnapshot | undefined>;
}
