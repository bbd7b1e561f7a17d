/** Canton 3.5 has the schemas 5.x, 3.6 has 6.x, and so on. */
export const NEWEST_KNOWN = { major: 8, canton: '3.8' } as const;
export const CANTON_3_7 = '7.0';

export const COMMITMENTS_CHECK = 'ACS commitments';

const PARTICIPANT = ['participant'];
const MEDIATOR = ['mediator'];
const SEQUENCER = ['sequencer'];
const MEMBERS = [...PARTICIPANT, ...MEDIATOR];
const NODES = [...MEMBERS, ...SEQUENCER];
/** The roles whose databases have Canton's schema. */
export const SCHEMA_ROLES = [...NODES, 'cantonbft'];

/** The first schema from which a table is read, and the first from which it is not. */
type Versions = { readonly since?: string; readonly before?: string };
const UNTIL_3_6: Versions = { before: CANTON_3_7 };
const FROM_3_7: Versions = { since: CANTON_3_7 };
const PROTOCOL_36: Versions = { since: '6.8' };

const PERIOD = 'synchronizer_idx participant_id to_inclusive';
const OLD_PERIOD = 'synchronizer_idx counter_participant to_inclusive matching_state';
const TOPOLOGY = 'store_id transaction_type namespace identifier serial_counter is_proposal rejection_reason';

const KEY_HISTORY = `${TOPOLOGY} id sequenced valid_from valid_until instance tx_hash operation`;

const ROWS: [check: string, roles: string[], table: string, columns: string, versions?: Versions][] = [
  ['schema version', SCHEMA_ROLES, 'flyway_schema_history', 'version'],
  ['forks', NODES, 'common_node_id', 'identifier namespace'],
  ['forks', MEMBERS, 'common_static_strings', 'id string'],
  ['forks', MEMBERS, 'common_sequenced_events', 'physical_synchronizer_idx ts'],
  ['forks', PARTICIPANT, 'lapi_parameters', 'ledger_end participant_id'],
  ['forks', MEDIATOR, 'med_response_aggregations', 'request_id'],
  ['forks', MEDIATOR, 'mediator_synchronizer_configuration', 'physical_synchronizer_id'],
  ['forks', SEQUENCER, 'seq_block_height', 'height latest_event_ts'],
  ['forks', SEQUENCER, 'sequencer_watermarks', 'watermark_ts sequencer_online'],
  ['forks', SEQUENCER, 'sequencer_synchronizer_configuration', 'physical_synchronizer_id'],
  ['forks', ['cantonbft'], 'ord_metadata_output_blocks', 'block_number'],
  // A backup's own notes say if these could not be read, so no role needs them.
  ['restart', [], 'ord_epochs', 'epoch_number start_block_number epoch_length topology_ts'],
  ['restart', [], 'ord_metadata_output_blocks', 'bft_ts'],
  ['restart', [], 'ord_metadata_output_epochs', 'epoch_number'],
  ['restart', [], 'ord_output_lower_bound', 'block_number'],
  ['restart', [], 'ord_pbft_messages_completed', 'epoch_number block_number'],
  ['restart', [], 'lapi_ledger_end_synchronizer_index', 'sequencer_timestamp'],
  ['progress', PARTICIPANT, 'lapi_ledger_end_synchronizer_index', 'synchronizer_id record_time'],
  ['pruning', PARTICIPANT, 'lapi_parameters', 'participant_pruned_up_to_inclusive'],
  ['pruning', PARTICIPANT, 'par_pruning_schedules', 'retention prune_internally_only'],
  ['pruning', PARTICIPANT, 'par_pruning_operation', 'started_up_to_inclusive'],
  ['pruning', SEQUENCER, 'sequencer_lower_bound', 'ts'],
  // These only show whether internal pruning deletes contracts, so no role needs them.
  ['pruning', [], 'lapi_events_deactivate_contract', 'internal_contract_id'],
  ['pruning', [], 'lapi_pruning_contract_candidate', 'internal_contract_id', { since: '5.0' }],
  ['members', SEQUENCER, 'sequencer_members', 'member enabled', UNTIL_3_6],
  ['members', SEQUENCER, 'sequencer_members', 'member status registered_ts', FROM_3_7],
  ['keys', NODES, 'common_crypto_private_keys', 'key_id wrapper_key_id'],
  ['keys', NODES, 'common_kms_metadata_store', 'fingerprint kms_key_id'],
  ['key changes', NODES, 'common_static_strings', 'id string source', UNTIL_3_6],
  ['key changes', NODES, 'common_topology_transactions', TOPOLOGY, UNTIL_3_6],
  // Without these, `status` and `splice recover` judge by a node's private keys, so no role needs them.
  ['present keys', [], 'common_static_strings', 'id string source'],
  ['present keys', [], 'common_topology_transactions', KEY_HISTORY],
  ['packages', PARTICIPANT, 'par_daml_packages', 'package_id name version'],
  ['packages', PARTICIPANT, 'par_dars', 'main_package_id name version'],
  ['users', PARTICIPANT, 'lapi_users', 'user_id'],
  // Canton 3.7 has no protocol version that fills this table.
  [COMMITMENTS_CHECK, PARTICIPANT, 'par_outstanding_acs_commitments', OLD_PERIOD, UNTIL_3_6],
  [COMMITMENTS_CHECK, PARTICIPANT, 'par_acs_commitment_period_match', PERIOD, PROTOCOL_36],
  [COMMITMENTS_CHECK, PARTICIPANT, 'par_acs_commitment_period_mismatch', PERIOD, PROTOCOL_36],
  [COMMITMENTS_CHECK, PARTICIPANT, 'par_acs_commitment_period_outstanding', PERIOD, PROTOCOL_36],
  [COMMITMENTS_CHECK, PARTICIPANT, 'lapi_string_interning', 'internal_id external_string', PROTOCOL_36],
];

/** What each check reads from the database of a Canton node. */
export const SCHEMA_READS = ROWS.map(([check, roles, table, columns, versions]) => {
  return { check, roles, table, columns: columns.split(' '), ...versions };
});
export type SchemaRead = (typeof SCHEMA_READS)[number];
