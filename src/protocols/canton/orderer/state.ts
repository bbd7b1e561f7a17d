import * as z from 'zod';
import { tryParseJson } from '#core/parsing/json.ts';
import type { QueryFacts } from '#core/ports.ts';
import type { FactQuery, FactRow, Facts } from '#core/sets/facts.ts';
import { parseGeneration } from '#core/sets/generations.ts';
import { hasRows, PositionUnclear, requireInteger, requireSingleRow, requireTableRows } from '../../shared/tables.ts';
import { readUnlessPositionUnclear } from '../relations.ts';
import { ActiveSequencers } from './active-sequencers.ts';

// The rows that decide whether a BFT orderer and its sequencer start. See spec/ledgers/orderer.md.

/** UTC since 1970. A decimal string, because it can exceed 2^53. */
const Microseconds = z.string().regex(/^-?\d+$/);

const OrdererState = z.object({
  /** The newest block that the orderer has prepared for its sequencer. */
  outputBlock: z.int(),
  /** The time of that block. */
  outputTime: Microseconds.optional(),
  /** The newest block on which the orderers have agreed. A restarted orderer continues after it. */
  completedBlock: z.int(),
  /** The newest epoch, which may have no block yet. */
  epoch: z.object({ number: z.int(), firstBlock: z.int(), length: z.int().min(1), topologyTime: Microseconds }),
  /** The newest epoch at whose end the orderer asks its sequencer for the topology. */
  topologyEpoch: z.int().optional(),
});
export type OrdererState = z.infer<typeof OrdererState>;

const SequencerState = z.object({
  /** The newest block that is completely stored. A restarted sequencer accepts only later ones. */
  height: z.int(),
  /** The time of the newest event that the sequencer has received as a member of its synchronizer. */
  ownEventTime: Microseconds.optional(),
  /** The time up to which it has pruned its events. */
  prunedTime: Microseconds.optional(),
  /** Whether its synchronizer was started by an upgrade. */
  isSuccessor: z.boolean(),
});
export type SequencerState = z.infer<typeof SequencerState>;

/** What one database has. In Canton's default layout, the sequencer's database has both states. */
export interface RestartState {
  readonly orderer?: OrdererState | undefined;
  readonly sequencer?: SequencerState | undefined;
  /** The oldest block that a pruned orderer still has. */
  readonly lowestBlock?: number | undefined;
  readonly activeSequencers?: ActiveSequencers | undefined;
  /** Why the database's state could not be read. */
  readonly unread?: string | undefined;
}

const BLOCKS = 'ord_metadata_output_blocks';
const EPOCHS = 'ord_epochs';
const TOPOLOGY_EPOCHS = 'ord_metadata_output_epochs';
const COMPLETED = 'ord_pbft_messages_completed';
const LOWEST_BLOCK = 'ord_output_lower_bound';
const PRUNED = 'sequencer_lower_bound';
const HEIGHTS = 'seq_block_height';
const WATERMARKS = 'sequencer_watermarks';
const EVENTS = 'common_sequenced_events';
const CONFIGURATION = 'sequencer_synchronizer_configuration';

const NEWEST_ROW_QUERIES: readonly FactQuery[] = [
  { table: BLOCKS, columns: [], max: 'block_number' },
  { table: EPOCHS, columns: [], max: 'epoch_number' },
  { table: HEIGHTS, columns: [], max: 'height' },
  { table: LOWEST_BLOCK, columns: ['block_number'] },
];

/** How far below the newest block the watermark is looked for. */
const RECENT_BLOCKS = 200;

/** Empty for a database without blocks. Every query uses an index, because a backup repeats them until they fit. */
export async function queryRestartState(query: QueryFacts): Promise<RestartState> {
  const newest = await query(NEWEST_ROW_QUERIES);

  try {
    return {
      orderer: hasRows(newest, BLOCKS) ? await queryOrdererState(query, newest) : undefined,
      sequencer: hasRows(newest, HEIGHTS) ? await querySequencerState(query, newest) : undefined,
      lowestBlock: readUnlessPositionUnclear(() => listNumbers(newest, LOWEST_BLOCK, 'block_number')[0]),
    };
  } catch (error) {
    if (!(error instanceof PositionUnclear)) throw error;
    // A sequencer without an orderer's rows may use another kind of ordering.
    return hasRows(newest, BLOCKS) ? { unread: error.message } : {};
  }
}

