import {
  addDeliveryTotals,
  type Cursor,
  type Delivered,
  type DeliveryReceipt,
  getDeliveredFilesPosition,
  isCoveredByCursors,
  mergeChainCursors,
  NOTHING_DELIVERED,
} from '#core/members/delivery.ts';
import type { Member } from '#core/members/members.ts';
import { toInstant } from '#core/names.ts';
import type { Vault } from '#core/vault.ts';
import { type DeliveryTotals } from '#core/verify/delivery-totals.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { FORMAT_KEY, getDeliveryReceiptKey, isGenesisKey } from '../layout/layout.ts';
import type { Document } from '../logs/documents.ts';
import { appendToLog } from '../logs/numbered.ts';
import type { SigningPorts } from '../logs/trust.ts';
import {
  assertCitesPrevious,
  createMissingDocumentError,
  createSignerKeyCache,
  findNewestDocumentSeq,
  putNextDocument,
  RECEIPTS,
  readSignedDocument,
  requireSignedDocument,
  type SignedDocument,
} from './documents.ts';

/** What a member's receipts say about its current destination. */
export interface DeliveredState {
  /** The newest receipt of any destination. The next receipt cites it. */
  readonly head: Pick<Document<DeliveryReceipt>, 'value' | 'sha256'> | undefined;
  /** By chain node name: the manifest up to which the member has every object. */
  readonly cursors: Readonly<Record<string, Cursor>>;
  /**
   * By object key: what the member has beyond its last completely delivered manifests, plus the format file and the
   * public keys. Other deliveries may have stored some of these objects.
   */
  readonly held: ReadonlyMap<string, DeliveredObjectRef>;
  readonly totals: DeliveryTotals;
}

/** `receipt` is the number of the receipt that lists the object. */
type DeliveredObjectRef = Pick<Delivered, 'kind' | 'manifest'> & { readonly receipt: number };

type SignedReceipt = SignedDocument<DeliveryReceipt>;

/** All receipts of a member, newest first. Checks that each cites the one before it. Rejects with `NotADocument`. */
export async function* readDeliveryReceiptsNewestFirst(vault: Vault, member: string): AsyncGenerator<SignedReceipt> {
  yield* readReceiptsBackwards(vault, member, await findNewestDocumentSeq(vault, RECEIPTS, member), 1);
}

/** Like `readDeliveryReceiptsNewestFirst`, but starts at the given number and reads `concurrency` at a time. */
async function* readReceiptsBackwards(
  vault: Vault,
  member: string,
  newestSeq: number,
  concurrency: number,
): AsyncGenerator<SignedReceipt> {
  const signers = createSignerKeyCache(vault);
  let newer: SignedReceipt | undefined;
  for (let seq = newestSeq; seq > 0; seq -= concurrency) {
    const seqs = Array.from({ length: Math.min(concurrency, seq) }, (_, n) => seq - n);
    const page = await Promise.all(seqs.map((each) => readSignedDocument(vault, RECEIPTS, member, each, signers)));
    for (const [n, receipt] of page.entries()) {
      if (receipt === undefined) throw createMissingDocumentError(getDeliveryReceiptKey(member, seq - n));
      if (newer !== undefined) assertCitesPrevious(receipt, newer);
      newer = receipt;
      if (receipt.value.seq === 1) assertCitesPrevious(undefined, receipt);
      yield receipt;
    }
  }
}

/** Receipts to read at once, because a year of deliveries leaves thousands of small ones. */
const READ_AHEAD = 16;

/** Receipts of the member's current destination, from the given number backwards. Rejects with `NotADocument`. */
export async function* readCurrentRegistrationReceipts(
  vault: Vault,
  { member, since }: Member,
  newestSeq: number,
): AsyncGenerator<SignedReceipt> {
  for await (const receipt of readReceiptsBackwards(vault, member, newestSeq, READ_AHEAD)) {
    if (receipt.value.since < since) return;
    if (receipt.value.since === since) yield receipt;
  }
}

/** Returns the id of a destination that is used in the keys of its markers. */
export const hashDestinationUrl = (url: string): string => sha256(Buffer.from(url)).slice(0, 16);

/** Whether any receipt, from any registration, names this destination. Rejects with `NotADocument`. */
export async function hasReceiptForDestination(vault: Vault, member: string, url: string): Promise<boolean> {
  const newest = await findNewestDocumentSeq(vault, RECEIPTS, member);
  for await (const { value } of readReceiptsBackwards(vault, member, newest, READ_AHEAD))
    if (value.destination === url) return true;
  return false;
}

