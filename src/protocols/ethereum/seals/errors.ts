import { defineError, type LedgerholdError } from '../../../core/errors.ts';
import type { ChainProblem } from '../report.ts';

/** The validators in force did not commit a block as their protocol demands. */
export const SealsWrong = defineError('SealsWrong', 'violation', (what: string) => [
  what,
  'Fetch the block again from another validator. If it stays so, do not trust this copy of the chain.',
]);

/** A header lists other validators than the votes before it give. */
export const ValidatorsWrong = defineError('ValidatorsWrong', 'violation', (what: string) => [
  what,
  'Check that the genesis file is the one that the network runs with now, with all its transitions.',
]);

/** Headers do not tell who had to commit a block. */
export const ValidatorsUnknown = defineError('ValidatorsUnknown', 'unknown', (what: string) => [
  what,
  'Give the genesis with all its transitions, and the files from block 0 on or the last hash with --expect-head.',
]);

/** A genesis file is not that of the chain. */
export const OtherGenesis = defineError('OtherGenesis', 'violation', (what: string) => [
  what,
  'Give the genesis file of this network, or the files of its chain.',
]);

/** Converts a problem of seals back to its error, with the block's number. */
export function sealErrorOf({ error, text, block }: ChainProblem): LedgerholdError {
  const Wrong = [ValidatorsWrong, ValidatorsUnknown].find(({ name }) => name === error) ?? SealsWrong;
  return new Wrong(block === undefined ? text : `block ${block}: ${text}`);
}
