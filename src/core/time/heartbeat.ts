import { ALARMS } from '../alarms/alarms.ts';
import { getAgeSeconds } from './age.ts';

/** The last sign of life of a `serve` that runs as a service. */
export interface ServiceBeat {
  readonly at: Date;
  /** Its process is known to have ended. */
  readonly hasEnded: boolean;
}

/** What this machine's `serve` has left in the state folder. */
export interface Heartbeat {
  /** The last sign of life of any `serve`. */
  readonly at: Date;
  /** False for `serve --once`. */
  readonly isService: boolean;
  /** That of the `serve --once` before this one. */
  readonly previousAt?: Date | undefined;
  /** Absent if no service has run, or a timer has taken over since. */
  readonly service?: ServiceBeat | undefined;
}

/** How long a run may be late, or a service away, before an alarm is raised. */
export const MAX_SILENCE_SECONDS = ALARMS.SCHEDULE_SILENT.aws.threshold;

/** A service leaves a heartbeat every minute. */
const MAX_BEAT_AGE_SECONDS = 300;

/** Two runs of `serve --once` that are closer together are attempts by hand. */
const MIN_TIMER_SECONDS = 30;

export const isBeatRecent = (service: ServiceBeat | undefined, now: Date): boolean =>
  service !== undefined && Math.abs(getAgeSeconds(service.at, now)) < MAX_BEAT_AGE_SECONDS;

export const isServiceRunning = (service: ServiceBeat | undefined, now: Date): boolean =>
  service?.hasEnded === false && isBeatRecent(service, now);

/** Whether two runs of `serve --once` show a timer: they are at most about one interval apart. */
export function isTimerRecurring(previousAt: Date | undefined, at: Date, everySeconds: number): boolean {
  if (previousAt === undefined) return false;

  const gapSeconds = getAgeSeconds(previousAt, at);
  return gapSeconds >= MIN_TIMER_SECONDS && gapSeconds <= everySeconds + MAX_SILENCE_SECONDS;
}
