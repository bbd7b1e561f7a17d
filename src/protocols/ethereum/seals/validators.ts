import type { Vote } from './spans.ts';

/** The validators in force. Votes change them, by the same rules in QBFT, IBFT and Clique. */
export interface Validators {
  readonly inForce: ReadonlySet<string>;
  vote(vote: Vote): void;
  /** Drops all votes. */
  startEpoch(): void;
}

export function validatorsFrom(first: readonly string[]): Validators {
  const inForce = new Set(first);
  /** For each address, who wants it to change: a validator to leave, any other to become one. */
  const wishes = new Map<string, Set<string>>();
  return {
    inForce,
    startEpoch: () => wishes.clear(),
    vote({ by, on, add }) {
      if (!inForce.has(by)) return;
      const voters = wishes.get(on) ?? new Set();
      wishes.set(on, voters);
      if (add === inForce.has(on)) voters.delete(by);
      else voters.add(by);
      if (voters.size <= inForce.size / 2) return;
      wishes.delete(on);
      if (!inForce.delete(on)) inForce.add(on);
      else for (const others of wishes.values()) others.delete(on);
    },
  };
}
