import { ParticipantUnreadable } from './errors.ts';
import type { Activation } from './import-record.ts';
import type { LedgerState } from './ledger-state.ts';
import { countInSorted, findLowerBound, NumberList } from './number-list.ts';
import type { TableReaders } from './table-scan.ts';

export const EVENT_TABLES: readonly string[] = ['lapi_events_activate_contract', 'lapi_events_deactivate_contract'];

export interface ActiveEvent {
  /** The same object for equal activations. */
  readonly activation: Activation;
  readonly isSpentLater: boolean;
}

/** The contracts that are active at the ledger end, by the Ledger API's events. */
export interface ActiveEvents {
  readonly count: number;
  /** Events that were written, but that the ledger end does not include yet. */
  readonly beyondEnd: number;
  /** Empty if the contract is not active. It is active twice if its assignment arrived before its unassignment. */
  list(internalContractId: number): ActiveEvent[];
}

/** Collects all activations and deactivations, because a dump has the ledger end only after them. */
export class EventIndex {
  readonly #events = new NumberList();
  readonly #contracts = new NumberList();
  /** Indexes into `#kinds`. Most activations agree in everything else. */
  readonly #kindIndexes = new NumberList();
  readonly #kinds = new Map<string, number>();
  /** Pairs of a deactivation's own number and that of its activation. */
  readonly #deactivations = new NumberList();

  readonly readers: TableReaders = {
    lapi_events_activate_contract: {
      columns: [
        'event_sequential_id',
        'internal_contract_id',
        'synchronizer_id',
        'representative_package_id',
        'reassignment_counter',
      ],
      read: (row) => {
        const counter = row.findInteger('reassignment_counter') ?? 0;
        const kind = `${row.getInteger('synchronizer_id')} ${row.getInteger('representative_package_id')} ${counter}`;
        this.#kindIndexes.push(this.#kinds.getOrInsert(kind, this.#kinds.size));
        this.#events.push(row.getInteger('event_sequential_id'));
        this.#contracts.push(row.getInteger('internal_contract_id'));
      },
    },
    lapi_events_deactivate_contract: {
      columns: ['event_sequential_id', 'deactivated_event_sequential_id'],
      read: (row) => {
        this.#deactivations.push(row.getInteger('event_sequential_id'));
        this.#deactivations.push(row.findInteger('deactivated_event_sequential_id') ?? -1);
      },
    },
  };

  /** Call it once, after all rows. */
  selectActive(state: LedgerState): ActiveEvents {
    const { lastEvent } = state.end;
    const { ended, endedLater } = this.#takeDeactivations(lastEvent);

    const indexes = new Uint32Array(this.#events.length);
    let count = 0;
    let beyondEnd = endedLater.length;
    for (let index = 0; index < indexes.length; index += 1) {
      const event = this.#events.get(index);
      if (event > lastEvent) beyondEnd += 1;
      else if (countInSorted(ended, event) === 0) indexes[count++] = index;
    }
    const active = indexes.subarray(0, count).sort((a, b) => this.#contracts.get(a) - this.#contracts.get(b));

    const contracts = new Float64Array(count).map((_, at) => this.#contracts.get(active[at] ?? 0));
    this.#contracts.clear();

    const kinds = [...this.#kinds.keys()];
    const activations: Activation[] = [];
    const describe = (index: number): ActiveEvent => {
      const kind = this.#kindIndexes.get(index);
      return {
        activation: (activations[kind] ??= parseKind(kinds[kind] ?? '', state)),
        isSpentLater: countInSorted(endedLater, this.#events.get(index)) > 0,
      };
    };

    return {
      count,
      beyondEnd,
      list: (contract) => {
        const found: ActiveEvent[] = [];
        for (let at = findLowerBound(contracts, contract); contracts[at] === contract; at += 1)
          found.push(describe(active[at] ?? 0));
        return found;
      },
    };
  }

  #takeDeactivations(lastEvent: number): Record<'ended' | 'endedLater', Float64Array> {
    const ended = new NumberList();
    const endedLater = new NumberList();
    for (let at = 0; at < this.#deactivations.length; at += 2)
      (this.#deactivations.get(at) > lastEvent ? endedLater : ended).push(this.#deactivations.get(at + 1));

    this.#deactivations.clear();
    return { ended: ended.takeSorted(), endedLater: endedLater.takeSorted() };
  }
}

function parseKind(kind: string, state: LedgerState): Activation {
  const [synchronizer = 0, representative = 0, reassignmentCounter = 0] = kind.split(' ').map(Number);
  if (!Number.isSafeInteger(reassignmentCounter))
    throw new ParticipantUnreadable('a reassignment counter is too large');
  return {
    synchronizer: state.getInterned(synchronizer),
    representativePackage: state.getInterned(representative),
    reassignmentCounter,
  };
}
