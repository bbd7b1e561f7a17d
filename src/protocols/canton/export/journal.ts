import { type LedgerState, STATE_TABLES } from './ledger-state.ts';
import { countInSorted, NumberList } from './number-list.ts';
import type { TableReaders } from './table-scan.ts';

/** The contracts that are active at the ledger end, by the table that Canton's transaction processing uses. */
export interface ActiveInJournal {
  readonly count: number;
  /** Changes that are committed, but that the ledger end does not include yet. */
  readonly beyondEnd: number;
  find(synchronizer: string, contractId: Buffer): { readonly isActive: boolean; readonly isSpentLater: boolean };
}

/** Reads `par_active_contracts`, the second source for what is active. It keeps only a hash of each row's contract. */
export class Journal {
  readonly readers: TableReaders;
  readonly #activated = new NumberList();
  readonly #deactivated = new NumberList();
  readonly #deactivatedLater = new NumberList();
  readonly #seeds = new Map<string, number>();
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
          const key = this.#hash(synchronizer, row.getBytes('contract_id'));
          const isActivation = row.getText('change') === 'activation';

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
    for (const [at, key] of activated.entries())
      if (key !== activated[at - 1])
        count += Math.max(0, countInSorted(activated, key) - countInSorted(deactivated, key));

    return {
      count,
      beyondEnd: this.#beyondEnd,
      find: (synchronizer, contractId) => {
        const key = this.#hash(synchronizer, contractId);
        return { isActive: isActive(key), isSpentLater: countInSorted(deactivatedLater, key) > 0 };
      },
    };
  }

  /** 53 bits, in two lanes of FNV-1a with different multipliers. Contract ids are digests already. */
  #hash(synchronizer: string, contractId: Buffer): number {
    let low = this.#seeds.getOrInsert(synchronizer, this.#seeds.size + 1) << 8;
    let high = low;
    for (const byte of contractId) {
      low = Math.imul(low ^ byte, 0x01000193);
      high = Math.imul(high ^ byte, 0x5bd1e995);
    }
    return (high >>> 11) * 2 ** 32 + (low >>> 0);
  }
}
