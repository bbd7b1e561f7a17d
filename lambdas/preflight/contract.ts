import * as z from 'zod';
import { Run } from '#core/sets/run.ts';
import { SnapshotsUnavailable } from '#core/snapshots/janitor.ts';
import { QuotaReached } from '#core/snapshots/quota.ts';
import { RdsUnavailable, SourceUnusable, UnknownStatus } from '#core/snapshots/rds.ts';
import { RdsAddress } from '#core/snapshots/snapshots.ts';
import { defineStep } from '#core/step.ts';

/** The databases that a run takes snapshots of, by node. Nodes without snapshots are left out. */
export const SnapshotsByNode = z.record(z.string(), z.array(RdsAddress));
export type SnapshotsByNode = z.infer<typeof SnapshotsByNode>;

/**
 * Fails a run before its first capture, if a snapshot of one of its databases is impossible or useless, or if the
 * account's quota has no room for all of them. `SNAPSHOTS`: a `SnapshotsByNode` as JSON.
 */
export const preflight = defineStep({
  name: 'preflight',
  env: ['SNAPSHOTS'],
  input: z.strictObject({ run: Run }),
  /** Number of snapshots that the run will take. If 0, nothing was checked. */
  output: z.strictObject({ snapshots: z.int().min(0) }),
  errors: [QuotaReached, RdsUnavailable, SnapshotsUnavailable, SourceUnusable, UnknownStatus],
});
