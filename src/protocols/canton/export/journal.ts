import { type LedgerState, STATE_TABLES } from './ledger-state.ts';
import { countInSorted, NumberList } from './number-list.ts';
import type { TableReaders } from './table-scan.ts';

/** The contracts that are active at the ledger end, by the table that Canton's transaction processing uses. */
export interface ActiveInJournal {
  readonly count: number;
  /** Changes that are committed, but that the ledger end does not include yet. */
  readonly beyondEnd: number;
  find(synchronizer: string, contractId: string): { readonly isActive: boolean; readonly isSpentLater: boolean };
}

/** Reads `par_active_contracts`, the second source for what is active. It keeps only a number for each row. */
export class Journal {
  readonly readers: TableReaders;
  readonly #activated = new NumberList();
  readonly #deactivated = new NumberList();
  readonly #deactivatedLater = new NumberList();
  readonly #synchronizers = new Map<string, number>();
  #beyondEnd = 0;

  constructor(state: LedgerState) {
    let recordTimes: ReadonlyMap<string, number> | undefined;
    this.readers = {
      par_active_contracts: {
        columns: ['synchronizer_idx', 'contract_id', 'change', 'ts'],
        after: STATE_TABLES,
        read: (row) => {
          recordTimes ??= state.listRecordTimes();
          const synchronizer = state.getStaticString(row.getInteger('synchronizer_idx'));
          const key = this.#toKey(synchronizer, row.getHex('contract_id'));
          const isActivation = row.getWord('change') === 'activation';

          if (row.getInteger('ts') <= (recordTimes.get(synchronizer) ?? Number.NEGATIVE_INFINITY)) {
            (isActivation ? this.#activated : this.#deactivated).push(key);
            return;
          }
          this.#beyondEnd += 1;
          if (!isActivation) this.#deactivatedLater.push(key);
        },
      },
    };
  }

  /** Call it once, after all rows. */
  selectActive(): ActiveInJournal {
    const activated = this.#activated.takeSorted();
    const deactivated = this.#deactivated.takeSorted();
    const deactivatedLater = this.#deactivatedLater.takeSorted();
    // A contract's activations and deactivations on one synchronizer alternate.
    const isActive = (key: number): boolean => countInSorted(activated, key) > countInSorted(deactivated, key);

    let count = 0;
    // Each deactivation cancels one activation with its key.
    let next = 0;
    for (const key of activated) {
      while ((deactivated[next] ?? key) < key) next += 1;
      if (deactivated[next] === key) next += 1;
      else count += 1;
    }

    return {
      count,
      beyondEnd: this.#beyondEnd,
      find: (synchronizer, contractId) => {
        const key = this.#toKey(synchronizer, contractId);
        return { isActive: isActive(key), isSpentLater: countInSorted(deactivatedLater, key) > 0 };
      },
    };
  }

  /** A contract id ends with a digest, of which 48 bits suffice: two contracts with one key still count as two. */
  #toKey(synchronizer: string, contractId: string): number {
    const index = this.#synchronizers.getOrInsert(synchronizer, this.#synchronizers.size);
    return (index % 32) * 2 ** 48 + Number.parseInt(contractId.slice(-12), 16);
  }
}
