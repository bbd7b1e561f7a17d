import {
  type Cursor,
  createChangedObjectError,
  type Deliverable,
  type Delivered,
  type DeliveryPosition,
  type Destination,
  getFullyDeliveredPosition,
  isSubscribedToChain,
  MAX_OBJECTS_PER_RECEIPT,
  MemberRefused,
  MemberUnavailable,
  mergeChainCursors,
  type Stored,
  wantsChainFiles,
} from '#core/members/delivery.ts';
import type { Member, MemberFault } from '#core/members/members.ts';
import { toInstant } from '#core/names.ts';
import { MAX_VAULT_DOCUMENT_BYTES } from '#core/parsing/input-limits.ts';
import { ColdObject } from '#core/vault.ts';
import { type DeliveryTotals } from '#core/verify/delivery-totals.ts';
import { computeStreamSha256 } from '#io/crypto/digest.ts';
import { tapSha256 } from '#io/crypto/hash-stream.ts';
import type { SigningPorts } from '../logs/trust.ts';
import { type DeliveryUnit, isDamageError } from './deliverables.ts';
import { appendReceipt, type DeliveredState } from './deliveries.ts';
import { readMember } from './members.ts';

/** How often the registry is read again during a delivery. */
const REGISTRY_POLL_MS = 5_000;

/** The member, or the operator, has switched the delivery off while it was running. */
class Withdrawn extends Error {
  override readonly name = 'Withdrawn';
}

/** The member has switched chain files on or off, so the delivery restarts with what is now missing. */
class TakesOther extends Error {
  override readonly name = 'TakesOther';
}

export interface DeliverySessionPorts extends SigningPorts {
  readonly signal: AbortSignal;
  readonly onObject?: (member: string, item: Deliverable) => void;
  /** Reads a chain file in place of the vault, so that several members can share a download. */
  readonly readFile?: (item: Deliverable) => AsyncIterable<Uint8Array>;
}

/** The state of one delivery to one member: what the member has, what was added, and why the delivery stopped. */
export class MemberDeliverySession {
  readonly member: Member;
  /** Objects stored in this delivery. */
  count: number;
  /** Resolves when all manifest uploads queued so far have finished. Never rejects. */
  closed: Promise<void> = Promise.resolve();
  /** Why this delivery has stopped. */
  error: unknown;
  readonly #ports: DeliverySessionPorts;
  readonly #destination: Destination;
  readonly #stop = new AbortController();
  readonly #signal: AbortSignal;
  readonly #presentKeys: Set<string>;
  #state: DeliveredState;
  #delivered: Delivered[] = [];
  #cursors: Record<string, Cursor>;
  #hasUnrecordedCursors = false;
  #registryPolledAt: number;
  /** The member's newest version in the registry. Chains that it subscribed to mid-delivery wait for the next one. */
  #newest: Member | undefined;
  #failure: { readonly error: unknown } | undefined;

  /** `count`: objects that this delivery stored before it started again. */
  constructor(
    ports: DeliverySessionPorts,
    of: {
      readonly member: Member;
      /** When the member was read from the registry. */
      readonly asOf: Date;
      readonly state: DeliveredState;
      readonly destination: Destination;
    },
    count = 0,
  ) {
    this.#ports = ports;
    this.member = of.member;
    this.count = count;
    this.#destination = of.destination;
    this.#state = of.state;
    this.#presentKeys = new Set(of.state.held.keys());
    this.#cursors = { ...of.state.cursors };
    this.#registryPolledAt = of.asOf.getTime();
    this.#signal = AbortSignal.any([ports.signal, this.#stop.signal]);
  }

  get isActive(): boolean {
    return this.error === undefined && !this.#signal.aborted;
  }

  get cursors(): Readonly<Record<string, Cursor>> {
    return this.#cursors;
  }

  get totals(): DeliveryTotals {
    return this.#state.totals;
  }

  /** Undefined if nothing was delivered to this registration. */
  get lastReceiptAt(): string | undefined {
    return this.isNew ? undefined : this.#state.head?.value.at;
  }

