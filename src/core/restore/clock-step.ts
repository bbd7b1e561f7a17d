import { defineError } from '../errors.ts';
import { formatIsoSeconds } from '../names.ts';

// After a server's clock has stepped back, its log passes a time twice. A replay can stop at either place.

/** What `--accept` calls the two stops. */
export const FIRST_STOP = 'lost-commits';
export const LAST_STOP = 'later-commits';
export const CLOCK_STEP_HAZARDS = [FIRST_STOP, LAST_STOP] as const;
export type ClockStepChoice = (typeof CLOCK_STEP_HAZARDS)[number];

/** Undefined unless exactly one stop is accepted. */
export function findClockStepChoice(accept: readonly string[] = []): ClockStepChoice | undefined {
  const [choice, another] = CLOCK_STEP_HAZARDS.filter((each) => accept.includes(each));
  return another === undefined ? choice : undefined;
}

/** `lastKeptAt`: the time of the last commit before the first stop. */
export const ClockSteppedBack = defineError(
  'ClockSteppedBack',
  'refused',
  (stanza: string, at: number, lastKeptAt: number | undefined) => {
    const kept = lastKeptAt === undefined ? 'the base backup' : `the commit of ${formatIsoSeconds(lastKeptAt)}`;
    return [
      `the log of ${stanza} passes ${formatIsoSeconds(at)} twice, because the server’s clock has stepped back`,
      `Choose one stop, and repeat the command without a saved plan. \`--accept ${FIRST_STOP}\` stops after ${kept}, and loses the following commits, also those with earlier times. \`--accept ${LAST_STOP}\` restores every commit with an earlier time, and those with later times between them.`,
    ];
  },
);