async function queryOrdererState(query: QueryFacts, newest: Facts): Promise<OrdererState> {
  const outputBlock = requireNumber(newest, BLOCKS, 'block_number');
  const number = requireNumber(newest, EPOCHS, 'epoch_number');

  const facts = await query([
    {
      table: EPOCHS,
      columns: ['start_block_number', 'epoch_length', 'topology_ts'],
      where: { epoch_number: [String(number)] },
    },
    { table: COMPLETED, columns: [], max: 'block_number', where: { epoch_number: listUpTo(number, 2) } },
    { table: TOPOLOGY_EPOCHS, columns: [], max: 'epoch_number' },
    { table: BLOCKS, columns: ['bft_ts'], where: { block_number: [String(outputBlock)] } },
  ]);

  const epoch = {
    number,
    firstBlock: requireNumber(facts, EPOCHS, 'start_block_number'),
    length: requireNumber(facts, EPOCHS, 'epoch_length'),
    topologyTime: requireInteger(requireSingleRow(facts, EPOCHS), EPOCHS, 'topology_ts'),
  };
  const completedBlock = Math.max(outputBlock, ...listNumbers(facts, COMPLETED, 'block_number'));
  const [topologyEpoch] = listNumbers(facts, TOPOLOGY_EPOCHS, 'epoch_number');
  const outputTime = readUnlessPositionUnclear(() => requireInteger(requireSingleRow(facts, BLOCKS), BLOCKS, 'bft_ts'));
  return { outputBlock, outputTime, completedBlock, epoch, topologyEpoch };
}

async function querySequencerState(query: QueryFacts, newest: Facts): Promise<SequencerState> {
  const newestBlock = requireNumber(newest, HEIGHTS, 'height');

  const facts = await query([
    { table: HEIGHTS, columns: ['height', 'latest_event_ts'], where: { height: listUpTo(newestBlock, RECENT_BLOCKS) } },
    { table: WATERMARKS, columns: ['watermark_ts'] },
    { table: EVENTS, columns: ['physical_synchronizer_idx'], max: 'ts' },
    { table: CONFIGURATION, columns: ['physical_synchronizer_id'] },
    { table: PRUNED, columns: ['ts'] },
  ]);

  // Canton discards the blocks above the lowest watermark when it starts (`DbSequencerBlockStore.readHeadBlockInfo`).
  const watermarks = listTimes(facts, WATERMARKS, 'watermark_ts');
  const isStored = (block: FactRow) =>
    watermarks.every((watermark) => BigInt(requireInteger(block, HEIGHTS, 'latest_event_ts')) <= watermark);
  const stored = requireTableRows(facts, HEIGHTS).filter(isStored);
  const heights = stored.map((block) => Number(requireInteger(block, HEIGHTS, 'height')));

  const synchronizer = requireSingleRow(facts, CONFIGURATION)['physical_synchronizer_id'] ?? undefined;
  const ownEventTimes = listTimes(facts, EVENTS, 'ts').toSorted((a, b) => Number(a - b));
  return {
    height: heights.length === 0 ? newestBlock : Math.max(...heights),
    ownEventTime: ownEventTimes.at(-1)?.toString(),
    prunedTime: readUnlessPositionUnclear(() => listTimes(facts, PRUNED, 'ts')[0]?.toString()),
    isSuccessor: (parseGeneration(synchronizer)?.serial ?? 0) > 0,
  };
}

const requireNumber = (facts: Facts, table: string, column: string): number =>
  Number(requireInteger(requireSingleRow(facts, table), table, column));

const listTimes = (facts: Facts, table: string, column: string): bigint[] =>
  requireTableRows(facts, table).map((row) => BigInt(requireInteger(row, table, column)));

const listNumbers = (facts: Facts, table: string, column: string): number[] =>
  listTimes(facts, table, column).map(Number);

const listUpTo = (last: number, count: number): string[] => Array.from({ length: count }, (_, at) => String(last - at));

/** The notes of a receipt that hold a `RestartState`. The states are JSON. */
export const RESTART_NOTE = {
  orderer: 'restart.orderer',
  sequencer: 'restart.sequencer',
  lowestBlock: 'restart.lowestBlock',
  activeSequencers: 'restart.activeSequencers',
  unread: 'restart.unread',
} as const;

export const buildRestartNotes = ({
  orderer,
  sequencer,
  lowestBlock,
  activeSequencers,
  unread,
}: RestartState): Record<string, string> => ({
  ...(orderer && { [RESTART_NOTE.orderer]: JSON.stringify(orderer) }),
  ...(sequencer && { [RESTART_NOTE.sequencer]: JSON.stringify(sequencer) }),
  ...(lowestBlock !== undefined && { [RESTART_NOTE.lowestBlock]: String(lowestBlock) }),
  ...(activeSequencers && { [RESTART_NOTE.activeSequencers]: JSON.stringify(activeSequencers) }),
  ...(unread !== undefined && { [RESTART_NOTE.unread]: unread }),
});

/** A note of an unknown form counts as absent. */
export const parseRestartNotes = (notes: Readonly<Record<string, string | undefined>>): RestartState => ({
  orderer: OrdererState.safeParse(tryParseJson(notes[RESTART_NOTE.orderer] ?? '')).data,
  sequencer: SequencerState.safeParse(tryParseJson(notes[RESTART_NOTE.sequencer] ?? '')).data,
  lowestBlock: z.int().safeParse(tryParseJson(notes[RESTART_NOTE.lowestBlock] ?? '')).data,
  activeSequencers: ActiveSequencers.safeParse(tryParseJson(notes[RESTART_NOTE.activeSequencers] ?? '')).data,
  unread: notes[RESTART_NOTE.unread],
});
