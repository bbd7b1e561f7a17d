import * as z from 'zod';
import {
  defineError,
  type ErrorKind,
  type ErrorMeaning,
  type ErrorTexts,
  type ErrorTraits,
  LedgerholdError,
} from '../errors.ts';
import { attemptFields, ComponentName, Instant, Sha256 } from '../names.ts';
import { PhysicalBackup, Reading } from './positions.ts';

/** The fields that identify one component of one attempt. */
export const captureFields = { ...attemptFields, component: ComponentName };

/** Where the captured bytes came from, for display. Never a secret. */
export const Source = z.strictObject({
  /** The kind of capture: `postgres`, `identities`, `rds` and so on. */
  kind: z.string(),
  /** Such as `postgres://db.internal:5432/validator` (no user, no password) or the endpoint's origin and path. */
  at: z.string(),
});

/**
 * Written once before a capture begins. It cites the digests of *finished* receipts. This proves the order, because
 * nobody can know those digests before those captures have ended.
 */
export const StartReceipt = z.strictObject({
  format: z.literal('ledgerhold/receipt-start/1'),
  ...captureFields,
  startedAt: Instant,
  source: Source,
  /** One entry for each component that the protocol captures before this one, sorted by component. */
  predecessors: z.array(z.strictObject({ component: ComponentName, end: Sha256 })),
});
export type StartReceipt = z.infer<typeof StartReceipt>;

/** How the captured bytes were encoded, in order: to open `['zstd', 'age']`, use age first, then zstd. */
export const Encoding = z.enum(['gzip', 'zstd', 'age', 'kms-envelope-v1']);
export type Encoding = z.infer<typeof Encoding>;

/** One stored file. */
export const Artifact = z.strictObject({
  key: z.string(),
  size: z.int().min(0),
  sha256: Sha256,
  /** Format of the captured bytes: `pg_dump-custom`, `pg_dump-plain`, `splice-identities-json`. */
  content: z.string(),
  encodings: z.array(Encoding),
  /**
   * The captured bytes before encoding. Dumps have no digest here: it would take more time than everything else, and
   * `sha256` and the checksums of the encodings cover the bytes already.
   */
  plain: z.strictObject({ size: z.int().min(0), sha256: Sha256.optional() }),
});
export type Artifact = z.infer<typeof Artifact>;

/** Written once when a capture has ended and its artifacts were checked. */
export const EndReceipt = z.strictObject({
  format: z.literal('ledgerhold/receipt-end/1'),
  ...captureFields,
  /** SHA-256 of the start receipt. */
  start: Sha256,
  startedAt: Instant,
  endedAt: Instant,
  artifacts: z.array(Artifact).min(1),
  /** Positions from the database, read in the dump's own snapshot, or before a `physical` backup. Absent if it has none. */
  reading: Reading.optional(),
  physical: PhysicalBackup.optional(),
  /** Versions of the server and of the tools, such as `{ server: '15.18', pg_dump: '15.18' }`. */
  versions: z.record(z.string(), z.string()),
  /** Notes from the protocol, such as the fingerprint of identities. Never a secret. */
  notes: z.record(z.string(), z.string()),
});
export type EndReceipt = z.infer<typeof EndReceipt>;

/** The result of a capture. The step makes the end receipt from it. */
export const Captured = EndReceipt.pick({
  startedAt: true,
  endedAt: true,
  artifacts: true,
  reading: true,
  physical: true,
  versions: true,
  notes: true,
});
export type Captured = z.infer<typeof Captured>;

/** A capture cannot start, because one that must come before it has not ended. */
export const PredecessorNotEnded = defineError('PredecessorNotEnded', 'refused');

/** A capture failed. Subclasses are the different cases. */
export class CaptureFailed extends LedgerholdError {
  override readonly name: string = 'CaptureFailed';
  readonly kind: ErrorKind = 'external';
}

/** Like `defineError`, for subclasses of `CaptureFailed`. */
export const defineCaptureFailure = <
  Name extends string,
  Kind extends ErrorKind,
  Args extends unknown[] = ErrorTexts,
  Means extends ErrorMeaning | undefined = undefined,
>(
  name: Name,
  traits: ErrorTraits<Kind, Means>,
  texts?: (...args: Args) => ErrorTexts,
) => defineError(name, traits, texts, CaptureFailed);

/** Identifies one attempt at a backup. Each receipt must name it. */
export interface RunIdentity {
  readonly network: string;
  readonly node: string;
  readonly slot: string;
  readonly fence: number;
}
