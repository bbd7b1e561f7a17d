import { InvalidArgumentError } from 'commander';
import { parseSecondsOption } from '../../../protocols/values.ts';
import { parseAmountOfTime } from '../../durations.ts';

export const LIGHTNINGD_ARGUMENTS = ['[lightningd...]', 'after `--`: the arguments of lightningd'] as const;

export function parsePositive(optionValue: string | number): number {
  const number = Number(optionValue);
  if (!(number > 0)) throw new InvalidArgumentError('it must be a number greater than 0.');
  return number;
}

export const parseHours = (text: string): number => parsePositive(parseAmountOfTime(text, 3600));

export function parseWholeSeconds(text: string): number {
  const seconds = parseSecondsOption(text, 999_999);
  if (seconds === undefined)
    throw new InvalidArgumentError('it must be a number of seconds, or a duration such as 5m.');
  return seconds;
}
