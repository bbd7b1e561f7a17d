import * as z from 'zod';
import { Instant } from '../names.ts';
import { NetworkPlan } from '../restore/network-plan.ts';
import { Command } from '../restore/plan.ts';
import { Counter, Reading } from '../sets/positions.ts';
import type { NoWritesEvidence } from './failover.ts';

/** What a failover would do, in the order of its steps. */
export const FailoverPlan = z.strictObject({
  format: z.literal('ledgerhold/failover-plan/1'),
  createdAt: Instant,
  network: z.string(),
  moves: z.array(
    z.strictObject({
      /** `<node>/<component>`. */
      id: z.string(),
      /** The old and new address, for display. */
      from: z.string(),
      to: z.string(),
      gone: z.custom<NoWritesEvidence>(),
      reading: Reading,
      /** How far the standby has replicated. Absent in plans of earlier versions, or if it cannot be determined. */
      has: z.strictObject({ to: Instant, position: z.array(Counter).optional() }).optional(),
    }),
  ),
  /** Commands that promote the standbys, except those that are ahead of their source. */
  promote: z.array(Command),
  /** Components to start, in this order. */
  start: z.array(Command),
  /** For each source that fails over: its ledger members that are not in the config, so cannot be checked. */
  outside: NetworkPlan.shape.outside,
  /** Actions, such as submitting commands, that are allowed only once a component has caught up to a given time. */
  waits: NetworkPlan.shape.waits.optional(),
  /** Manual follow-up steps for the last commits, which a standby may be missing. */
  after: z.array(z.string()).optional(),
  /** Components that have read more than their source has after the failover, and so must be restored from a set. */
  ahead: z.array(z.string()).optional(),
});
export type FailoverPlan = z.infer<typeof FailoverPlan>;
