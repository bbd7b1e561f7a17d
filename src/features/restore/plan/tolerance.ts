import { Seconds } from '../../../protocols/values.ts';
import { UsageError } from '../../shared/usage-error.ts';

/** Parses a duration such as `90 seconds` into seconds. */
export function parseTolerance(text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  const seconds = Seconds.safeParse(text);
  if (seconds.success) return seconds.data;
  throw new UsageError(`--tolerance ${text} is not a duration`, 'Write a whole number and a unit, such as 90 seconds.');
}

/** How long a wait lasts after the old node's stop. The tolerance does not apply to a wait of 0 seconds. */
export const getWaitSeconds = ({ seconds }: { readonly seconds: number }, tolerance: number | undefined): number =>
  seconds === 0 ? 0 : (tolerance ?? seconds);
