import type { CaptureSource } from '#core/aws/capture-sources.ts';
import type { Probe } from '#core/aws/probe.ts';
import type { LedgerholdError } from '#core/errors.ts';
import type { LedgerCopy } from '#core/sets/ledger-copies.ts';
import type { Artifact, Captured } from '#core/sets/receipts.ts';
import type { VolumeFile } from '#core/sets/volumes.ts';
import type { Http, HttpSettings } from '#io/http/http.ts';
import type { TokenCache } from '#io/http/token-cache.ts';
import type { Secret } from '../schema/values.ts';
import type { Volume } from '../schema/volumes.ts';

/** Network calls for a ledger's functions. */
export interface Calls {
  /** Creates a client restricted to the servers of these URLs. `settings` overrides the default limits. */
  http(urls: readonly string[], settings?: HttpSettings): Http;
  readonly signal: AbortSignal;
  /** The function in the node's VPC. Undefined if the node has none, or the caller does not use it. */
  readonly probe?: Pick<Probe, 'readApp'> | undefined;
}

export interface NodePorts extends Calls {
  secret(secret: Secret): Promise<string>;
  now(): Date;
  /** Keeps OAuth tokens from one operation to the next. Default: each operation requests its own. */
  readonly tokens?: TokenCache | undefined;
}

/** The dependencies that a `StoppableService` gets for stopping and starting its service. */
export interface ServicePorts extends NodePorts {
  /** Runs a command of the config, without a shell. Rejects with `CommandFailed`, also if it has not ended in time. */
  run(command: string, withinSeconds: number): Promise<void>;
}

/** A service that is stopped during a capture. */
export interface StoppableService {
  /** Resolves when the service has ended. If it rejects, the service may or may not run. */
  stop(ports: ServicePorts): Promise<void>;
  /** Resolves when the service runs. Called in any state, such as after a crash, and perhaps twice. */
  start(ports: ServicePorts): Promise<void>;
}

/** A chunk of an artifact. The artifact is the concatenation of its chunks. */
export interface ArtifactChunk {
  /** Deduplication key: equal keys mean equal bytes, so an earlier set's chunk is reused. Omit if always different. */
  readonly same?: string;
  bytes(): AsyncIterable<Uint8Array>;
}

/** A backup component that the ledger's own code captures, not a database dump. Its name also serves as its role. */
export interface Fetched {
  readonly component: string;
  /** Kind and address of the source, for people and receipts. */
  readonly source: { readonly kind: string; readonly at: string };
  /** Describes the call that a run makes, for the `plan` command. */
  readonly call: string;
  /** How a Lambda captures the component; `elsewhere` if a Lambda cannot. */
  readonly onAws: CaptureSource;
  /** The service that is stopped while the component is captured. */
  readonly halts?: StoppableService;
  /** The volume that the component's captures snapshot. Retention deletes each snapshot with its set. */
  readonly volume?: Volume;
  capture(ports: LocalFetchPorts): Promise<Captured>;
  /** For a component that a backup may lack. Fetches it and keeps nothing; rejects if a capture would lack it now. */
  probe?(ports: NodePorts): Promise<void>;
  /** Read-only check before a restore. Rejects if the node must not receive these bytes; resolves to warning lines. */
  preflight?(bytes: Uint8Array, ports: NodePorts): Promise<readonly string[]>;
  /**
   * Restores captured bytes into the running node, and returns the outcome for each item by name. Can be repeated to
   * resume. A `missing` entry marks an incomplete restore. If absent, a restore writes the bytes to a file.
   */
  restoreIntoNode?(bytes: Uint8Array, ports: NodePorts): Promise<Readonly<Record<string, string>>>;
}

export interface FetchPorts extends NodePorts {
  /** Encrypts and stores the bytes, and does not keep them. `name`: ending of the file name. */
  store(bytes: Uint8Array, form: { readonly name: string; readonly content: string }): Promise<Artifact>;
  /** Reads the node's identity from its database with this role. Undefined if the database is unreachable. */
  readIdentity(role: string): Promise<string | undefined>;
  /** Creates a capture that records why the component is absent. `identity` is the component's owner. */
  recordAbsence(
    why: LedgerholdError | { readonly keptElsewhere: string },
    identity: string | undefined,
  ): Promise<Captured>;
}

/** Capabilities that only self-hosted backups have, not Lambdas. */
export interface LocalFetchPorts extends FetchPorts {
  /** Whether `store` encrypts. If not, the node's config files are left out: they can hold other systems' passwords. */
  readonly isEncrypted?: boolean;
  /** Compares the database of the node in this folder with its replica. `notes` has the versions for the backup. */
  readReplica?(folder: string): Promise<{ copy: LedgerCopy | undefined; notes: Record<string, string> }>;
  /** Reads the database of the node in this folder, if Ledgerhold does not replicate it. */
  readWallet?(folder: string): Promise<{ copy: LedgerCopy | undefined; notes: Record<string, string> }>;
  /** The facts of the node's newest backup. */
  readPreviousFacts?(): Promise<Readonly<Record<string, string>> | undefined>;
  /** Environment for child processes, without the config's secrets. */
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** Takes a snapshot of a volume, and waits until it is ready. Retention deletes it with the set. */
  snapshot?(volume: Volume): Promise<VolumeFile & { readonly content: string }>;
  /** Like `store`, for an artifact of any size, in bounded memory. */
  storeChunks(
    chunks: Iterable<ArtifactChunk>,
    form: { readonly name: string; readonly content: string },
  ): Promise<Artifact>;
  /**
   * Runs `work` while the component's service is stopped, and always restarts the service; after a crash, the next
   * `backup`, `serve` or `doctor` does. Resolves to the result and the downtime.
   */
  withServiceStopped<T>(work: () => Promise<T>): Promise<{ readonly value: T; readonly milliseconds: number }>;
}
