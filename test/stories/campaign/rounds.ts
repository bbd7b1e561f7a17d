import { getErrorMessage } from '#core/errors.ts';

/** A backup, and what the product said about it. */
export interface Backup {
  /** `<node>/<seq>`. */
  readonly set: string;
  readonly verdict: string;
  readonly warnings: readonly string[];
  readonly seconds: number;
}

/** A ledger's network on one kind of storage. */
export interface Subject<B extends Backup = Backup> {
  /** Ends the nodes, and destroys the data that the round loses. */
  lose(): Promise<void>;
  /** Does only what the product does or prints. `note` adds a fact to the round's report. */
  recover(backup: B, note: (fact: string) => void): Promise<void>;
  /** Rejects unless the ledger works, and has what the backup must contain. */
  check(backup: B): Promise<void>;
}

/** What became of one backup. */
export interface Round extends Backup {
  readonly notes: readonly string[];
  /** From the loss until the end of the checks, or the failure. */
  readonly recoverySeconds: number;
  /** Why the network did not come back. */
  readonly failure: string | undefined;
}

/** Loses the data, restores the backup, and asks the ledger. A failed recovery or check is part of the result. */
export async function playRound<B extends Backup>(subject: Subject<B>, backup: B): Promise<Round> {
  await subject.lose();
  const lostAt = performance.now();

  const notes: string[] = [];
  let failure: string | undefined;
  try {
    await subject.recover(backup, (fact) => notes.push(fact));
    await subject.check(backup);
  } catch (error) {
    failure = getErrorMessage(error);
  }

  const recoverySeconds = Math.round((performance.now() - lostAt) / 1000);
  return { ...backup, notes, recoverySeconds, failure };
}
