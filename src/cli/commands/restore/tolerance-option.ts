import { UsageError } from '#features/shared/usage-error.ts';
import { SecondsOrZero } from '#protocols/schema/values.ts';

export const TOLERANCE_OPTION = [
  '--tolerance <duration>',
  'the synchronizer’s ledger-time tolerance; default: 60 seconds',
] as const;

/** Parses a duration such as `90 seconds` into seconds. */
export function parseTolerance(text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  const seconds = SecondsOrZero.safeParse(text);
  if (seconds.success) return seconds.data;
  throw new UsageError(`--tolerance ${text} is not a duration`, 'Write a number and a unit, such as 90 seconds.');
}
