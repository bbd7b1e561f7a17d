import * as z from 'zod';
import { SnapshotsUnavailable } from '../../src/core/snapshots/janitor.ts';
import { defineStep } from '../../src/core/step.ts';

/** The variable `RETENTION`, as JSON. */
export const CopyRetention = z.object({
  keep: z.object({ keepLast: z.int(), daily: z.int(), weekly: z.int() }).partial(),
  timeZone: z.string(),
});
export type CopyRetention = z.infer<typeof CopyRetention>;

/** Applies retention to the copies of RDS snapshots. It runs in the second vault's account, and reads no vault. */
export const pruneCopies = defineStep({
  name: 'prune-copies',
  env: ['NETWORK', 'RETENTION'],
  input: z.strictObject({}),
  output: z.strictObject({ kept: z.int().min(0), removed: z.int().min(0) }),
  errors: [SnapshotsUnavailable],
});
