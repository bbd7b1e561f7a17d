import { type Generation, parseGeneration } from '#core/sets/generations.ts';
import type { LedgerState } from './ledger-state.ts';
import { Message } from './message.ts';
import type { Row, TableReaders } from './table-scan.ts';

/** A value of `transaction_type`, from `TopologyMapping.Code`. It is also the mapping's field in a transaction. */
export const PARTY_TO_PARTICIPANT = 9;
/** A value of `operation`. */
export const REPLACE = 1;

/** The topology store of one physical synchronizer. */
interface Store<Content> {
  readonly synchronizer: string;
  readonly content: Content;
  newestChange: number;
  rows: number;
}

/** Passes each accepted topology transaction of a participant's synchronizers to `read`, with the content of its store. */
export class TopologyStores<Content> {
  readonly readers: TableReaders;
  readonly #stores = new Map<string, Store<Content>>();

  constructor(
    state: LedgerState,
    create: (generation: Generation) => Content,
    read: (content: Content, row: Row) => void,
  ) {
    const readRow = (row: Row): void => {
      const generation = parseGeneration(state.getStaticString(row.getInteger('store_id')));
      const isAccepted = row.getText('is_proposal') === 'f' && row.findText('rejection_reason') === undefined;
      if (generation === undefined || !isAccepted) return;

      const store = this.#stores.getOrInsertComputed(generation.id, () => ({
        synchronizer: generation.synchronizer,
        content: create(generation),
        newestChange: Number.NEGATIVE_INFINITY,
        rows: 0,
      }));
      store.newestChange = Math.max(store.newestChange, row.getInteger('valid_from'));
      store.rows += 1;
      read(store.content, row);
    };

    this.readers = {
      common_topology_transactions: {
        columns: [
          'store_id',
          'transaction_type',
          'namespace',
          'identifier',
          'valid_from',
          'valid_until',
          'operation',
          'instance',
          'rejection_reason',
          'is_proposal',
        ],
        after: ['common_node_id', 'common_static_strings'],
        read: readRow,
      },
    };
  }

  /** One for each synchronizer. An upgrade copies the store. The old one then stands still, and the copy may be incomplete. */
  listCurrent(): Content[] {
    const newestFirst = [...this.#stores.values()].toSorted(
      (a, b) => b.newestChange - a.newestChange || b.rows - a.rows,
    );
    const bySynchronizer = Map.groupBy(newestFirst, ({ synchronizer }) => synchronizer);
    return [...bySynchronizer.values()].flatMap(([newest]) => (newest === undefined ? [] : [newest.content]));
  }
}

export const isInForce = (row: Row): boolean =>
  row.findInteger('valid_until') === undefined && row.getInteger('operation') === REPLACE;

export const getUid = (row: Row): string => `${row.getText('identifier')}::${row.getText('namespace')}`;

/** Unwraps a `SignedTopologyTransaction`. It and its transaction each have a versioned envelope. */
export function parseTransaction(instance: Buffer): { version: number; serial: number; mapping: Message } {
  const envelope = new Message('a topology transaction', instance).getMessage(1).getMessage(1);
  const transaction = envelope.getMessage(1);
  return { version: envelope.getInteger(2), serial: transaction.getInteger(2), mapping: transaction.getMessage(3) };
}
