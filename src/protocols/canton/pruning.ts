import { NEVER_PRUNED, RANGE_NOTE, UNKNOWN_BOUND } from '../../core/history/range.ts';
import type { QueryFacts } from '../../core/ports.ts';
import type { FactQuery, Facts } from '../../core/sets/facts.ts';
import type { Counter } from '../../core/sets/positions.ts';
import { PRUNING_FACT } from '../../core/sets/pruning-windows.ts';
import { hasRows, hasTable, requireInteger, requireTableRows } from '../tables.ts';
import { canton } from './canton.ts';
import { readSequencerPosition } from './positions.ts';
import { PRUNED_COLUMN, PRUNED_OFFSET, readUnlessPositionUnclear } from './relations.ts';

const SCHEDULE = 'par_pruning_schedules';
const PARAMETERS = 'lapi_parameters';
const OPERATION = 'par_pruning_operation';
const STARTED_COLUMN = 'started_up_to_inclusive';
const LOWER_BOUND = 'sequencer_lower_bound';
const SEQUENCER_TABLES = ['seq_block_height', 'sequencer_watermarks', 'sequencer_synchronizer_configuration'];

/** What `buildPruningNotes` needs besides the queries for positions. */
export const PRUNING_QUERIES: readonly FactQuery[] = [
  { table: SCHEDULE, columns: ['retention', 'prune_internally_only'] },
  { table: OPERATION, columns: [STARTED_COLUMN] },
];

export async function queryPruningNotes(query: QueryFacts): Promise<Record<string, string>> {
  const tables = [PARAMETERS, LOWER_BOUND, ...SEQUENCER_TABLES];
  const positions = canton.positions.queries.filter(({ table }) => tables.includes(table));
  return buildPruningNotes(await query([...PRUNING_QUERIES, ...positions]));
}

/** Notes which part of its history a participant or sequencer has, and how many seconds of it a participant keeps. */
export function buildPruningNotes(facts: Facts): Record<string, string> {
  const [row] = facts[SCHEDULE]?.flatMap((answer) => (answer.status === 'rows' ? answer.rows : [])) ?? [];
  // Pruning only the internal stores removes no transactions.
  const isInternal = ['t', 'true'].includes(row?.['prune_internally_only'] ?? '');
  const seconds = isInternal ? undefined : row?.['retention'];
  return { ...(typeof seconds === 'string' && { [PRUNING_FACT]: seconds }), ...buildRangeNotes(facts, isInternal) };
}

/** Whether a node has pruned its history, or has a schedule for that. */
export function isPruning(facts: Facts): boolean {
  const notes = buildPruningNotes(facts);
  return PRUNING_FACT in notes || /^\d/.test(notes[RANGE_NOTE.bound] ?? '');
}

function buildRangeNotes(facts: Facts, prunesInternally: boolean): Record<string, string> {
  const readColumn = (key: string, column: string) =>
    requireTableRows(facts, key).map((row) => BigInt(requireInteger(row, key, column)));
  if (hasRows(facts, PARAMETERS)) {
    const [end] = readUnlessPositionUnclear(() => readColumn(PARAMETERS, 'ledger_end')) ?? [];
    // The ledger API's bound moves only after the participant has begun to delete. Internal pruning is an operation too.
    return toRangeNotes(end === undefined ? undefined : { value: String(end) }, () => [
      ...readColumn(PRUNED_OFFSET, PRUNED_COLUMN),
      ...(hasTable(facts, OPERATION) && !prunesInternally ? readColumn(OPERATION, STARTED_COLUMN) : []),
    ]);
  }
  const [position] = readUnlessPositionUnclear(() => readSequencerPosition(facts)) ?? [];
  return toRangeNotes(position, () => readColumn(LOWER_BOUND, 'ts'));
}

function toRangeNotes(end: Pick<Counter, 'value' | 'scope'> | undefined, readBounds: () => bigint[]) {
  if (end === undefined) return {};
  const highest = readUnlessPositionUnclear(readBounds)?.reduce((max, each) => (each > max ? each : max), 0n);
  return {
    [RANGE_NOTE.bound]: highest === 0n ? NEVER_PRUNED : String(highest ?? UNKNOWN_BOUND),
    [RANGE_NOTE.end]: end.value,
    ...(end.scope !== undefined && { [RANGE_NOTE.scope]: end.scope }),
  };
}
