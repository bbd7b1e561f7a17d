import * as z from 'zod';
import { BlockNumber, HistoryDamaged } from '../chain/chain.ts';
import { defineError, LedgerholdError } from '../errors.ts';
import { Instant, NetworkName, Seq, Sha256 } from '../names.ts';
import type { WrittenObject } from '../vault.ts';
import { DeliveryTotals } from '../verify/delivery-totals.ts';
import { type Member, type MemberFault, MemberId } from './members.ts';

/** One object to deliver. It has the same key in the vault and at members. Size in bytes. */
export interface Deliverable extends WrittenObject {
  /** Files and documents come before the manifest that lists them. The manifest and its signature come last. */
  readonly kind: 'file' | 'document' | 'seal';
  /** Number of the manifest that adds this object; absent if no manifest does. */
  readonly manifest?: Seq;
  /** The content of a document, cached because it had to be read anyway. */
  readonly bytes?: Uint8Array;
  /** `put` must determine who wrote the object, even after a lost response, and report `written` if we did. */
  readonly asClaim?: true;
}

/** Creates the error for a vault object whose bytes have changed since they were stored. */
export const createChangedObjectError = ({ key }: Pick<Deliverable, 'key'>): HistoryDamaged =>
  new HistoryDamaged(
    `${key} in the vault has changed since it was stored, so it is not delivered`,
    'Run `ledgerhold verify --all` and restore what it names from another copy. Then deliver again.',
  );

/** The result of writing an object to a member's store. */
export const Stored = z.strictObject({
  /**
   * `written`: stored now. `there`: the key existed already, as after an interrupted delivery. `same`: it existed, and
   * reading it showed the same bytes.
   */
  outcome: z.enum(['written', 'same', 'there']),
  /** S3 compared the stored bytes with the sealed SHA-256 and returned it. */
  attested: z.literal('sha256').optional(),
  /** Checksum from S3 for copied objects, in base64. */
  crc64nvme: z.string().optional(),
  /** Checksum from S3 for objects sent in parts, in base64. */
  crc32: z.string().optional(),
  versionId: z.string().optional(),
  /** `AES256`, or the ARN of the key that S3 used. */
  encryption: z.string().optional(),
});
export type Stored = z.infer<typeof Stored>;

/** A position in a chain's history: the last manifest that a member has received. */
export const DeliveryPosition = z.strictObject({
  seq: Seq,
  /** Digest of the manifest. */
  sha256: Sha256,
  sealedAt: Instant,
  /** The last block of the history as of this manifest; null if the history has no block. */
  block: BlockNumber.nullable(),
});
export type DeliveryPosition = z.infer<typeof DeliveryPosition>;

/** A member's delivery progress for one chain. Chain files may lag behind the documents. */
export const Cursor = z.strictObject({
  ...DeliveryPosition.shape,
  /** Progress of the chain files; null if none were delivered, absent if it equals that of the documents. */
  files: DeliveryPosition.nullable().optional(),
});
export type Cursor = z.infer<typeof Cursor>;

/** Returns the last manifest whose chain files the member has received. */
export const getDeliveredFilesPosition = (cursor: Cursor | undefined): DeliveryPosition | undefined =>
  cursor?.files === undefined ? cursor : (cursor.files ?? undefined);

export const isSubscribedToChain = ({ chains }: Pick<Member, 'chains'>, node: string): boolean =>
  chains?.includes(node) ?? true;

export const wantsChainFiles = ({ chainFiles }: Pick<Member, 'chainFiles'>): boolean => chainFiles !== false;

/** Returns the last manifest for which the member has received everything that it subscribes to. */
export const getFullyDeliveredPosition = (
  cursor: Cursor | undefined,
  member: Pick<Member, 'chainFiles'>,
): DeliveryPosition | undefined => (wantsChainFiles(member) ? getDeliveredFilesPosition(cursor) : cursor);

const pickLaterPosition = (a: DeliveryPosition | undefined, b: DeliveryPosition | undefined) =>
  (b?.seq ?? 0) > (a?.seq ?? 0) ? b : a;

const toDeliveryPosition = ({ seq, sha256, sealedAt, block }: DeliveryPosition): DeliveryPosition => ({
  seq,
  sha256,
  sealedAt,
  block,
});

/** Merges two cursors of one chain, which may both have moved. */
export function mergeChainCursors(a: Cursor | undefined, b: Cursor): Cursor {
  const all = toDeliveryPosition(pickLaterPosition(a, b) ?? b);
  const files = pickLaterPosition(getDeliveredFilesPosition(a), getDeliveredFilesPosition(b));
  return files?.seq === all.seq ? all : { ...all, files: files === undefined ? null : toDeliveryPosition(files) };
}

