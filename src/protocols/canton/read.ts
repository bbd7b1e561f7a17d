import type { FactQuery, Facts } from '#core/sets/facts.ts';
import type { Reading } from '#core/sets/positions.ts';
import type { Protocol } from '../protocol.ts';
import {
  convertPositionErrorsToResult,
  hasRows,
  hasTable,
  PositionUnclear,
  requireTableRows,
  WrongDatabase,
} from '../shared/tables.ts';
import { NODE_TABLE } from './positions.ts';
import { readUnlessPositionUnclear } from './relations.ts';
import type { RoleReader } from './roles.ts';

/** All Canton nodes have the same tables, so the reader recognises a database's role by which tables have rows. */
export function createPositionReader(
  queries: readonly FactQuery[],
  readers: Readonly<Record<string, RoleReader>>,
): Protocol['positions'] {
  const readRolePositions = (role: string, facts: Facts): Reading => {
    const reader = readers[role];
    if (reader === undefined) throw new PositionUnclear(`nothing is known about databases of the role ${role}`);
    assertDatabaseMatchesRole(reader, Object.values(readers), facts);
    const identity = reader.identity(facts);
    const counters = [...reader.counters(facts)];
    return { status: 'known', role, identity, counters, ...reader.relations?.(facts, identity, counters) };
  };
  return {
    queries,
    read: (role, facts) => convertPositionErrorsToResult(() => readRolePositions(role, facts)),
    identify: (role, facts) => readUnlessPositionUnclear(() => readers[role]?.identity(facts)) ?? undefined,
  };
}

function assertDatabaseMatchesRole(reader: RoleReader, readers: readonly RoleReader[], facts: Facts): void {
  const { title, marks, mayHold = [], whenEmpty } = reader;
  const hasForeignMarkerRows = (markerTable: string) =>
    ![...marks, ...mayHold].includes(markerTable) && hasRows(facts, markerTable);
  const other = readers.find((each) => each !== reader && each.marks.some(hasForeignMarkerRows));
  const hasOwnRows = marks.some((mark) => hasRows(facts, mark));
  if (hasOwnRows && other !== undefined)
    throw new PositionUnclear(`the database has rows of ${title} and of ${other.title}`);
  if (other !== undefined) throw new WrongDatabase(`the database belongs to ${other.title}, not to ${title}`);
  if (hasOwnRows || whenEmpty === 'allow') return;
  if (![NODE_TABLE, ...marks].some((table) => hasTable(facts, table))) {
    throw new WrongDatabase(`the database has no table of ${title}: it is empty, or belongs to something else`);
  }
  // If a table or column is missing, this throws `PositionUnclear`. Only a readable table can be called empty.
  for (const mark of marks) requireTableRows(facts, mark);
  throw new WrongDatabase(`the database has the tables of ${title}, but no rows: it is empty`);
}
