/** RDS takes one snapshot of a server at a time, so the nodes on one server take turns. */

import * as z from 'zod';
import { ComponentName, Fence, Instant, NodeName, Slot } from '../names.ts';

/** A capture that waits for its server. */
export const QueuedCapture = z.strictObject({ node: NodeName, slot: Slot, fence: Fence, component: ComponentName });
export type QueuedCapture = z.infer<typeof QueuedCapture>;

/** A capture's place in the queue. The workflow passes it from one call to the next. */
export const Turn = z.strictObject({
  /** The captures that come first, in order. */
  ahead: z.array(QueuedCapture),
  /** When the queue last moved. */
  movedAt: Instant,
  waitSeconds: z.int().min(1).max(300),
});
export type Turn = z.infer<typeof Turn>;

/** For each server that several nodes use: the components on it. */
export const SharedServers = z.array(z.array(QueuedCapture.pick({ node: true, component: true })));
export type SharedServers = z.infer<typeof SharedServers>;

/** A queue that has not moved for this long is stuck. The first snapshot of a large server takes hours. */
export const MAX_QUEUE_STALL_HOURS = 12;

/** What estimates assume for one snapshot, with the pause before the next. Incremental snapshots take minutes. */
export const ASSUMED_TURN_SECONDS = 300;

/**
 * Runs sort by this text: the earlier scheduled minute, then the older previous backup. So nodes keep their order from
 * round to round, and each one's backups stay an interval apart. A rank never changes, so no two runs wait for each other.
 */
export function formatQueueRank({ node, slot }: Pick<QueuedCapture, 'node' | 'slot'>, previousSealedAt = ''): string {
  const minute = slot.slice(0, 'YYYY-MM-DDTHH:MM'.length);
  return [minute, previousSealedAt, node, slot].join(' ');
}

/** From 30 s to 5 min, which keeps the lease valid, and a long wait within an execution's 25,000 events. */
export const getTurnWaitSeconds = (capturesAhead: number, stalledSeconds: number): number =>
  Math.min(300, Math.max(30 + 60 * capturesAhead, Math.round(stalledSeconds / 10)));
