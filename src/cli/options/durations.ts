import { InvalidArgumentError } from 'commander';
import { formatSeconds } from '#core/time/format-seconds.ts';
import { Seconds, SecondsOrZero } from '#protocols/schema/values.ts';

/** Parses an option's duration into seconds. */
export function parseDuration(text: string, schema = Seconds, maxSeconds = Number.POSITIVE_INFINITY): number {
  const { data, error } = schema.safeParse(text);
  if (error !== undefined) throw new InvalidArgumentError(`${error.issues[0]?.message}.`);
  if (data > maxSeconds) throw new InvalidArgumentError(`write a duration of at most ${formatSeconds(maxSeconds)}.`);
  return data;
}

/** For an option in a fixed unit: a number of that unit, or a duration. NaN for other text. */
export function parseAmountOfTime(text: string, unitSeconds: number): number {
  const seconds = SecondsOrZero.safeParse(text).data;
  return seconds === undefined ? Number(text) : seconds / unitSeconds;
}
