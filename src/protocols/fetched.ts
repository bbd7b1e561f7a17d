import type { LedgerholdError } from '../core/errors.ts';
import type { Artifact, Captured } from '../core/sets/receipts.ts';
import type { VolumeFile } from '../core/sets/volumes.ts';
import type { CaptureSource } from '../core/snapshots/capture-sources.ts';
import type { Http, HttpSettings } from '../io/http.ts';
import type { Secret } from './values.ts';
import type { Volume } from './volumes.ts';

/** Network calls for a ledger's functions. */
export interface Calls {
  /** Can call only the servers of these addresses. `settings`: if the usual limits do not fit. */
  http(urls: readonly string[], settings?: HttpSettings): Http;
  readonly signal: AbortSignal;
}

export interface NodePorts extends Calls {
  secret(secret: Secret): Promise<string>;
  now(): Date;
}

/** For stopping and starting a service. */
export interface ServicePorts extends NodePorts {
  /** Runs a command of the config, without a shell. Rejects with `CommandFailed`, also if it has not ended in time. */
  run(command: string, withinSeconds: number): Promise<void>;
}

/** A service that does not run during a capture. */
export interface Halting {
  /** Resolves when the service has ended. If it rejects, the service may or may not run. */
  stop(ports: ServicePorts): Promise<void>;
  /** Resolves when the service runs. Called in any state, such as after a crash, and perhaps twice. */
  start(ports: ServicePorts): Promise<void>;
}

/** A piece of an artifact. The artifact is all pieces one after the other. */
export interface Piece {
  /** The same text stands for the same bytes: then an earlier set's piece is used again. Absent: it changes each time. */
  readonly same?: string;
  bytes(): AsyncIterable<Uint8Array>;
}

/** A component that the ledger's own code captures. Its role is its name. */
export interface Fetched {
  readonly component: string;
  /** Kind and address of the source, for people and receipts. */
  readonly source: { readonly kind: string; readonly at: string };
  /** The call that a run makes, for `plan`. */
  readonly call: string;
  /** How a Lambda captures it; `elsewhere` if it cannot. */
  readonly onAws: CaptureSource;
  /** The service that `LocalFetchPorts.halted` stops. */
  readonly halts?: Halting;
  /** The volume of which its captures take snapshots. Retention deletes them with their sets. */
  readonly volume?: Volume;
  capture(ports: LocalFetchPorts): Promise<Captured>;
  /** Rejects if the node must not get these bytes, and changes nothing. Resolves to warnings, one line each. */
  preflight?(bytes: Uint8Array, ports: NodePorts): Promise<readonly string[]>;
  /**
   * Puts captured bytes back into the node while it runs, and says by name what became of what. Done again, it continues.
   * The name `missing` says what the node could not take: the restore is then incomplete. Absent: a restore writes them to a file.
   */
  putBack?(bytes: Uint8Array, ports: NodePorts): Promise<Readonly<Record<string, string>>>;
}

export interface FetchPorts extends NodePorts {
  /** Encrypts and stores the bytes, and does not keep them. `name`: ending of the file name. */
  store(bytes: Uint8Array, form: { readonly name: string; readonly content: string }): Promise<Artifact>;
  /** The node's identity from its database with this role. Undefined if that does not answer. */
  identityIn(role: string): Promise<string | undefined>;
  /** Makes a capture that says why the component is absent. `identity`: its owner. */
  without(why: LedgerholdError | { readonly keptElsewhere: string }, identity: string | undefined): Promise<Captured>;
}

/** What only a machine of one's own can do, and no Lambda. */
export interface LocalFetchPorts extends FetchPorts {
  /** For programs. It has no secret of the config. */
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** Takes a snapshot of a volume, and waits until it is ready. Retention deletes it with the set. */
  snapshot?(volume: Volume): Promise<VolumeFile & { readonly content: string }>;
  /** Like `store`, for an artifact of any size, in bounded memory. */
  storePieces(pieces: Iterable<Piece>, form: { readonly name: string; readonly content: string }): Promise<Artifact>;
  /**
   * Does the work while the component's service is stopped. Starts it again whatever happens: after a crash, the next
   * `backup`, `serve` or `doctor` does. Resolves to the result, and for how long the service did not run.
   */
  halted<T>(work: () => Promise<T>): Promise<{ readonly value: T; readonly milliseconds: number }>;
}
