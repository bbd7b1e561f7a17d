import type { BlockRef } from '../chain/chain.ts';
import type { Instant, Sha256 } from '../names.ts';
import { type Finding, violation } from '../proof.ts';
import {
  type Cursor,
  type Delivered,
  type DeliveryReceipt,
  type DeliveryTotals,
  filesReach,
  NOTHING_DELIVERED,
  type Reach,
  totalsWith,
} from './delivery.ts';
import { READ_BACK_DAYS, type ReadBack } from './read-back.ts';

/** An object that the vault has for members. Size and digest are undefined if the history does not say them. */
export interface Listed extends Pick<Delivered, 'key' | 'kind'> {
  readonly size: number | undefined;
  readonly sha256: Sha256 | undefined;
}

/** Everything that one manifest adds: its files and documents, its signature, and the manifest itself. */
export interface Unit {
  readonly node: string;
  readonly seq: number;
  readonly sha256: Sha256;
  readonly sealedAt: Instant;
  readonly head: BlockRef | null;
  readonly objects: readonly Listed[];
}

/** Everything that a vault has for members. */
export interface Shared {
  readonly objects: ReadonlyMap<string, Listed>;
  readonly unit: (node: string, seq: number) => Unit | undefined;
}

/** What the earlier receipts of the same registration say. */
export interface Standing {
  /** The receipt before this one. Undefined if there is none, or it is not `known`. */
  readonly before: DeliveryReceipt | undefined;
  /** False if the receipt before this one cannot be read. */
  readonly known: boolean;
  /** Objects of the vault that they list. Proving a receipt adds its own. */
  readonly there: Set<Listed>;
  /** False if any of them cannot be read, so `there` may be incomplete. */
  readonly whole: boolean;
}

/** What a member has by a good receipt, if nothing that it has is beyond the cursors. */
export function standingAfter(receipt: DeliveryReceipt, { objects }: Shared, units: readonly Unit[]): Standing {
  const there = new Set<Listed>(receipt.trust.flatMap((key) => objects.get(key) ?? []));
  for (const { node, seq, objects: added } of units) {
    const cursor = receipt.cursors[node];
    const [files, others] = [filesReach(cursor)?.seq ?? 0, cursor?.seq ?? 0];
    for (const each of added) if (seq <= (each.kind === 'file' ? files : others)) there.add(each);
  }
  return { before: receipt, known: true, there, whole: true };
}

/** Compares a receipt with the vault's history and with the receipts before it. */
export function proveReceipt(key: string, value: DeliveryReceipt, standing: Standing, shared: Shared): Finding[] {
  return [
    ...proveDelivered(key, value, standing.there, shared),
    ...proveCursors(key, value, standing, shared),
    ...(standing.known
      ? [...proveTotals(key, value, standing.before), ...proveTrust(key, value, standing.before)]
      : []),
  ];
}

function proveDelivered(about: string, { delivered }: DeliveryReceipt, there: Set<Listed>, shared: Shared): Finding[] {
  const [wrong, twice, unknown]: [string[], string[], string[]] = [[], [], []];
  for (const { key, size, sha256, kind } of delivered) {
    const listed = shared.objects.get(key);
    if (listed === undefined) unknown.push(key);
    else {
      if (there.has(listed)) twice.push(key);
      there.add(listed);
      if (kind !== listed.kind || size !== (listed.size ?? size) || sha256 !== (listed.sha256 ?? sha256))
        wrong.push(key);
    }
  }
  const report = (code: string, keys: readonly string[], what: string): Finding[] =>
    keys.length === 0 ? [] : [violation(code, about, `${about} lists ${what}: ${some(keys)}`)];
  return [
    ...report('DELIVERED_WRONG', wrong, 'objects with other bytes than in this vault’s history'),
    ...report('DELIVERED_TWICE', twice, 'objects that were listed before, and counts them again'),
    ...unlisted(about, unknown),
  ];
}

/** The newest manifests may have been removed, or the copy of the vault may not have them yet. */
const unlisted = (about: string, keys: readonly string[]): Finding[] => {
  if (keys.length === 0) return [];
  const text = `${about} lists objects that no manifest here has: removed, or not copied yet (${some(keys)})`;
  return [{ level: 'unknown', code: 'DELIVERED_UNKNOWN', about, text }];
};

const some = ([first = '', ...more]: readonly string[]): string =>
  more.length === 0 ? first : `${first} and ${more.length} more`;

/** Chain files may be behind the other objects. */
const ofFiles = { reach: filesReach, are: (kind: string) => kind === 'file' };
const ofOthers = { reach: (cursor: Cursor | undefined) => cursor, are: (kind: string) => kind !== 'file' };

