import * as z from 'zod';
import { tryParseJson } from '../parsing/json.ts';
import type { Manifest } from './manifest.ts';
import { Reading } from './positions.ts';
import type { EndReceipt } from './receipts.ts';

/**
 * The notes of a snapshot whose database the probe was asked about. Its positions are not the receipt's `reading`,
 * because they were read beside the snapshot: they prove no order, and a restored copy need not match them.
 */
export const PROBE_NOTE = { reading: 'probe.reading', readAt: 'probe.readAt', failure: 'probe.failure' } as const;

/** What the probe adds to a snapshot's receipt. */
export const ProbeResult = z.strictObject({
  notes: z.record(z.string(), z.string()),
  /** Notes of keys and packages. The snapshot has these only if it began after they were read. */
  inventory: z.record(z.string(), z.string()).optional(),
  /** Only if the database has no position, which counts as it does in a dump. */
  reading: Reading.optional(),
});
export type ProbeResult = z.infer<typeof ProbeResult>;

export type ObservedCapture = Pick<EndReceipt, 'startedAt' | 'reading'> & Partial<Pick<EndReceipt, 'notes'>>;

/** The state of the running database at a backup: from the backup itself, or else from the probe. */
export function getObservedReading({ reading, notes }: ObservedCapture): Reading | undefined {
  const noted = notes?.[PROBE_NOTE.reading];
  return noted === undefined ? reading : Reading.safeParse(tryParseJson(noted)).data;
}

/** Whether the observed positions may be ahead of the backup, as when a component shares an earlier snapshot. */
export const isObservedLater = ({ startedAt, notes }: ObservedCapture): boolean =>
  Date.parse(notes?.[PROBE_NOTE.readAt] ?? startedAt) > Date.parse(startedAt);

type Backup = Pick<Manifest, 'components' | 'facts'>;

/** By component: why the probe could not check it. */
export function getProbeFailures({ components, facts }: Backup): Map<string, string> {
  return new Map(
    components.flatMap(({ component }) => {
      const why = facts[`${component}.${PROBE_NOTE.failure}`];
      return why === undefined ? [] : [[component, why] as const];
    }),
  );
}

/** A backup without an identity or a position is no baseline, so the search for one continues with older backups. */
export const BASELINE_SEARCH_BUDGET = 500;

/** The budget covers 50 backups, or 500 that the probe could not check: a long failure must not erase the baseline. */
export const getBaselineSearchCost = (backup: Backup | undefined): number =>
  backup !== undefined && getProbeFailures(backup).size > 0 ? 1 : 10;