/** What the receipts and the proofs of a member have in common. */
export const destinationFields = {
  network: NetworkName,
  member: MemberId,
  seq: Seq,
  /** SHA-256 of the bytes of document `seq - 1`; null for the first. */
  previous: Sha256.nullable(),
  /** The version of the member's record that registered this destination. Tells it apart from earlier destinations. */
  since: z.int().min(1),
  destination: z.string(),
  at: Instant,
};

/** `deliveries/<id>/<seq>.json`: the objects of one delivered batch. Signed, and cites the receipt before it. */
export const DeliveryReceipt = z.strictObject({
  format: z.literal('ledgerhold/delivery/1'),
  ...destinationFields,
  delivered: z.array(
    z.strictObject({
      key: z.string(),
      size: z.int().min(0),
      sha256: Sha256,
      kind: z.enum(['file', 'document', 'seal']),
      /** Number of the manifest that adds this object; absent for the format file, public keys and a genesis. */
      manifest: Seq.optional(),
      at: Instant,
      ...Stored.shape,
    }),
  ),
  /** The member's delivery progress for each chain, including this receipt. */
  cursors: z.record(z.string(), Cursor),
  /** Object keys of the vault's format file, and of the public keys and genesis files that the member has received. */
  trust: z.array(z.string()),
  totals: DeliveryTotals,
  /** Sequence numbers of earlier receipts that list objects of manifests that are not yet fully delivered. */
  begun: z.array(Seq),
  signer: Sha256,
});
export type DeliveryReceipt = z.infer<typeof DeliveryReceipt>;
export type Delivered = DeliveryReceipt['delivered'][number];

/** Whether the cursors (a member's delivery progress for each chain) show that the object was already delivered. */
export function isCoveredByCursors(
  { key, kind, manifest }: Pick<Delivered, 'key' | 'kind' | 'manifest'>,
  cursors: DeliveryReceipt['cursors'],
): boolean {
  const cursor = cursors[key.split('/')[1] ?? ''];
  return (manifest ?? 0) <= ((kind === 'file' ? getDeliveredFilesPosition(cursor) : cursor)?.seq ?? 0);
}

/** At about 400 bytes per object, this keeps a receipt far below the size limit for documents. */
export const MAX_OBJECTS_PER_RECEIPT = 500;

export const NOTHING_DELIVERED: DeliveryTotals = { objects: 0, files: 0, bytes: 0, unproven: 0 };

export const addDeliveryTotals = (totals: DeliveryTotals, delivered: readonly Delivered[]): DeliveryTotals => ({
  objects: totals.objects + delivered.length,
  files: totals.files + delivered.filter(({ kind }) => kind === 'file').length,
  bytes: totals.bytes + delivered.reduce((sum, { size }) => sum + size, 0),
  unproven: totals.unproven + delivered.filter(({ outcome }) => outcome === 'there').length,
});

/** The member's store does not answer, throttles, or the connection breaks. Deliveries try again by themselves. */
export const MemberUnavailable = defineError('MemberUnavailable', 'external');
export type MemberUnavailable = InstanceType<typeof MemberUnavailable>;

/** The member's store denies access, or is not the registered one. Deliveries stop until someone fixes this. */
export class MemberRefused extends LedgerholdError {
  override readonly name = 'MemberRefused';
  readonly kind = 'refused';
  readonly fault: MemberFault;
  constructor(fault: MemberFault, options?: ErrorOptions) {
    super(fault.message, fault.remedy, options);
    this.fault = fault;
  }
}

/** Our own delivery role is missing or unknown. This is not the member's fault, so its registry is not changed. */
export const DeliveryRoleUnusable = defineError('DeliveryRoleUnusable', 'external');
export type DeliveryRoleUnusable = InstanceType<typeof DeliveryRoleUnusable>;

/** Creates the fault for a delivered file whose bytes have changed. Deliveries never overwrite files. */
export const createTamperedFault = (url: string, objectKey: string): MemberFault => ({
  name: 'TAMPERED',
  message: `${objectKey} in ${url} has changed since it was delivered`,
  remedy: 'Find out who changed it. Move the file away or restore its first version, then run the check again.',
});

