import * as z from 'zod';
import { Instant, NodeName } from '../../../core/names.ts';
import { Artifact } from '../../../core/sets/receipts.ts';
import type { LedgerRecords } from '../../ledger-records.ts';
import { NoSnapshot } from './errors.ts';

/** Where the participant stood when its state was taken, held against the confirmed time. */
const Health = z.strictObject({ status: z.enum(['caught-up', 'behind', 'unknown']), seen: z.string() });
export type Health = z.infer<typeof Health>;

/**
 * A validator's state of the time at which its network goes on: `data-snapshots/<node>/<taken at>.json`, signed. The dump lies
 * beside it.
 */
export const KeptSnapshot = z.strictObject({
  format: z.literal('ledgerhold/splice-data-snapshot/1'),
  node: NodeName,
  /** The time that the super validators have confirmed, as it was typed. */
  confirmed: z.string(),
  isForced: z.boolean(),
  takenAt: Instant,
  by: z.string(),
  participant: z.string(),
  /** The time of the state by the dump itself. */
  stateOf: z.string(),
  /** Of the network to come. */
  migrationId: z.int().min(0),
  synchronizer: z.string(),
  version: z.string().optional(),
  health: Health,
  dump: Artifact,
});
export type KeptSnapshot = z.infer<typeof KeptSnapshot>;

/** The time of the state, and a warning if that is not the confirmed one. */
export const stateText = ({ stateOf, confirmed }: KeptSnapshot): string =>
  Date.parse(stateOf) === Date.parse(confirmed)
    ? stateOf
    : `${stateOf}, which is NOT the confirmed time: ask the super validators before you use it`;

/** Name without an ending: that of the record is `.json`, that of the dump `.dump`. */
export const snapshotName = ({ node, takenAt }: Pick<KeptSnapshot, 'node' | 'takenAt'>): string =>
  `${folderOf(node)}${takenAt.replaceAll(':', '')}`;

const folderOf = (node: string): string => `data-snapshots/${node}/`;

/** One way to write a time: `12:02.000Z` is `12:02Z`. */
const timeIn = (text: string): string => text.replace(/(\.\d*?)0+Z$/, '$1Z').replace('.Z', 'Z');

const isOf = ({ confirmed }: KeptSnapshot, time: string | undefined): boolean =>
  time === undefined || timeIn(confirmed) === timeIn(time);

const withEnding = (names: readonly string[], ending: string): string[] =>
  names.filter((name) => name.endsWith(ending)).map((name) => name.slice(0, -ending.length));

/** The newest snapshot of a node, for `confirmed` if that is given. Rejects with `NoSnapshot`. */
export async function newestSnapshot(
  records: LedgerRecords,
  node: string,
  confirmed: string | undefined,
): Promise<KeptSnapshot> {
  const others: string[] = [];
  for (const name of withEnding(await records.names(folderOf(node)), '.json').toReversed()) {
    const kept = await records.readSigned(`${name}.json`, KeptSnapshot);
    if (kept === undefined) continue;
    if (isOf(kept, confirmed)) return kept;
    others.push(kept.confirmed);
  }
  throw new NoSnapshot(node, confirmed, others);
}

const DAY = 24 * 3600 * 1000;

/**
 * Names of all snapshots of a node for this time, and of states without a record that an interrupted run left more than a day
 * ago. Rejects with `NoSnapshot` if there are none.
 */
export async function removableSnapshots(
  records: LedgerRecords,
  node: NodeName,
  { confirmed, now }: { readonly confirmed: string; readonly now: Date },
): Promise<readonly string[]> {
  const names = await records.names(folderOf(node));
  const recorded = withEnding(names, '.json');
  const others: string[] = [];
  const found: string[] = [];
  for (const name of recorded) {
    // Not `readSigned`: an interrupted removal leaves a record without its signature.
    const kept = await records.read(`${name}.json`, KeptSnapshot);
    if (kept === undefined) continue;
    if (isOf(kept, confirmed)) found.push(name);
    else others.push(kept.confirmed);
  }
  const yesterday = snapshotName({ node, takenAt: new Date(now.getTime() - DAY).toISOString() as Instant });
  found.push(...withEnding(names, '.dump').filter((name) => !recorded.includes(name) && name < yesterday));
  if (found.length === 0) throw new NoSnapshot(node, confirmed, others);
  return found;
}
