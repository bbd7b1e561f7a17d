import { defineError, type LedgerholdError } from '#core/errors.ts';
import type { ChainProblem } from '../report.ts';

/** A block is not signed by the active validators as the consensus protocol requires. */
export const SealsWrong = defineError('SealsWrong', 'violation', (what: string) => [
  what,
  'Fetch the block again from another validator. If the problem remains, do not trust this copy of the chain.',
]);

/** A header's validator list differs from the result of the preceding votes. */
export const ValidatorsWrong = defineError('ValidatorsWrong', 'violation', (what: string) => [
  what,
  'Check that the genesis file is the one that the network runs with now, with all its transitions.',
]);

/** The headers do not determine which validators had to sign a block. */
export const ValidatorsUnknown = defineError('ValidatorsUnknown', 'unknown', (what: string) => [
  what,
  'Give the genesis with all its transitions, and the files from block 0 on or the last hash with --expect-head.',
]);

/** The network has had a hard fork that the genesis lacks, so a client would not import its blocks. */
export const GenesisOutdated = defineError('GenesisOutdated', 'violation', (what: string) => [
  what,
  'Use the genesis file that the network runs with now, with all its forks.',
]);

/** The genesis file belongs to a different chain. */
export const OtherGenesis = defineError('OtherGenesis', 'violation', (what: string) => [
  what,
  'Give the genesis file of this network, or the files of its chain.',
]);

/** Converts a problem of seals back to its error, with the block's number. */
export function toSealError({ error, text, block }: ChainProblem): LedgerholdError {
  const ErrorClass =
    [ValidatorsWrong, ValidatorsUnknown, GenesisOutdated].find(({ name }) => name === error) ?? SealsWrong;
  return new ErrorClass(block === undefined ? text : `block ${block}: ${text}`);
}
