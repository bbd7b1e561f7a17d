import { InvalidArgumentError } from 'commander';

/** An option that is a number greater than 0. */
export function positive(text: string): number {
  const number = Number(text);
  if (!(number > 0)) throw new InvalidArgumentError('it is a number greater than 0.');
  return number;
}