/** Reads what a member has received, from the newest two receipts and those about partly delivered manifests. */
export async function readDeliveredState(vault: Vault, { member, since }: Member): Promise<DeliveredState> {
  const signers = createSignerKeyCache(vault);
  const requireReceipt = (seq: number) => requireSignedDocument(vault, RECEIPTS, member, seq, signers);
  const newest = await findNewestDocumentSeq(vault, RECEIPTS, member);
  if (newest === 0) return { head: undefined, held: new Map(), cursors: {}, totals: NOTHING_DELIVERED };
  const head = await requireReceipt(newest);
  assertCitesPrevious(newest === 1 ? undefined : await requireReceipt(newest - 1), head);
  if (head.value.since !== since) return { head, held: new Map(), cursors: {}, totals: NOTHING_DELIVERED };
  const { cursors, totals, trust, begun } = head.value;
  const held = new Map<string, DeliveredObjectRef>(trust.map((key) => [key, { kind: 'document', receipt: newest }]));
  for (const { value } of [head, ...(await mapConcurrent(begun, requireReceipt, READ_AHEAD))]) {
    for (const [key, each] of listReceiptObjects(value))
      if (!isCoveredByCursors({ key, ...each }, cursors)) held.set(key, each);
  }
  return { head, held, cursors, totals };
}

const listReceiptObjects = ({ seq, delivered }: DeliveryReceipt): [string, DeliveredObjectRef][] =>
  delivered.map(({ key, kind, manifest }) => [key, { kind, manifest, receipt: seq }]);

/**
 * Writes a receipt for a batch after the newest one, which another delivery may have written. An object that another
 * receipt lists already is not listed again, so it counts once. Resolves to the new state. If the member has registered
 * another destination meanwhile, writes nothing: the old destination no longer counts. Rejects with `NotADocument`.
 */
export async function appendReceipt(
  ports: SigningPorts,
  member: Member,
  state: DeliveredState,
  batch: {
    readonly url: string;
    readonly delivered: readonly Delivered[];
    readonly cursors: DeliveredState['cursors'];
  },
): Promise<DeliveredState> {
  let { head, held } = state;
  return appendToLog(ports.vault, async (put, conflicts) => {
    if (conflicts > 0) {
      const other = await requireSignedDocument(ports.vault, RECEIPTS, member.member, (head?.value.seq ?? 0) + 1);
      assertCitesPrevious(head, other);
      head = other;
      if (other.value.since === member.since) held = new Map([...held, ...listReceiptObjects(other.value)]);
    }
    if (head !== undefined && head.value.since > member.since) return { ...state, head };
    const currentReceipt = head?.value.since === member.since ? head.value : undefined;
    const before = { cursors: currentReceipt?.cursors ?? {}, totals: currentReceipt?.totals ?? NOTHING_DELIVERED };
    const delivered = batch.delivered.filter(({ key }) => !held.has(key));
    const cursors = mergeCursors(before.cursors, batch.cursors);
    if (delivered.length === 0 && hasSameCursors(cursors, before.cursors)) return { head, held, ...before };
    const begun = [...held].filter(([key, each]) => !isCoveredByCursors({ key, ...each }, cursors));
    const { value, sha256 } = await putNextDocument(put, ports, RECEIPTS, member, head, {
      format: 'ledgerhold/delivery/1',
      destination: batch.url,
      at: toInstant(ports.clock.now()),
      delivered,
      cursors,
      totals: addDeliveryTotals(before.totals, delivered),
      trust: [...new Set([...(currentReceipt?.trust ?? []), ...delivered.map(({ key }) => key).filter(isMetadataKey)])],
      begun: [...new Set(begun.map(([, each]) => each.receipt))].toSorted((a, b) => a - b),
    });
    const ahead = listReceiptObjects(value).filter(([key, each]) => !isCoveredByCursors({ key, ...each }, cursors));
    return { head: { value, sha256 }, cursors, totals: value.totals, held: new Map([...held, ...ahead]) };
  });
}

const isMetadataKey = (key: string): boolean => key === FORMAT_KEY || key.startsWith('keys/') || isGenesisKey(key);

type Cursors = DeliveredState['cursors'];

const hasSameCursors = (a: Cursors, b: Cursors): boolean =>
  Object.keys({ ...a, ...b }).every(
    (node) =>
      a[node]?.seq === b[node]?.seq &&
      getDeliveredFilesPosition(a[node])?.seq === getDeliveredFilesPosition(b[node])?.seq,
  );

/** Merges delivery positions chain by chain, because two concurrent deliveries may have advanced different chains. */
function mergeCursors(a: Cursors, b: Cursors): Cursors {
  const moved = Object.entries(b).map(([node, cursor]) => [node, mergeChainCursors(a[node], cursor)]);
  return { ...a, ...Object.fromEntries(moved) };
}
