import * as z from 'zod';
import { Instant, NetworkName, NodeName, Sha256 } from '../names.ts';
import { Fingerprint } from '../sets/manifest.ts';
import { Counter } from '../sets/positions.ts';
import { RunRecord } from './run-record.ts';
import type { EarlierRestore } from './timeline.ts';

/** A signed entry in the log of a node's restores: `restores/<node>/<n>.json`. */
export const RestoreEntry = z.strictObject({
  format: z.literal('ledgerhold/restore/1'),
  network: NetworkName,
  node: NodeName,
  /** The entry's number in the node's log. It and the node must match the vault key of this document. */
  n: z.int().min(1),
  /** `fits`: the databases were not restored, but `restore check` found them consistent with a restored source. */
  act: z.enum(['approved', 'restored', 'undone', 'fits', 'begun', 'ended', 'moved', 'run']),
  /** SHA-256 of the plan in canonical form. */
  plan: Sha256,
  /**
   * The restored set and its manifest's digest. For a point-in-time restore or a failover: the newest set, if any.
   * Absent if `catch-up` has left that set in a fork.
   */
  set: z.string().optional(),
  manifest: Sha256.optional(),
  at: Instant,
  /** Who acted: `user` is the OS user name, or on AWS the caller in STS, and `by` is a longer form for display. */
  user: z.string().min(1),
  by: z.string().min(1),
  /** For an `approved` entry: when the approval of the plan expires. */
  until: Instant.optional(),
  /** For a `begun` entry: when the restore plan for the network was made. */
  planned: Instant.optional(),
  /** For a `moved` entry: each component's new address (`at`), and the old ones that backups must now refuse. */
  sources: z.array(z.strictObject({ component: z.string(), at: z.string(), replaces: z.array(z.string()) })).optional(),
  /** The databases that were restored, or whose restore was undone. */
  databases: z
    .array(
      z.strictObject({
        component: z.string(),
        database: z.string(),
        /** The new name of the old database; null if there was none. */
        keptAs: z.string().nullable(),
        /** The target time of a point-in-time restore. */
        to: Instant.optional(),
        /** The ledger position at time `to`. Recorded only for a promoted standby. */
        position: z.array(Counter).optional(),
      }),
    )
    .optional(),
  /** For a `run` entry. */
  run: RunRecord.optional(),
  signer: Fingerprint,
});
export type RestoreEntry = z.infer<typeof RestoreEntry>;

const FOREIGN_SET = 'a backup that is not among its own';

/** Describes what was restored, when and by whom. */
export function describeRestoreEntry(entry: RestoreEntry): string {
  const { act, set = FOREIGN_SET, at, by, databases = [] } = entry;
  if (act === 'undone') return `no longer from ${set}: undone at ${at}, by ${by}`;
  return `${describeRestoreSource(entry)}, at ${at}, by ${by}: ${databases.map(({ database }) => database).join(', ')}`;
}

/** Says to which backup, time or standby the databases of a `restored` entry went. */
export function describeRestoreSource({ set = FOREIGN_SET, databases = [] }: RestoreEntry): string {
  const [to] = databases.flatMap((each) => each.to ?? []).toSorted((a, b) => Date.parse(a) - Date.parse(b));
  const isStandby = databases.some(({ position }) => position !== undefined);
  const how = isStandby ? `to a standby, with all until ${to}` : `to ${to} by transaction logs`;
  return to === undefined ? `from ${set}` : how;
}

/** Lists when a component was found consistent with a restored source, in epoch milliseconds. */
export const listPassedConsistencyCheckTimes = (component: string, entries: readonly RestoreEntry[]): number[] =>
  entries
    .filter(({ act, databases = [] }) => act === 'fits' && databases.some((each) => each.component === component))
    .map(({ at }) => Date.parse(at));

/** The restores of one component. `entries`: those of its node, oldest first. */
export function listComponentRestores(component: string, entries: readonly RestoreEntry[]): EarlierRestore[] {
  const found: (EarlierRestore & { readonly plan: string })[] = [];
  for (const { act, plan, set = '', at, databases = [] } of entries) {
    const database = databases.find((each) => each.component === component);
    if (database === undefined) continue;
    const time = Date.parse(at);
    if (act === 'restored') {
      const { to, position } = database;
      found.push({ plan, at: time, set, ...(to && { to: Date.parse(to) }), ...(position && { position }) });
    }
    const last = found.findLastIndex((each) => each.plan === plan && each.undone === undefined);
    const restore = found[last];
    if (act === 'undone' && restore !== undefined) found[last] = { ...restore, undone: time };
  }
  return found;
}
