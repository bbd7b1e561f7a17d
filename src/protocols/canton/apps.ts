import type { FactQuery, Facts } from '#core/sets/facts.ts';
import type { Counter } from '#core/sets/positions.ts';
import { hasTable } from '../shared/tables.ts';
import { appReader, type RoleReader } from './roles.ts';

/** The Participant Query Store's one row. At a start, PQS deletes what it has stored beyond this offset. */
export const PQS_QUERY: FactQuery = { table: '__watermark', columns: ['offset'] };

/** The highest of all schemas. A new PQS has no offset, and older versions write it as padded hexadecimal text. */
function readPqsOffset(facts: Facts): Counter[] {
  const [highest] = (facts[PQS_QUERY.table] ?? [])
    .flatMap((answer) => (answer.status === 'rows' ? answer.rows : []))
    .map(({ offset }) => offset ?? '')
    .flatMap((text) => (/^0[0-9a-f]{17}$/.test(text) ? BigInt(`0x${text}`) : /^\d+$/.test(text) ? BigInt(text) : []))
    .toSorted((a, b) => Number(b - a));
  if (highest === undefined) return [];
  return [{ name: 'ingested-offset', value: String(highest), unit: 'offset', source: '__watermark.offset' }];
}

/** With only some of these, the schema has changed, and the position is unknown. */
const SPLICE_TABLES = [...appReader.marks, 'store_descriptors', 'update_history_descriptors'];

const isSpliceApp = (facts: Facts): boolean => SPLICE_TABLES.some((table) => hasTable(facts, table));

/** Reads any app of a participant: one of Splice, PQS, or one whose tables we do not know. */
export const anyAppReader: RoleReader = {
  ...appReader,
  counters: (facts) => (isSpliceApp(facts) ? appReader.counters(facts) : readPqsOffset(facts)),
  relations: (facts, identity, counters) => ({
    ...(isSpliceApp(facts) && appReader.relations?.(facts, identity, counters)),
    ...(counters.length === 0 && { orderOnly: true }),
  }),
};
