import type { BlockRef } from '../chain/chain.ts';
import type { Instant, Sha256 } from '../names.ts';
import { type DeliveryTotals } from '../verify/delivery-totals.ts';
import { createUnknownFinding, createViolation, type Finding } from '../verify/proof.ts';
import {
  addDeliveryTotals,
  type Cursor,
  type Delivered,
  type DeliveryPosition,
  type DeliveryReceipt,
  getDeliveredFilesPosition,
  NOTHING_DELIVERED,
} from './delivery.ts';
import { READ_BACK_DAYS, type ReadBack, toEpochDay } from './read-back.ts';

/** An object that the vault delivers to members. Size and digest are undefined if no manifest records them. */
export interface DeliverableObject extends Pick<Delivered, 'key' | 'kind'> {
  readonly size: number | undefined;
  readonly sha256: Sha256 | undefined;
}

/** Everything that one manifest adds: its files and documents, its signature, and the manifest itself. */
export interface ManifestUnit {
  readonly node: string;
  readonly seq: number;
  readonly sha256: Sha256;
  readonly sealedAt: Instant;
  readonly head: BlockRef | null;
  readonly objects: readonly DeliverableObject[];
}

/** Index of all objects that a vault delivers to members. */
export interface DeliverableIndex {
  readonly objects: ReadonlyMap<string, DeliverableObject>;
  readonly findUnit: (node: string, seq: number) => ManifestUnit | undefined;
}

/** The state accumulated from the earlier receipts of the same registration. */
export interface ReceiptContext {
  /** The previous receipt. Undefined if there is none, or it is unreadable (`known` is false). */
  readonly before: DeliveryReceipt | undefined;
  /** False if the previous receipt cannot be read. */
  readonly known: boolean;
  /** The vault objects that the earlier receipts list. Verifying a receipt adds its objects. */
  readonly deliveredObjects: Set<DeliverableObject>;
  /** False if an earlier receipt cannot be read, in which case `deliveredObjects` may be incomplete. */
  readonly isComplete: boolean;
}

/** Builds the context that follows a valid receipt, assuming that the member has no objects beyond its cursors. */
export function buildContextAfterReceipt(
  receipt: DeliveryReceipt,
  { objects }: DeliverableIndex,
  units: readonly ManifestUnit[],
): ReceiptContext {
  const deliveredObjects = new Set<DeliverableObject>(receipt.trust.flatMap((key) => objects.get(key) ?? []));
  for (const { node, seq, objects: added } of units) {
    const cursor = receipt.cursors[node];
    const files = getDeliveredFilesPosition(cursor)?.seq ?? 0;
    const others = cursor?.seq ?? 0;
    for (const each of added) if (seq <= (each.kind === 'file' ? files : others)) deliveredObjects.add(each);
  }
  return { before: receipt, known: true, deliveredObjects, isComplete: true };
}

/** Compares a receipt with the vault's history and with the receipts before it. */
export function verifyDeliveryReceipt(
  receiptKey: string,
  receipt: DeliveryReceipt,
  context: ReceiptContext,
  deliverables: DeliverableIndex,
): Finding[] {
  return [
    ...verifyDeliveredObjects(receiptKey, receipt, context.deliveredObjects, deliverables),
    ...verifyCursors(receiptKey, receipt, context, deliverables),
    ...(context.known
      ? [...verifyTotals(receiptKey, receipt, context.before), ...verifyTrustList(receiptKey, receipt, context.before)]
      : []),
  ];
}

function verifyDeliveredObjects(
  receiptKey: string,
  { delivered }: DeliveryReceipt,
  deliveredObjects: Set<DeliverableObject>,
  deliverables: DeliverableIndex,
): Finding[] {
  const wrong: string[] = [];
  const twice: string[] = [];
  const unknown: string[] = [];
  for (const { key, size, sha256, kind } of delivered) {
    const listed = deliverables.objects.get(key);
    if (listed === undefined) unknown.push(key);
    else {
      if (deliveredObjects.has(listed)) twice.push(key);
      deliveredObjects.add(listed);
      if (kind !== listed.kind || size !== (listed.size ?? size) || sha256 !== (listed.sha256 ?? sha256))
        wrong.push(key);
    }
  }
  const createViolationIfAnyKeys = (code: string, keys: readonly string[], problemDescription: string): Finding[] =>
    keys.length === 0
      ? []
      : [createViolation(code, receiptKey, `${receiptKey} lists ${problemDescription}: ${abbreviateKeys(keys)}`)];
  return [
    ...createViolationIfAnyKeys('DELIVERED_WRONG', wrong, 'files that differ from this vault’s'),
    ...createViolationIfAnyKeys('DELIVERED_TWICE', twice, 'files that an earlier receipt has counted already'),
    ...createUnlistedObjectsFindings(receiptKey, unknown),
  ];
}

/** Reports `unknown`, not a violation: the newest manifests may have been removed, or not copied here yet. */
const createUnlistedObjectsFindings = (receiptKey: string, keys: readonly string[]): Finding[] => {
  if (keys.length === 0) return [];
  const text = `${receiptKey} lists files that no manifest here has: removed, or not copied yet (${abbreviateKeys(keys)})`;
  return [createUnknownFinding('DELIVERED_UNKNOWN', receiptKey, text)];
};

const abbreviateKeys = ([first = '', ...more]: readonly string[]): string =>
  more.length === 0 ? first : `${first} and ${more.length} more`;

/** Chain files have their own position in a cursor, because they may lag behind the other objects. */
const fileSide = { getPosition: getDeliveredFilesPosition, includesKind: (kind: string) => kind === 'file' };
const documentSide = {
  getPosition: (cursor: Cursor | undefined) => cursor,
  includesKind: (kind: string) => kind !== 'file',
};

