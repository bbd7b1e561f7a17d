import { InvalidArgumentError } from 'commander';

export const LIGHTNINGD_ARGUMENTS = ['[lightningd...]', 'after `--`: the arguments of lightningd'] as const;

export function parsePositive(optionValue: string): number {
  const number = Number(optionValue);
  if (!(number > 0)) throw new InvalidArgumentError('it must be a number greater than 0.');
  return number;
}

export function parseWholeSeconds(text: string): number {
  if (!/^\d{1,6}$/.test(text)) throw new InvalidArgumentError('it must be a number of seconds.');
  return Number(text);
}
