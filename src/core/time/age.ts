/** Negative for an instant after `now`. */
export const getAgeSeconds = (instant: Date | string, now: Date): number =>
  (now.getTime() - new Date(instant).getTime()) / 1000;