  isSubscribed(node: string): boolean {
    return [this.member, this.#newest ?? this.member].every((member) => isSubscribedToChain(member, node));
  }

  /** Returns the manifest up to which the member has all the objects of a chain that it subscribes to. */
  getDeliveredChainPosition(node: string): DeliveryPosition | undefined {
    return getFullyDeliveredPosition(this.#cursors[node], this.member);
  }

  isWantedAndMissing({ key, kind }: Pick<Deliverable, 'key' | 'kind'>): boolean {
    return !this.#presentKeys.has(key) && (kind !== 'file' || wantsChainFiles(this.member));
  }

  /** Marks a unit's documents as present if the member already has its manifest: only chain files can be missing. */
  markDocumentsPresentIfManifestDelivered({ node, cursor, items }: DeliveryUnit): void {
    if (cursor.seq > (this.#cursors[node]?.seq ?? 0)) return;
    for (const { key, kind } of items) if (kind !== 'file') this.#presentKeys.add(key);
  }

  /** Stops the delivery. The first reason counts. Interrupted writes leave nothing visible. */
  stop(error: unknown): void {
    this.error ??= error;
    this.#stop.abort(error);
  }

  get url(): string {
    return this.#destination.url;
  }

  /** Whether this registration has no receipt yet. If so, the destination may hold another vault's files. */
  get isNew(): boolean {
    return this.#state.head?.value.since !== this.member.since;
  }

  /** Whether the member lets us read. Stops the delivery if the store refuses even the test. */
  async probeReadAccessOrStop(): Promise<boolean> {
    return (await this.#askOrStop(async () => this.#destination.mayRead?.(this.#signal))) === true;
  }

  /** Whether the member's object at this key has another digest; false if absent. A failed read stops the delivery. */
  async hasDifferentBytesAtDestination({ key, sha256 }: Pick<Deliverable, 'key' | 'sha256'>): Promise<boolean> {
    return ((await this.#readOrStop(key, computeStreamSha256)) ?? sha256) !== sha256;
  }

  /** Reads a document from the member's store; undefined if missing or unreadable. A failed read stops the delivery. */
  readDocumentFromDestination(key: string): Promise<Uint8Array | undefined> {
    return this.#readOrStop(key, readStreamUntilSizeLimit);
  }

  #readOrStop<T>(key: string, consume: (bytes: AsyncIterable<Uint8Array>) => Promise<T>): Promise<T | undefined> {
    return this.#askOrStop(async () => {
      const existing = await this.#destination.read?.(key, this.#signal);
      return existing && consume(existing);
    });
  }

  #askOrStop<T>(ask: () => Promise<T>): Promise<T | undefined> {
    return ask().catch((error: unknown): undefined => {
      this.stop(this.#signal.aborted ? this.#signal.reason : error);
    });
  }

  /** Stops the delivery and discards its unrecorded objects, so that the next delivery checks again. */
  stopAndDiscardUnrecordedObjects(fault: MemberFault): void {
    this.count -= this.#delivered.length;
    this.#delivered = [];
    this.stop(new MemberRefused(fault));
  }

  /**
   * Stores an object, unless the member has it or the delivery has stopped: then it resolves to undefined. Rejects if the
   * vault's copy is damaged.
   */
  async uploadIfMissing(item: Deliverable): Promise<Stored | undefined> {
    if (!this.isActive || !this.isWantedAndMissing(item)) return undefined;
    await this.#stopIfRegistrationChanged();
    const { key, size, sha256, kind, manifest } = item;
    const [folder, node = ''] = key.split('/');
    if (!this.isActive || (folder === 'chain' && !this.isSubscribed(node))) return undefined;
    let vaultFailure: { readonly error: unknown } | undefined;
    const openVerifiedUploadStream = () =>
      this.#readVerifiedBytes(item, (error) => {
        vaultFailure = { error };
      });
    try {
      const stored = await this.#destination.put(item, openVerifiedUploadStream, this.#signal);
      const at = toInstant(this.#ports.clock.now());
      this.#delivered.push({ key, size, sha256, kind, manifest, at, ...stored });
      this.#presentKeys.add(key);
      this.count += 1;
      this.#ports.onObject?.(this.member.member, item);
      return stored;
    } catch (error) {
      if (vaultFailure !== undefined) throw vaultFailure.error;
      // Some destinations copy from the vault themselves, and report damage there.
      if ((isDamageError(error) || error instanceof ColdObject) && error !== this.error) throw error;
      this.stop(this.#signal.aborted ? this.#signal.reason : error);
      return undefined;
    }
  }

  /** The bytes of an object. Fails with `HistoryDamaged` if they have changed since they were stored. */
  async *#readVerifiedBytes(item: Deliverable, onError: (error: unknown) => void): AsyncGenerator<Uint8Array> {
    // These bytes were checked when they were read.
    if (item.bytes !== undefined) return yield item.bytes;
    try {
      const stored = this.#ports.readFile?.(item) ?? this.#ports.vault.read(item.key);
      yield* tapSha256(stored, (digest, size) => {
        if (size !== item.size || digest !== item.sha256) throw createChangedObjectError(item);
      });
    } catch (error) {
      onError(error);
      throw error;
    }
  }

  /** Queues the upload of a unit's manifest and signature, if all its other objects have arrived. See `closed`. */
  queueManifestUpload({ node, cursor, items }: DeliveryUnit): void {
    const deliverManifest = async (): Promise<void> => {
      const hasMissingItems = (isManifestOrSignature: boolean) =>
        items.some((item) => (item.kind === 'seal') === isManifestOrSignature && this.isWantedAndMissing(item));
      if ((this.getDeliveredChainPosition(node)?.seq ?? 0) !== cursor.seq - 1 || hasMissingItems(false)) return;
      for (const item of items.filter(({ kind }) => kind === 'seal')) await this.uploadIfMissing(item);
      if (!this.isActive || hasMissingItems(true)) return;
      const moved = wantsChainFiles(this.member) ? cursor : { ...cursor, files: null };
      this.#cursors[node] = mergeChainCursors(this.#cursors[node], moved);
      this.#hasUnrecordedCursors = true;
      if (this.#delivered.length >= MAX_OBJECTS_PER_RECEIPT / 2) await this.#flushReceipts();
    };
    this.closed = this.closed.then(deliverManifest).catch((error: unknown) => this.stop(error));
  }

  async #stopIfRegistrationChanged(): Promise<void> {
    const { vault, clock } = this.#ports;
    if (Math.abs(clock.now().getTime() - this.#registryPolledAt) < REGISTRY_POLL_MS) return;
    this.#registryPolledAt = clock.now().getTime();
    try {
      const now = (await readMember(vault, this.member.member))?.value;
      const isTarget = now?.environmentBackupTarget === true && now.state !== 'suspended';
      if (!isTarget || now.since !== this.member.since) this.stop(new Withdrawn(this.member.member));
      else if (wantsChainFiles(now) !== wantsChainFiles(this.member)) this.stop(new TakesOther(this.member.member));
      else this.#newest = now;
    } catch (error) {
      this.stop(error);
    }
  }

  /** Waits for the queued manifests and writes the receipts. Never rejects. */
  async waitForUploadsAndWriteReceipts(): Promise<void> {
    await this.closed;
    await this.#flushReceipts();
  }

  /** Writes receipts for the delivered objects, in batches. Only the last advances the member's delivery position. */
  async #flushReceipts(): Promise<void> {
    try {
      while (this.#failure === undefined && (this.#delivered.length > 0 || this.#hasUnrecordedCursors)) {
        const delivered = this.#delivered.slice(0, MAX_OBJECTS_PER_RECEIPT);
        this.#delivered = this.#delivered.slice(delivered.length);
        const cursors = this.#delivered.length === 0 ? { ...this.#cursors } : this.#state.cursors;
        if (this.#delivered.length === 0) this.#hasUnrecordedCursors = false;
        const batch = { url: this.#destination.url, delivered, cursors };
        this.#state = await appendReceipt(this.#ports, this.member, this.#state, batch);
      }
    } catch (error) {
      this.#failure = { error };
      this.stop(error);
    }
  }

  /** The error to record for the member; undefined if the member caused none. */
  get refusal(): MemberRefused | MemberUnavailable | undefined {
    return this.error instanceof MemberRefused || this.error instanceof MemberUnavailable ? this.error : undefined;
  }

  /** An error that the member did not cause: a vault error, or the caller's abort reason. */
  get internalError(): unknown {
    if (this.#failure !== undefined) return this.#failure.error;
    return this.refusal !== undefined || this.isWithdrawn || this.needsRestart ? undefined : this.error;
  }

  get isWithdrawn(): boolean {
    return this.error instanceof Withdrawn;
  }

  get needsRestart(): boolean {
    return this.error instanceof TakesOther;
  }
}

/** Stops after the size of a document, because the member may have stored anything. */
export async function readStreamUntilSizeLimit(bytes: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  let size = 0;
  for await (const chunk of bytes) {
    chunks.push(Buffer.from(chunk));
    size += chunk.length;
    if (size > MAX_VAULT_DOCUMENT_BYTES) break;
  }
  return Buffer.concat(chunks);
}