const isSamePosition = (a: DeliveryPosition, b: DeliveryPosition | null | undefined): boolean =>
  a.seq === b?.seq && a.sha256 === b.sha256 && a.sealedAt === b.sealedAt && a.block === b.block;

/** A cursor must not go back, must be a manifest of the history, and every object before it must be in a receipt. */
function verifyCursors(
  receiptKey: string,
  receipt: DeliveryReceipt,
  { before, deliveredObjects, isComplete }: ReceiptContext,
  deliverables: DeliverableIndex,
) {
  const found: Finding[] = [];
  const addWrongCursorViolation = (text: string) =>
    void found.push(createViolation('CURSOR_WRONG', receiptKey, `${receiptKey} ${text}`));
  for (const [node, old] of Object.entries(before?.cursors ?? {})) {
    const now = receipt.cursors[node];
    const regressed =
      now === undefined ||
      now.seq < old.seq ||
      (now.seq === old.seq && now.sha256 !== old.sha256) ||
      (getDeliveredFilesPosition(now)?.seq ?? 0) < (getDeliveredFilesPosition(old)?.seq ?? 0);
    if (regressed) addWrongCursorViolation(`moves ${node} back before manifest ${old.seq}`);
  }
  for (const [node, cursor] of Object.entries(receipt.cursors)) {
    const old = before?.cursors[node];
    // A position that has not moved was already verified with the previous receipt.
    const positions = [cursor, ...(cursor.files ? [cursor.files] : [])].filter(
      (position) => !isSamePosition(position, old) && !isSamePosition(position, old?.files),
    );
    const unknown = positions.filter(({ seq }) => deliverables.findUnit(node, seq) === undefined);
    if (unknown.length > 0) {
      found.push(...createUnlistedObjectsFindings(receiptKey, [`manifest ${unknown[0]?.seq} of ${node}`]));
      continue;
    }
    for (const { seq, sha256, sealedAt, block } of positions) {
      const unit = deliverables.findUnit(node, seq);
      const same = unit?.sha256 === sha256 && unit.sealedAt === sealedAt && (unit.head?.number ?? null) === block;
      if (!same) addWrongCursorViolation(`has another manifest ${seq} of ${node} than this vault`);
    }
    if (!isComplete) continue;
    const missing: string[] = [];
    for (const side of [fileSide, documentSide]) {
      const upTo = side.getPosition(cursor)?.seq ?? 0;
      for (let n = (side.getPosition(before?.cursors[node])?.seq ?? 0) + 1; n <= upTo; n++) {
        const objects = deliverables.findUnit(node, n)?.objects.filter(({ kind }) => side.includesKind(kind)) ?? [];
        missing.push(...objects.filter((each) => !deliveredObjects.has(each)).map(({ key }) => key));
      }
    }
    if (missing.length > 0)
      addWrongCursorViolation(
        `says that the member has all of ${node} up to manifest ${cursor.seq}, but no receipt lists ${abbreviateKeys(missing)}`,
      );
  }
  return found;
}

function verifyTotals(
  receiptKey: string,
  { totals, delivered }: DeliveryReceipt,
  previousReceipt: DeliveryReceipt | undefined,
) {
  const sums = addDeliveryTotals(previousReceipt?.totals ?? NOTHING_DELIVERED, delivered);
  const names = (Object.keys(sums) as (keyof DeliveryTotals)[]).filter((name) => totals[name] !== sums[name]);
  if (names.length === 0) return [];
  const mismatches = names.map((name) => `${totals[name]} ${name}, not ${sums[name]}`).join('; ');
  return [createViolation('TOTALS_WRONG', receiptKey, `${receiptKey} does not add up: it says ${mismatches}`)];
}

/** Verifies that the `trust` list (public keys and format file) only grows, and only by delivered objects. */
function verifyTrustList(
  receiptKey: string,
  { trust, delivered }: DeliveryReceipt,
  previousReceipt: DeliveryReceipt | undefined,
) {
  const known = new Set([...(previousReceipt?.trust ?? []), ...delivered.map(({ key }) => key)]);
  const wrong = [
    ...trust.filter((key) => !known.has(key)),
    ...(previousReceipt?.trust.filter((key) => !trust.includes(key)) ?? []),
  ];
  if (wrong.length === 0) return [];
  return [
    createViolation(
      'TRUST_WRONG',
      receiptKey,
      `${receiptKey} and the receipts before it disagree whether the member has ${abbreviateKeys(wrong)}`,
    ),
  ];
}

/** Verifies a read-back result against the previous one of the same registration (undefined for the first). */
export function verifyReadBackFollowsPrevious(
  readBackKey: string,
  readBack: ReadBack,
  previousReadBack: ReadBack | undefined,
): Finding[] {
  const upTo = [...(previousReadBack?.upTo ?? Array.from({ length: READ_BACK_DAYS }, () => 0))];
  if (readBack.whole) upTo[readBack.day % READ_BACK_DAYS] = readBack.receipts;
  // After a day that a wrong clock has recorded, reading goes on with the real one.
  const mayDayGoBack = (previousReadBack?.day ?? 0) > toEpochDay(new Date(readBack.at));
  const regressed = (['day', 'receipts', 'proven'] as const).filter(
    (name) => readBack[name] < (previousReadBack?.[name] ?? 0) && !(name === 'day' && mayDayGoBack),
  );
  const names = [...regressed, ...(upTo.every((n, day) => n === readBack.upTo[day]) ? [] : ['upTo'])];
  if (names.length === 0) return [];
  return [
    createViolation(
      'READ_BACK_WRONG',
      readBackKey,
      `${readBackKey} contradicts the read-back before it: ${names.join(', ')}`,
    ),
  ];
}
