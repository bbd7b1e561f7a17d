import * as z from 'zod';
import { Instant, NetworkName, NodeName, Sha256 } from '../names.ts';

/** How far ahead maintenance may end. `findAlarmDeadline` limits what renewals can hide. */
export const MAX_MAINTENANCE_SECONDS = 86_400;

export const MAX_REASON_LENGTH = 200;

/** Planned work on one node. Meanwhile no scheduled backup starts, and alarms about its absence wait. */
export const Maintenance = z.strictObject({
  node: NodeName,
  reason: z.string().min(1).max(MAX_REASON_LENGTH),
  /** Who announced it. */
  by: z.string(),
  from: Instant,
  /** When it ends, or has ended. */
  until: Instant,
});
export type Maintenance = z.infer<typeof Maintenance>;

/** `maintenance/<n>.json`, signed. It has the latest maintenance of every node, so a reader needs only the newest. */
export const MaintenanceRecord = z.strictObject({
  format: z.literal('ledgerhold/maintenance/1'),
  network: NetworkName,
  n: z.int().min(1),
  at: Instant,
  nodes: z.array(Maintenance),
  signer: Sha256,
});

export const isUnderWay = ({ until }: Maintenance, now: Date): boolean => now.getTime() < Date.parse(until);

/** The node's maintenance, if it is under way. */
export const findOpenMaintenance = (all: readonly Maintenance[], node: string, now: Date): Maintenance | undefined =>
  all.find((each) => each.node === node && isUnderWay(each, now));
