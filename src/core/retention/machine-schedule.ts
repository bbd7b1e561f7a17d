import * as z from 'zod';
import { Instant, toInstant } from '../names.ts';
import { isTimeZone } from '../time/calendar.ts';
import { TimeOfDay } from '../time/schedule.ts';

/** The schedule of a node that a stack's machine backs up. It comes from the stack, and never from the machine. */
export const MachineSchedule = z.strictObject({
  everySeconds: z.number().positive(),
  timeZone: z.string().refine(isTimeZone),
  at: TimeOfDay.optional(),
  /** When retention saw that the node has no machine any more. */
  until: Instant.optional(),
});
export type MachineSchedule = z.infer<typeof MachineSchedule>;

export const MachineSchedules = z.array(z.strictObject({ node: z.string(), schedule: MachineSchedule }));
export type MachineSchedules = z.infer<typeof MachineSchedules>;

export const findMachineSchedule = (all: MachineSchedules | undefined, node: string): MachineSchedule | undefined =>
  all?.find((each) => each.node === node)?.schedule;

/** Removing a machine from the config must not make retention believe the backups that it has left. */
export const advanceMachineSchedule = (
  recorded: MachineSchedule | undefined,
  today: MachineSchedule | undefined,
  now: Date,
): MachineSchedule | undefined => today ?? (recorded && { ...recorded, until: recorded.until ?? toInstant(now) });
