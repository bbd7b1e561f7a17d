import type { QueryFacts } from '#core/ports.ts';
import type { FactQuery, Facts } from '#core/sets/facts.ts';
import { NEVER_PRUNED, type StoredNotes, UNKNOWN_BOUND } from '#core/sets/notes.ts';
import { PRUNING_FACT } from '#core/sets/pruning-windows.ts';
import { hasRows, hasTable, requireInteger, requireTableRows } from '../shared/tables.ts';
import { canton } from './canton.ts';
import { SCHEDULE_TABLE } from './ingestion.ts';
import { readSequencerPosition } from './positions.ts';
import { PRUNED_COLUMN, PRUNED_OFFSET, readUnlessPositionUnclear } from './relations.ts';

const PARAMETERS = 'lapi_parameters';
const OPERATION = 'par_pruning_operation';
const STARTED_COLUMN = 'started_up_to_inclusive';
/** Canton has the first of these tables from 3.4 on, and the second from 3.5.1 on. */
const SINCE_3_4 = 'lapi_events_deactivate_contract';
const SINCE_3_5 = 'lapi_pruning_contract_candidate';
const LOWER_BOUND = 'sequencer_lower_bound';
const SEQUENCER_TABLES = ['seq_block_height', 'sequencer_watermarks', 'sequencer_synchronizer_configuration'];

/** What `buildPruningNotes` needs besides the queries for positions. */
export const PRUNING_QUERIES: readonly FactQuery[] = [
  { table: SCHEDULE_TABLE, columns: ['retention', 'prune_internally_only'] },
  { table: OPERATION, columns: [STARTED_COLUMN] },
  { table: SINCE_3_4, columns: ['internal_contract_id'] },
  { table: SINCE_3_5, columns: ['internal_contract_id'] },
];

export async function queryPruningNotes(query: QueryFacts): Promise<Record<string, string>> {
  const tables = [PARAMETERS, LOWER_BOUND, ...SEQUENCER_TABLES];
  const positions = canton.positions.queries.filter(({ table }) => tables.includes(table));
  return buildPruningNotes(await query([...PRUNING_QUERIES, ...positions]));
}

/** Notes which part of its history a participant or sequencer has, and how many seconds of it a participant keeps. */
export function buildPruningNotes(facts: Facts): Record<string, string> {
  const [row] = facts[SCHEDULE_TABLE]?.flatMap((answer) => (answer.status === 'rows' ? answer.rows : [])) ?? [];
  const isScheduleInternal = ['t', 'true'].includes(row?.['prune_internally_only'] ?? '');
  // In 3.4, internal pruning deletes archived contracts, without which the Ledger API cannot show their transactions.
  const isInternalHarmful = hasTable(facts, SINCE_3_4) && !hasTable(facts, SINCE_3_5);
  const isScheduleHarmless = isScheduleInternal && !isInternalHarmful;
  const seconds = isScheduleHarmless ? undefined : row?.['retention'];
  const range = hasRows(facts, PARAMETERS)
    ? buildParticipantRange(facts, hasTable(facts, SINCE_3_5) || isScheduleHarmless)
    : buildSequencerRange(facts);
  return { ...(typeof seconds === 'string' && { [PRUNING_FACT]: seconds }), ...range };
}

/** Whether a node has pruned its history, or has a schedule for that. */
export function isPruning(facts: Facts): boolean {
  const notes: StoredNotes = buildPruningNotes(facts);
  return notes.pruningSeconds !== undefined || /^\d/.test(notes.prunedUpTo ?? '');
}

/** Every pruning begins with the internal stores. Unless that is ignored, the bound is where they are pruned. */
function buildParticipantRange(facts: Facts, ignoresInternal: boolean): StoredNotes {
  const [end] = readColumn(facts, PARAMETERS, 'ledger_end') ?? [];
  if (end === undefined) return {};
  const ofApi = readHighest(facts, PRUNED_OFFSET, PRUNED_COLUMN);
  const internal = hasTable(facts, OPERATION) ? readHighest(facts, OPERATION, STARTED_COLUMN) : 0n;
  if (ofApi === undefined || internal === undefined || internal <= ofApi)
    return toRangeNotes(String(end), internal === undefined && !ignoresInternal ? undefined : ofApi);
  return { ...toRangeNotes(String(end), ignoresInternal ? ofApi : internal), internallyPrunedUpTo: String(internal) };
}

function buildSequencerRange(facts: Facts): StoredNotes {
  const [end] = readUnlessPositionUnclear(() => readSequencerPosition(facts)) ?? [];
  if (end === undefined) return {};
  const range = toRangeNotes(end.value, readHighest(facts, LOWER_BOUND, 'ts'));
  return end.scope === undefined ? range : { ...range, historyScope: end.scope };
}

const toRangeNotes = (historyEnd: string, bound: bigint | undefined): StoredNotes => ({
  prunedUpTo: bound === 0n ? NEVER_PRUNED : String(bound ?? UNKNOWN_BOUND),
  historyEnd,
});

/** Undefined if the column cannot be read. */
const readColumn = (facts: Facts, key: string, column: string): bigint[] | undefined =>
  readUnlessPositionUnclear(() => requireTableRows(facts, key).map((row) => BigInt(requireInteger(row, key, column))));

const readHighest = (facts: Facts, key: string, column: string): bigint | undefined =>
  readColumn(facts, key, column)?.reduce((max, each) => (each > max ? each : max), 0n);
