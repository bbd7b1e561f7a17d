/** Clocks of machines that share a vault may differ by this much. */
export const CLOCK_TOLERANCE_SECONDS = 300;

/** Whether `date` is later than `now` by more than clocks differ. Then one of the two clocks was wrong. */
export const isInFuture = (date: Date, now: Date): boolean =>
  date.getTime() - now.getTime() > CLOCK_TOLERANCE_SECONDS * 1000;
