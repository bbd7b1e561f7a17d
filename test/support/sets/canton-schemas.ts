/*
 * The tables that Ledgerhold reads, as each version of Canton has them. They are described from Canton's migrations, and
 * not from `SCHEMA_READS`, which is tested against them. Columns of payloads are left out.
 */

const CANTON_3_5 = `
  CREATE TABLE flyway_schema_history (installed_rank serial, version varchar(50), success bool DEFAULT true);
  INSERT INTO flyway_schema_history (version) VALUES ('1.1'), ('2.0'), ('3.0'), ('4.3'), ('5.4'), (NULL);
  CREATE TABLE common_node_id (identifier varchar, namespace varchar);
  CREATE TABLE common_static_strings (id int, string varchar, source int);
  CREATE TABLE common_sequenced_events (physical_synchronizer_idx int, ts bigint, sequencer_counter bigint);
  CREATE TABLE common_crypto_private_keys (key_id varchar, wrapper_key_id varchar, purpose smallint);
  CREATE TABLE common_kms_metadata_store (fingerprint varchar, kms_key_id varchar, purpose smallint);
  CREATE TABLE common_topology_transactions (store_id int, transaction_type int, namespace varchar, identifier varchar,
    serial_counter int, is_proposal bool, rejection_reason varchar, valid_from bigint, valid_until bigint,
    id bigint, sequenced bigint, operation int, instance bytea, tx_hash bytea);
  CREATE TABLE lapi_parameters (ledger_end bigint, participant_id varchar, participant_pruned_up_to_inclusive bigint);
  CREATE TABLE lapi_ledger_end_synchronizer_index (synchronizer_id int, record_time bigint, sequencer_timestamp bigint);
  CREATE TABLE lapi_string_interning (internal_id int, external_string varchar COLLATE "C");
  CREATE TABLE lapi_events_deactivate_contract (internal_contract_id bigint);
  CREATE TABLE lapi_pruning_contract_candidate (internal_contract_id bigint);
  CREATE TABLE lapi_users (internal_id int, user_id varchar);
  CREATE TABLE par_daml_packages (package_id varchar, name varchar, version varchar);
  CREATE TABLE par_dars (main_package_id varchar, name varchar, version varchar);
  CREATE TABLE par_pruning_schedules (cron varchar, retention bigint, prune_internally_only bool);
  CREATE TABLE par_pruning_operation (name varchar, started_up_to_inclusive bigint, completed_up_to_inclusive bigint);
  CREATE TABLE par_outstanding_acs_commitments (synchronizer_idx int, from_exclusive bigint, to_inclusive bigint,
    counter_participant varchar COLLATE "C", matching_state smallint);
  CREATE TABLE par_computed_acs_commitments (synchronizer_idx int, counter_participant varchar COLLATE "C",
    from_exclusive bigint, to_inclusive bigint);
  CREATE TABLE par_commitment_pruning (synchronizer_idx int, ts bigint);
  CREATE TABLE med_response_aggregations (request_id bigint);
  CREATE TABLE mediator_synchronizer_configuration (physical_synchronizer_id varchar);
  CREATE TABLE sequencer_synchronizer_configuration (physical_synchronizer_id varchar);
  CREATE TABLE seq_block_height (height bigint, latest_event_ts bigint);
  CREATE TABLE sequencer_watermarks (node_index int, watermark_ts bigint, sequencer_online bool);
  CREATE TABLE sequencer_lower_bound (ts bigint);
  CREATE TABLE sequencer_members (member varchar, registered_ts bigint NOT NULL, enabled bool DEFAULT true);
  CREATE TABLE ord_epochs (epoch_number bigint, start_block_number bigint, epoch_length bigint, topology_ts bigint);
  CREATE TABLE ord_metadata_output_epochs (epoch_number bigint, could_alter_ordering_topology bool);
  CREATE TABLE ord_pbft_messages_completed (block_number bigint, epoch_number bigint);
  CREATE TABLE ord_output_lower_bound (epoch_number bigint, block_number bigint);
  CREATE TABLE ord_metadata_output_blocks (epoch_number bigint, block_number bigint, bft_ts bigint);`;

const PERIOD = 'synchronizer_idx int, participant_id int, from_exclusive bigint, to_inclusive bigint';

const CANTON_3_6 = `${CANTON_3_5}
  INSERT INTO flyway_schema_history (version) VALUES ('6.1'), ('6.8');
  CREATE TABLE par_acs_commitment_period_outstanding (${PERIOD}, expected_hashed_digest bytea);
  CREATE TABLE par_acs_commitment_period_mismatch (${PERIOD}, update_offset bigint, expected_hashed_digest bytea);
  CREATE TABLE par_acs_commitment_period_match (${PERIOD}, update_offset bigint);
  CREATE TABLE par_acs_commitment_period_pruning (synchronizer_idx int, ts bigint);
  CREATE SCHEMA debug;
  CREATE VIEW debug.par_acs_commitment_period_match AS SELECT to_inclusive FROM par_acs_commitment_period_match;`;

const CANTON_3_7 = `${CANTON_3_6}
  INSERT INTO flyway_schema_history (version) VALUES ('7.0');
  ALTER TABLE sequencer_members DROP enabled, ALTER registered_ts DROP NOT NULL,
    ADD status smallint DEFAULT 1, ADD onboarded_ts bigint;`;

export const CANTON_SCHEMAS = {
  '3.5': { version: '5.4', sql: CANTON_3_5 },
  '3.6': { version: '6.8', sql: CANTON_3_6 },
  '3.7': { version: '7.0', sql: CANTON_3_7 },
} as const;
