import * as z from 'zod';
import { defineError } from '../errors.ts';
import { ComponentName, Fence, NetworkName, NodeName, Slot } from '../names.ts';
import { RecordedSchedule } from '../time/recorded-schedule.ts';
import { TimeOfDay, toSlot } from '../time/schedule.ts';
import { ExtraCause } from './extra-backup.ts';
import { Reason } from './manifest.ts';

/**
 * Everything that a run captures. At most 32, because the run's state has an entry for each and is limited to 256 KiB.
 */
export const Components = z
  .array(
    z.strictObject({
      component: ComponentName,
      role: z.string(),
      /** This component's only source. Default: every component that its role reads from. */
      reads: ComponentName.optional(),
      /** Further components that it follows, because it shares a later component's snapshot. */
      after: z.array(ComponentName).min(1).optional(),
    }),
  )
  .min(1)
  .max(32);

/** The shortest and the longest time that may be allowed between a run's first and last capture. */
export const SPREAD_SECONDS = { least: 60, most: 172_800 } as const;

/** The input of the backup workflow, from a schedule or a person. Has only names, no secrets. */
export const Run = z.strictObject({
  network: NetworkName,
  node: NodeName,
  protocol: z.string(),
  components: Components,
  slot: Slot,
  reason: Reason,
  /** Seconds that the state machine waits between two polls of a capture; 0 if the poll itself waits. */
  pollSeconds: z.int().min(0).max(300),
  /** Longest time between the first and the last start of a capture, or the set is stale. Default: 6 h. */
  maxSpreadSeconds: z.int().min(SPREAD_SECONDS.least).max(SPREAD_SECONDS.most),
  /** For the manifest. Absent if a person starts a run on AWS, because an older stack would refuse it. */
  schedule: RecordedSchedule.optional(),
  /** The node's `at`, if EventBridge starts the run. A slot that is not due by it is left out. */
  at: TimeOfDay.optional(),
  /** Set for a backup that the scheduler takes between two scheduled ones. */
  extra: ExtraCause.optional(),
  /** Set if the node has a `retention` of its own. */
  hasOwnRetention: z.literal(true).optional(),
  /** Configured components that `components` leaves out, because they belong to a successor that has not started. */
  notStarted: z.array(z.string()).min(1).optional(),
  /** Set if the run ignores `dumpFrom`. Absent for a node without it, because an older stack would refuse it. */
  usesPrimary: z.literal(true).optional(),
});
export type Run = z.infer<typeof Run>;

/** A run as requested by a schedule or a user. The slot is not validated yet, and may be in any ISO 8601 form. */
export const RunRequest = Run.extend({ slot: z.string().min(1).max(100) });
export type RunRequest = z.infer<typeof RunRequest>;

/** The slot of a run is not valid. */
export const NotASlot = defineError('NotASlot', 'usage');

const TIME = /^\d{4}-\d\d-\d\dT\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:\d\d)$/;

/** Returns the run with its slot in the standard form. Throws `NotASlot`. */
export const normalizeRunRequest = (request: RunRequest): Run => ({ ...request, slot: normalizeSlot(request) });

/** Returns a slot in the standard form. A schedule's slot must be a time; others may be an id. Throws `NotASlot`. */
export function normalizeSlot(request: { readonly slot: string; readonly reason: Reason }): Slot {
  const time = TIME.test(request.slot) ? Date.parse(request.slot) : Number.NaN;
  if (!Number.isNaN(time)) return toSlot(new Date(time));
  const id = Slot.safeParse(request.slot);
  if (request.reason !== 'schedule' && id.success) return id.data;
  throw new NotASlot(
    `"${request.slot}" is not a valid scheduled time for a run with the reason ${request.reason}`,
    request.reason === 'schedule'
      ? 'Check the input of the schedule: its slot must be <aws.scheduler.scheduled-time>, which EventBridge replaces.'
      : 'Give a time such as 2026-11-21T09:00:00Z, or an id of at most 64 letters, digits, dots and hyphens.',
  );
}

/** One component of a run, as an entry in the workflow's state. */
export const Ticket = z.strictObject({
  network: NetworkName,
  node: NodeName,
  protocol: z.string(),
  slot: Slot,
  fence: Fence,
  component: ComponentName,
  role: z.string(),
  pollSeconds: z.int().min(0).max(300),
  usesPrimary: Run.shape.usesPrimary,
});
export type Ticket = z.infer<typeof Ticket>;
