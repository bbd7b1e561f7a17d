import type { ValidatorState } from '#core/chain/validator-state.ts';
import type { Consensus } from './consensus.ts';
import { FIRST_TIMESTAMP, summarizeHeaderForks } from './forks.ts';

/**
 * The part of a consensus that the check of the seals up to a block has used. If that check has found no problem, it
 * gives the same result for any consensus with the same part. `state` is the one after that block.
 */
export function pickUsedRules(consensus: Consensus, block: number, state: ValidatorState): object {
  const { forks, epochs, contracts, sets, oldQuorum, newQuorumFrom, ...others } = consensus;
  const { time = Number.POSITIVE_INFINITY } = state;

  const isPast = (entry: { readonly block: number }) => entry.block <= block;
  const isReached = (entry: { readonly block: number }) =>
    entry.block <= (entry.block < FIRST_TIMESTAMP ? block : time);
  const switches = contracts.filter(isReached).filter(({ on }, index, all) => on !== (all[index - 1]?.on ?? false));

  // Once a fork by time is active, a later transition explains validators of a contract too.
  const forkTimes = forks.filter(({ by, from }) => by === 'time' && from <= time).map(({ from }) => from);
  const isAlwaysByContract = switches.length === 1 && switches[0]?.block === 0;
  const mayApplyEarly = forkTimes.length > 0 && state.validators === null && !isAlwaysByContract;
  const early = mayApplyEarly ? [Math.min(...forkTimes), contracts] : [];

  return {
    ...others,
    forks: summarizeHeaderForks(forks, { block, time }),
    epochs: epochs.filter(isPast),
    sets: sets.filter(isPast),
    oldQuorum: oldQuorum.filter(isPast),
    newQuorumFrom: Math.min(newQuorumFrom, block + 1),
    switches,
    early,
  };
}
