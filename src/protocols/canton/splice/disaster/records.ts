import * as z from 'zod';
import { Instant, NodeName, toInstant } from '#core/names.ts';
import { Artifact } from '#core/sets/receipts.ts';
import { DAY_MS } from '#core/time/day.ts';
import { parseExactTime } from '#core/time/parse-time.ts';
import type { LedgerRecords } from '#protocols/contracts/ledger-records.ts';
import { NoSnapshot, TimeRefused } from './errors.ts';

/** Whether the participant had reached the confirmed time when the snapshot was taken. */
const Health = z.strictObject({ status: z.enum(['caught-up', 'behind', 'unknown']), seen: z.string() });
export type Health = z.infer<typeof Health>;

/**
 * Signed record of a validator's state at the time its network restarts from, stored next to the dump as
 * `data-snapshots/<node>/<taken at>.json`.
 */
export const SnapshotRecord = z.strictObject({
  format: z.literal('ledgerhold/splice-data-snapshot/1'),
  node: NodeName,
  /** The time that the super validators agreed to restart the network from, exactly as the operator typed it. */
  confirmed: z.string(),
  isForced: z.boolean(),
  takenAt: Instant,
  by: z.string(),
  participant: z.string(),
  /** The point in time whose participant state the dump contains, according to the dump itself. */
  stateOf: z.string(),
  /** Migration id of the new network. */
  migrationId: z.int().min(0),
  synchronizer: z.string(),
  version: z.string().optional(),
  health: Health,
  dump: Artifact,
});
export type SnapshotRecord = z.infer<typeof SnapshotRecord>;

/** The time of the state, and a warning if that is not the confirmed one. */
export const formatStateTimeWithMismatchWarning = ({ stateOf, confirmed }: SnapshotRecord): string =>
  Date.parse(stateOf) === Date.parse(confirmed)
    ? stateOf
    : `${stateOf}, which is NOT the confirmed time: ask the super validators before you use it`;

/** Returns the name without an extension. The record adds `.json`, and the dump `.dump`. */
export const getSnapshotName = ({ node, takenAt }: Pick<SnapshotRecord, 'node' | 'takenAt'>): string =>
  `${getSnapshotPrefix(node)}${takenAt.replaceAll(':', '')}`;

const getSnapshotPrefix = (node: string): string => `data-snapshots/${node}/`;

/** Removes trailing zeros from the fraction of a second: `12:02.000Z` becomes `12:02Z`. */
const trimFractionalZeros = (timestamp: string): string => timestamp.replace(/(\.\d*?)0+Z$/, '$1Z').replace('.Z', 'Z');

function passesTimeFilter({ confirmed }: SnapshotRecord, wantedTime: string | undefined): boolean {
  if (wantedTime === undefined) return true;
  const wanted = parseExactTime(wantedTime);
  if ('wrong' in wanted) throw new TimeRefused(wantedTime, wanted.wrong);
  return trimFractionalZeros(confirmed) === trimFractionalZeros(wanted.utc);
}

const listStems = (names: readonly string[], extension: string): string[] =>
  names.filter((name) => name.endsWith(extension)).map((name) => name.slice(0, -extension.length));

/** The newest snapshot of a node, for `confirmedTime` if that is given. Rejects with `NoSnapshot`. */
export async function findNewestSnapshot(
  records: LedgerRecords,
  node: string,
  confirmedTime: string | undefined,
): Promise<SnapshotRecord> {
  const others: string[] = [];
  for (const name of listStems(await records.listNames(getSnapshotPrefix(node)), '.json').toReversed()) {
    const record = await records.readSigned(`${name}.json`, SnapshotRecord);
    if (record === undefined) continue;
    if (passesTimeFilter(record, confirmedTime)) return record;
    others.push(record.confirmed);
  }
  throw new NoSnapshot(node, confirmedTime, others);
}

/**
 * Lists a node's snapshots for the confirmed time, plus dumps without a record that an interrupted run left more than a
 * day ago. Rejects with `NoSnapshot` if there are none.
 */
export async function listRemovableSnapshots(
  records: LedgerRecords,
  node: NodeName,
  { confirmed, now }: { readonly confirmed: string; readonly now: Date },
): Promise<readonly string[]> {
  const names = await records.listNames(getSnapshotPrefix(node));
  const recorded = listStems(names, '.json');
  const others: string[] = [];
  const found: string[] = [];
  for (const name of recorded) {
    // Not `readSigned`: an interrupted removal leaves a record without its signature.
    const record = await records.read(`${name}.json`, SnapshotRecord);
    if (record === undefined) continue;
    if (passesTimeFilter(record, confirmed)) found.push(name);
    else others.push(record.confirmed);
  }
  const yesterday = getSnapshotName({ node, takenAt: toInstant(new Date(now.getTime() - DAY_MS)) });
  found.push(...listStems(names, '.dump').filter((name) => !recorded.includes(name) && name < yesterday));
  if (found.length === 0) throw new NoSnapshot(node, confirmed, others);
  return found;
}