/** Creates the fault for a delivered file that someone removed. The file is not delivered again automatically. */
export const createMissingAtMemberFault = (url: string, objectKey: string, others = 0): MemberFault => ({
  name: 'MISSING_AT_MEMBER',
  message: `${objectKey} was delivered to ${url}, but is missing now${others === 0 ? '' : ` (and ${others} more)`}`,
  remedy:
    'Find out who removed it. Restore it, for example from an older version, and run the check again. Or register the ' +
    'destination again: then everything that is missing is delivered.',
});

/** Creates the fault for a delivered file that was cut or extended. Sizes in bytes. */
export const createWrongSizeFault = (url: string, objectKey: string, size: number, delivered: number): MemberFault => ({
  name: 'WRONG_SIZE',
  message: `${objectKey} in ${url} has ${size} bytes, but was delivered with ${delivered}`,
  remedy:
    'Find out who changed it. Restore its first version, and run the check again. Or move it away, and register the ' +
    'destination again.',
});

/** Fault: the destination holds another vault's files, as after a redeployment. Nothing is added to them. */
export const createForeignHistoryFault = (url: string, objectKey: string): MemberFault => ({
  name: 'OTHER_HISTORY',
  message: `${url} has the history of another vault: its ${objectKey} differs from this vault’s`,
  remedy:
    'The operator can continue that vault (docs/stack-changes.md). Or the member registers an empty bucket or ' +
    'folder, and keeps the old files.',
});

/** Fault: the destination holds vault files that this vault did not deliver, and we cannot read whose they are. */
export const createUnreadableHistoryFault = (url: string): MemberFault => ({
  name: 'OTHER_HISTORY',
  message: `${url} has files of this network that this vault did not send, and the operator may not read them`,
  remedy:
    'If they are from an earlier vault, the operator can continue that one (docs/stack-changes.md). If not, allow ' +
    'reading (the template’s --grant-reads) and check again, or register an empty bucket or folder.',
});

/** Faults that reading back can find. */
export const READ_BACK_FAULTS: readonly string[] = ['TAMPERED', 'MISSING_AT_MEMBER'];

/**
 * A member's store, including its key prefix. Every call times out if the store does not respond: through the idle
 * timeout in `vault/members` for folders, and through the client's timeouts (`src/aws/s3/client.ts`) for buckets.
 */
export interface Destination {
  /** For display: `file:///…` or `s3://bucket/prefix`. */
  readonly url: string;
  /**
   * Stores an object once; an existing object is never changed. `body` returns the bytes, from the start at each call,
   * for destinations that cannot copy from the vault themselves. Rejects with `MemberUnavailable` (if the answer was
   * lost, the object may exist), with `MemberRefused`, with `HistoryDamaged`, `VaultUnavailable` or
   * `DeliveryRoleUnusable` for problems on our side, or with the error of `body` or `signal`. After these other errors
   * the object does not exist, except for `MemberRefused` with `ANOTHER_KEY`, which shows only in the answer.
   */
  put(item: Deliverable, body: () => AsyncIterable<Uint8Array>, signal: AbortSignal): Promise<Stored>;
  /**
   * Tests the destination by writing a test file, and returns the faults that it finds. Rejects with
   * `MemberUnavailable` if the store does not answer, with `DeliveryRoleUnusable`, or with the reason of `signal`.
   */
  check(signal?: AbortSignal): Promise<readonly MemberFault[]>;
  /**
   * Reads an object back. Undefined if it is missing or the member does not allow reading: a bucket that we may not
   * list gives the same answer to both, and `mayRead` tells which one it is. Rejects like `put`, and so does the
   * stream.
   */
  read?(key: string, signal: AbortSignal): Promise<AsyncIterable<Uint8Array> | undefined>;
  /** An object's size in bytes, even if it is archived. Undefined like `read`. Rejects like `put`. */
  readSize?(key: string, signal: AbortSignal): Promise<number | undefined>;
  /** All objects. Absent for an S3 bucket, whose policy denies listing. Rejects like `put`. */
  list?(): AsyncIterable<Pick<WrittenObject, 'key' | 'size'>>;
  /** Whether the member allows reading. Tests it by writing a test file. Rejects like `put`. */
  mayRead?(signal: AbortSignal): Promise<boolean>;
}

/** Converts any error to the form that the member registry stores. */
export const toMemberFault = (error: unknown): MemberFault => {
  if (error instanceof MemberRefused) return error.fault;
  if (error instanceof LedgerholdError) return { name: error.name, message: error.message, remedy: error.remedy };
  return { name: 'Unexpected', message: String(error), remedy: 'Report this. The log has the details.' };
};
