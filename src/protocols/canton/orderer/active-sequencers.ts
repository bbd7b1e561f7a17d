import * as z from 'zod';
import { ignoreError } from '#core/errors.ts';
import type { QueryFacts } from '#core/ports.ts';
import type { KnownReading } from '#core/sets/positions.ts';
import { PositionUnclear, requireSingleRow, requireTableRows, requireText } from '../../shared/tables.ts';
import { listNestedFields } from '../protobuf.ts';

// A sequencer that is removed from its synchronizer stays in `sequencer_members`. Only the topology says who orders.

/** The newest `SequencerSynchronizerState` that a sequencer has stored. */
export const ActiveSequencers = z.object({ serial: z.int(), identities: z.array(z.string()).min(1) });
export type ActiveSequencers = z.infer<typeof ActiveSequencers>;

const CONFIGURATION = 'sequencer_synchronizer_configuration';
const STRINGS = 'common_static_strings';
const TOPOLOGY = 'common_topology_transactions';

/** The `source` of the strings that name topology stores. */
const TOPOLOGY_STORE = '3';
/** The `transaction_type` of a `SequencerSynchronizerState`. */
const SEQUENCER_STATE = '13';
/** The envelope's `data`, `transaction`, the envelope's `data`, `mapping`, `sequencer_synchronizer_state`, and `active`. */
const PATH_TO_ACTIVE = [1, 1, 1, 3, 13, 3];

/** Undefined for the database of another role, and if the topology cannot be read. */
export const queryActiveSequencers = (query: QueryFacts): Promise<ActiveSequencers | undefined> =>
  queryNewestState(query).catch(ignoreError(PositionUnclear));

async function queryNewestState(query: QueryFacts): Promise<ActiveSequencers | undefined> {
  // These are the leading columns of an index. The table has every party of the network.
  const where = { store_id: [await queryStoreId(query)], transaction_type: [SEQUENCER_STATE], is_proposal: ['f'] };
  const queryAccepted = async (selection: Omit<Parameters<QueryFacts>[0][number], 'table'>) => {
    const rows = requireTableRows(await query([{ table: TOPOLOGY, ...selection }]), TOPOLOGY);
    return rows.find((row) => row['rejection_reason'] === null) ?? {};
  };

  const newest = await queryAccepted({ columns: ['rejection_reason'], max: 'serial_counter', where });
  const serial = requireText(newest, TOPOLOGY, 'serial_counter');
  const ofSerial = { ...where, serial_counter: [serial] };
  const row = await queryAccepted({ columns: ['rejection_reason', 'instance'], where: ofSerial });

  const transaction = Buffer.from(requireText(row, TOPOLOGY, 'instance').slice('\\x'.length), 'hex');
  const identities = listNestedFields(transaction, PATH_TO_ACTIVE).map((id) => `SEQ::${id.toString()}`);
  return ActiveSequencers.safeParse({ serial: Number(serial), identities: identities.toSorted() }).data;
}

/** The store of a synchronizer is named after its id. */
async function queryStoreId(query: QueryFacts): Promise<string> {
  const column = 'physical_synchronizer_id';
  const configuration = await query([{ table: CONFIGURATION, columns: [column] }]);
  const synchronizer = requireText(requireSingleRow(configuration, CONFIGURATION), CONFIGURATION, column);

  const where = { source: [TOPOLOGY_STORE], string: [synchronizer] };
  const stores = await query([{ table: STRINGS, columns: ['id'], where }]);
  return requireText(requireSingleRow(stores, STRINGS), STRINGS, 'id');
}

/** Leaves out the peers that do not order blocks. */
export function omitInactivePeers(reading: KnownReading, active: ActiveSequencers | undefined): KnownReading {
  if (active === undefined) return reading;

  const { peers: listed = [], ...rest } = reading;
  const peers = listed.filter((identity) => active.identities.includes(identity));
  return peers.length === 0 ? rest : { ...rest, peers };
}
