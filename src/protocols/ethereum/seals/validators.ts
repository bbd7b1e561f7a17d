import type { ValidatorState } from '#core/chain/validator-state.ts';
import type { Vote } from './spans.ts';

/** The validators in force. Votes change them, by the same rules in QBFT, IBFT and Clique. */
export interface ValidatorSet {
  readonly inForce: ReadonlySet<string>;
  applyVote(vote: Vote): void;
  getPendingVotes(): ValidatorState['votes'];
  /** Drops all votes. */
  startEpoch(): void;
}

export function createValidatorSet(
  initialValidators: readonly string[],
  votes: ValidatorState['votes'] = {},
): ValidatorSet {
  const inForce = new Set(initialValidators);
  /**
   * For each address, the validators who voted to change its status: to remove it if it is a validator, else to add it.
   */
  const pendingVotes = new Map(Object.entries(votes).map(([on, voters]) => [on, new Set(voters)]));
  return {
    inForce,
    getPendingVotes: () => Object.fromEntries([...pendingVotes].map(([on, voters]) => [on, [...voters]])),
    startEpoch: () => pendingVotes.clear(),
    applyVote({ by, on, add }) {
      if (!inForce.has(by)) return;
      const voters = pendingVotes.getOrInsertComputed(on, () => new Set());
      if (add === inForce.has(on)) voters.delete(by);
      else voters.add(by);
      if (voters.size <= inForce.size / 2) return;
      pendingVotes.delete(on);
      if (!inForce.delete(on)) inForce.add(on);
      else for (const others of pendingVotes.values()) others.delete(on);
    },
  };
}
