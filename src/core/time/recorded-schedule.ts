import * as z from 'zod';
import { getMaxLossSeconds } from '../alarms/alarms.ts';
import { Instant, NetworkName, NodeName, Sha256 } from '../names.ts';

/** A node's schedule as the vault has it, for readers without a config and for reports on the past. */
export const RecordedSchedule = z.strictObject({
  enabled: z.boolean(),
  everySeconds: z.number().positive(),
  timeZone: z.string(),
  /** The recovery point objective. */
  maxLossSeconds: z.number().positive(),
  /** The chain whose settings in the vault override `enabled` and `everySeconds`. */
  chain: NodeName.optional(),
});
export type RecordedSchedule = z.infer<typeof RecordedSchedule>;

export const toRecordedSchedule = (schedule: Omit<RecordedSchedule, 'maxLossSeconds'>): RecordedSchedule => ({
  ...schedule,
  maxLossSeconds: getMaxLossSeconds(schedule.everySeconds),
});

/**
 * `schedules/<node>/<n>.json`, signed: a schedule that no manifest carries. A node that is turned off seals none, and a
 * chain's manifests go to members, whose older releases reject a new field.
 */
export const ScheduleRecord = z.strictObject({
  format: z.literal('ledgerhold/schedule/1'),
  network: NetworkName,
  node: NodeName,
  n: z.int().min(1),
  at: Instant,
  schedule: RecordedSchedule,
  signer: Sha256,
});
export type ScheduleRecord = z.infer<typeof ScheduleRecord>;
