import { InvalidArgumentError } from 'commander';

export const LIGHTNINGD_ARGUMENTS = ['[lightningd...]', 'after `--`: the arguments of lightningd'] as const;

export function parsePositive(text: string): number {
  const number = Number(text);
  if (!(number > 0)) throw new InvalidArgumentError('it is a number greater than 0.');
  return number;
}
