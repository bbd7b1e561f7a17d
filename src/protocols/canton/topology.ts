import type { QueryFacts } from '#core/ports.ts';
import type { FactRow } from '#core/sets/facts.ts';
import { requireTableRows } from '../shared/tables.ts';
import { encodeMessage, listNestedFields, wrapVersionedMessage } from './protobuf.ts';
import { readUnlessPositionUnclear } from './relations.ts';

// How Canton stores and exports topology transactions.

export const TOPOLOGY = 'common_topology_transactions';
export const STRINGS = 'common_static_strings';

/** Values of the column `transaction_type`, from `TopologyMapping.Code` in Canton. */
export const NAMESPACE_DELEGATION = '1';
export const OWNER_TO_KEY = '4';
export const TRUST_CERTIFICATE = '5';

/** The store with what the node has signed itself. */
export const OWN_STORE = 'Authorized';
/** The `source` of the strings that name topology stores. */
const TOPOLOGY_STORE = '3';

/** The store of a synchronizer is named after its id. */
export const isSynchronizerStore = (name: string): boolean => name.includes('::');

/** The rows of `STRINGS` that name topology stores. Empty up to Canton 3.4. */
export async function queryStores(query: QueryFacts): Promise<readonly FactRow[]> {
  const where = { source: [TOPOLOGY_STORE] };
  const facts = await query([{ table: STRINGS, columns: ['id', 'string', 'source'], where }]);
  return readUnlessPositionUnclear(() => requireTableRows(facts, STRINGS)) ?? [];
}

/** A transaction has its store's name up to Canton 3.4, and later its number. */
export function findStoreName({ store_id: store }: FactRow, strings: readonly FactRow[]): string | undefined {
  const named = strings.find(({ id, source }) => id === store && source === TOPOLOGY_STORE);
  return named?.['string'] ?? store ?? undefined;
}

export const isAccepted = (row: FactRow): boolean => row['rejection_reason'] === null;

/** A `bytea` in PostgreSQL's text format: `\x` and hexadecimal digits. */
export const decodeBytea = (row: FactRow, column: string): Buffer => Buffer.from((row[column] ?? '').slice(2), 'hex');

/** Encodes Canton's `StoredTopologyTransactions`. The stored transactions are already in the right encoding. */
export function encodeTopologySnapshot(rows: readonly FactRow[]): Buffer {
  const items = rows.map((row) =>
    encodeMessage(
      [1, encodeTimestamp(row['valid_from'])],
      [2, encodeTimestamp(row['valid_until'])],
      [3, decodeBytea(row, 'instance')],
      [4, encodeTimestamp(row['sequenced'])],
    ),
  );
  return wrapVersionedMessage(encodeMessage(...items.map((item) => [1, item] as const)));
}

/** Empty if the bytes are no such snapshot. */
export const listSnapshotTransactions = (snapshot: Buffer): Buffer[] => listNestedFields(snapshot, [1, 1, 3]);

/** Microseconds since 1970 as Protocol Buffers' `Timestamp`. */
function encodeTimestamp(microseconds: string | null | undefined): Buffer | undefined {
  if (typeof microseconds !== 'string') return undefined;
  const all = BigInt(microseconds);
  const rest = ((all % MILLION) + MILLION) % MILLION;
  return encodeMessage([1, (all - rest) / MILLION], [2, rest * 1000n]);
}

const MILLION = 1_000_000n;
