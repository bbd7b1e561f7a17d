import * as z from 'zod';
import { Instant } from '../names.ts';
import { NetworkPlan } from '../restore/network-plan.ts';
import { Command } from '../restore/plan.ts';
import { Counter, Reading } from '../sets/positions.ts';
import type { Gone } from './failover.ts';

/** What a failover would do, in the order of its steps. */
export const FailoverPlan = z.strictObject({
  format: z.literal('ledgerhold/failover-plan/1'),
  createdAt: Instant,
  network: z.string(),
  moves: z.array(
    z.strictObject({
      /** `<node>/<component>`. */
      id: z.string(),
      /** Addresses for people. */
      from: z.string(),
      to: z.string(),
      gone: z.custom<Gone>(),
      reading: Reading,
      /** What the standby has of the old server. Absent in plans of earlier versions, or if nothing shows it any more. */
      has: z.strictObject({ to: Instant, position: z.array(Counter).optional() }).optional(),
    }),
  ),
  /** Without standbys that are ahead of what they read from. */
  promote: z.array(Command),
  /** Components to start, in this order. */
  start: z.array(Command),
  /** Members that are not compared, for each source that moves. */
  outside: NetworkPlan.shape.outside,
  /** What must pass before commands are submitted again. */
  waits: NetworkPlan.shape.waits.optional(),
  /** What a person must do about the last commits, which a standby may lack. */
  after: z.array(z.string()).optional(),
  /** Components that are ahead, and must then be restored from a set. */
  ahead: z.array(z.string()).optional(),
});
export type FailoverPlan = z.infer<typeof FailoverPlan>;
