import type { Facts } from '#core/sets/facts.ts';
import type { Counter } from '#core/sets/positions.ts';
import type { Protocol } from '../protocol.ts';
import { convertPositionErrorsToResult, requireInteger, requireSingleRow, WrongDatabase } from '../shared/tables.ts';
import { KEYS_CONTENT, parseKeyOwnerReading } from './keys.ts';
import { templateOrdering } from './ordering.ts';

/**
 * An example ledger to copy: a node with keys, and an indexer that reads from it. `src/ledgers/_template` is its
 * second home, and has the steps in its README. Test it with `test/conformance`.
 */
export const template: Protocol = {
  ...templateOrdering,
  // The capture order expressed as counters, so that it can be verified from the captured data.
  laws: [
    {
      id: 'indexed-before-height',
      lower: { role: 'indexer', counter: 'indexed' },
      upper: { role: 'node', counter: 'height' },
      withinNode: true,
      broken: 'the indexer has seen blocks that the restored node has not',
    },
  ],
  positions: {
    // Queries for every database of the node, run with SQL in the dump's snapshot, or on the dump itself.
    queries: [
      { table: 'blocks', columns: [], max: 'number' },
      { table: 'indexer_cursor', columns: ['block'] },
    ],
    // Throw `PositionUnclear` if the position cannot be determined, which gives `unknown`. Throw `WrongDatabase` if
    // this is certainly the wrong database.
    read: (role, facts) =>
      convertPositionErrorsToResult(() => ({
        status: 'known',
        role,
        identity: null,
        counters: [COUNTERS[role]?.(facts) ?? throwWrongDatabase(role)],
      })),
  },
  // Reads artifacts that are not dumps, when a set is verified or a restore is tested.
  contents: { [KEYS_CONTENT]: parseKeyOwnerReading },
  sameIdentity: [],
  restore: {
    maxAgeDays: 365,
    maxAgeReason: 'this ledger deletes nothing; one year is our own policy',
    loses: ['nothing that other nodes still have'],
    after: { START_NODE_FIRST: 'Start the node and let it catch up before the indexer starts.' },
  },
  everyHours: 24,
};

const COUNTERS: Readonly<Record<string, (facts: Facts) => Counter>> = {
  node: createBlockNumberCounterReader('height', 'blocks', 'number'),
  indexer: createBlockNumberCounterReader('indexed', 'indexer_cursor', 'block'),
};

function createBlockNumberCounterReader(name: string, table: string, column: string): (facts: Facts) => Counter {
  return (facts) => ({
    name,
    unit: 'block',
    source: `${table}.${column}`,
    value: requireInteger(requireSingleRow(facts, table), table, column),
  });
}

function throwWrongDatabase(role: string): never {
  throw new WrongDatabase(`a ${role} has no database`);
}