const isSamePlace = (a: Reach, b: Reach | null | undefined): boolean =>
  a.seq === b?.seq && a.sha256 === b.sha256 && a.sealedAt === b.sealedAt && a.block === b.block;

/** A cursor must not go back, must be a manifest of the history, and every object before it must be in a receipt. */
function proveCursors(about: string, value: DeliveryReceipt, { before, there, whole }: Standing, shared: Shared) {
  const found: Finding[] = [];
  const wrong = (text: string) => void found.push(violation('CURSOR_WRONG', about, `${about} ${text}`));
  for (const [node, old] of Object.entries(before?.cursors ?? {})) {
    const now = value.cursors[node];
    const back =
      now === undefined ||
      now.seq < old.seq ||
      (now.seq === old.seq && now.sha256 !== old.sha256) ||
      (filesReach(now)?.seq ?? 0) < (filesReach(old)?.seq ?? 0);
    if (back) wrong(`moves ${node} back before manifest ${old.seq}`);
  }
  for (const [node, cursor] of Object.entries(value.cursors)) {
    const old = before?.cursors[node];
    // A place that has not moved was proved with the receipt before.
    const places = [cursor, ...(cursor.files ? [cursor.files] : [])].filter(
      (place) => !isSamePlace(place, old) && !isSamePlace(place, old?.files),
    );
    const unknown = places.filter(({ seq }) => shared.unit(node, seq) === undefined);
    if (unknown.length > 0) {
      found.push(...unlisted(about, [`manifest ${unknown[0]?.seq} of ${node}`]));
      continue;
    }
    for (const { seq, sha256, sealedAt, block } of places) {
      const unit = shared.unit(node, seq);
      const same = unit?.sha256 === sha256 && unit.sealedAt === sealedAt && (unit.head?.number ?? null) === block;
      if (!same) wrong(`has another manifest ${seq} of ${node} than this vault`);
    }
    if (!whole) continue;
    const lacking: string[] = [];
    for (const side of [ofFiles, ofOthers]) {
      const upTo = side.reach(cursor)?.seq ?? 0;
      for (let n = (side.reach(before?.cursors[node])?.seq ?? 0) + 1; n <= upTo; n++) {
        const objects = shared.unit(node, n)?.objects.filter(({ kind }) => side.are(kind)) ?? [];
        lacking.push(...objects.filter((each) => !there.has(each)).map(({ key }) => key));
      }
    }
    if (lacking.length > 0)
      wrong(
        `says that the member has all of ${node} up to manifest ${cursor.seq}, but no receipt lists ${some(lacking)}`,
      );
  }
  return found;
}

function proveTotals(about: string, { totals, delivered }: DeliveryReceipt, before: DeliveryReceipt | undefined) {
  const sums = totalsWith(before?.totals ?? NOTHING_DELIVERED, delivered);
  const names = (Object.keys(sums) as (keyof DeliveryTotals)[]).filter((name) => totals[name] !== sums[name]);
  if (names.length === 0) return [];
  const said = names.map((name) => `${totals[name]} ${name}, not ${sums[name]}`).join('; ');
  return [violation('TOTALS_WRONG', about, `${about} does not add up: it says ${said}`)];
}

/** The list of delivered keys and format may only grow, and only by delivered objects. */
function proveTrust(about: string, { trust, delivered }: DeliveryReceipt, before: DeliveryReceipt | undefined) {
  const known = new Set([...(before?.trust ?? []), ...delivered.map(({ key }) => key)]);
  const wrong = [
    ...trust.filter((key) => !known.has(key)),
    ...(before?.trust.filter((key) => !trust.includes(key)) ?? []),
  ];
  if (wrong.length === 0) return [];
  return [
    violation(
      'TRUST_WRONG',
      about,
      `${about} and the receipts before it disagree whether the member has ${some(wrong)}`,
    ),
  ];
}

/** Compares a proof with the one before it of the same registration. `before` is undefined for the first. */
export function proveReadBack(about: string, value: ReadBack, before: ReadBack | undefined): Finding[] {
  const upTo = [...(before?.upTo ?? Array.from({ length: READ_BACK_DAYS }, () => 0))];
  if (value.whole) upTo[value.day % READ_BACK_DAYS] = value.receipts;
  const back = (['day', 'receipts', 'proven'] as const).filter((name) => value[name] < (before?.[name] ?? 0));
  const names = [...back, ...(upTo.every((n, day) => n === value.upTo[day]) ? [] : ['upTo'])];
  if (names.length === 0) return [];
  return [
    violation('READ_BACK_WRONG', about, `${about} does not follow from the proof before it: ${names.join(', ')}`),
  ];
}
