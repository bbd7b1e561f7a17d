import type { GaugeDimensions, GaugeName } from './alarms/gauges.ts';
import type { Sha256 } from './names.ts';
import type { FactQuery, Facts } from './sets/facts.ts';
import type { Reading } from './sets/positions.ts';
import type { ProbeResult } from './sets/probed.ts';
import type { Captured, Encoding, EndReceipt, StartReceipt } from './sets/receipts.ts';
import type { Ticket } from './sets/run.ts';

export interface Clock {
  now(): Date;
}

/** Converts a file's date to the time that a `Clock` showed then. Only a clock that is not the system's needs one. */
export type ConvertFileTime = (fileTime: Date) => Date;

/** Structured fields of a log line. Only names and numbers, never captured data. */
export type LogFields = Readonly<Record<string, string | number | boolean>>;

export interface Journal {
  note(what: string, about: LogFields): void;
  /** Logs an error's name. Logs message and remedy only for our own errors, because others may quote secrets. */
  failure(what: string, about: LogFields, error: unknown): void;
}

/** Emits the metrics for alarms and the dashboard (`src/core/alarms/gauges.ts`). */
export interface Gauges {
  set<Name extends GaugeName>(name: Name, value: number, of: GaugeDimensions<Name>): void;
}

/** Lets somebody download one object without access to the vault. */
export interface Downloads {
  /** A URL that is valid for at most `seconds`. Anybody who has it can download the object. Throws `InvalidKey`. */
  createDownloadUrl(key: string, seconds: number): Promise<string>;
}

/** ECDSA P-256 over SHA-256, DER. The private key may be in a file or in KMS. */
export interface Signer {
  /** SHA-256 of the public key's SubjectPublicKeyInfo (DER). */
  fingerprint(): Promise<Sha256>;
  publicKeyPem(): Promise<string>;
  /** The DER signature over `bytes` (at most a few MiB), as `openssl dgst -sha256 -verify` checks it. */
  sign(bytes: Uint8Array): Promise<Uint8Array>;
}

/** Transforms a byte stream in order and in bounded memory. A chunk is valid until the next one is requested. */
export type ByteFilter = (source: AsyncIterable<Uint8Array>) => AsyncIterable<Uint8Array>;

/** Decrypts artifacts. Only an age key that the operator has given has `recipients`, its public keys, and `file`. */
export type Decryption = ByteFilter & { readonly recipients?: readonly string[]; readonly file?: string };

/** Encrypts artifacts for keys that the capturing machine does not have. */
export interface Encryption {
  /** The last encoding that `filter` adds; undefined for `encryption: none`. */
  readonly encoding: Encoding | undefined;
  /** A new filter for one artifact. KMS binds `context` to the bytes; age ignores it. */
  filter(context: Readonly<Record<string, string>>): ByteFilter;
  /** The KMS key that encrypts. After the first artifact, its ARN. */
  readonly kmsKey?: () => string;
  /** The age recipients whose keys the operator keeps. Receipts name them. */
  readonly recipients?: readonly string[];
}

/** Everything that a capture needs to know about its run. */
export interface CaptureOrder extends Readonly<Omit<Ticket, 'pollSeconds'>> {
  /** Key prefix for the artifacts, ending in `/`. Only this attempt uses it. */
  readonly prefix: string;
  /** The finished receipts that this capture's start receipt cites. */
  readonly predecessors: StartReceipt['predecessors'];
  /** For an RDS snapshot of a node with a probe. */
  readonly probed?: ProbeResult;
}

export interface Progress {
  /** Bytes captured so far, before encodings. */
  readonly bytes: number;
  /** Expected number of bytes, if the source knows it. */
  readonly of?: number;
  readonly message?: string;
}

/** Queries a database within one consistent snapshot. */
export type QueryFacts = (queries: readonly FactQuery[]) => Promise<Facts>;

/** How a protocol turns a database's facts into a reading. */
export type ReadPositions = (queryFacts: QueryFacts) => Promise<Reading>;

/** The result of polling a capture. `lookAgainSeconds`, the delay until the next poll, is set for external work. */
export interface Polled {
  readonly ended: boolean;
  readonly progress: Progress;
  readonly lookAgainSeconds?: number;
  /** A warning for the user, repeated at each poll while it applies. */
  readonly warning?: string;
}

/**
 * Captures of one runtime: start → poll → finish. `start` may be repeated for the same order, and then returns the same
 * handle. A handle is small JSON without secrets, because it becomes part of the workflow's state.
 */
export interface Captures {
  /** Describes the source for the start receipt. Makes no network call. */
  source(order: CaptureOrder): { readonly kind: string; readonly at: string };
  /** Whether all components on one RDS instance share a single snapshot: the one started for the first of them. */
  readonly sharesSnapshots?: boolean;
  start(order: CaptureOrder): Promise<string>;
  /** Waits up to `waitSeconds` for the end. Rejects with the capture's own error if it failed. */
  poll(handle: string, waitSeconds: number): Promise<Polled>;
  /** The result of a capture that has ended; may be repeated. */
  finish(handle: string): Promise<Captured>;
  /**
   * Checks again what a finished predecessor left outside the vault, such as a snapshot. Rejects with
   * `PredecessorNotEnded` if it is missing or incomplete.
   */
  attest(predecessor: EndReceipt): Promise<void>;
}
