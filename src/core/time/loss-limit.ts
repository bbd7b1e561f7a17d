import { getMaxLossSeconds } from '../alarms/alarms.ts';

/** A run may take a quarter longer than the one before. */
export const RUN_TOLERANCE = 1.25;

/**
 * The loss above which a person is needed. Until the next backup is sealed, the loss grows to the interval plus the time
 * that a run takes, so long runs raise the limit, to at most two intervals.
 */
export const getLossLimitSeconds = (everySeconds: number, runSeconds = 0): number =>
  Math.max(
    getMaxLossSeconds(everySeconds),
    everySeconds + Math.min(everySeconds, Math.round(runSeconds * RUN_TOLERANCE)),
  );
