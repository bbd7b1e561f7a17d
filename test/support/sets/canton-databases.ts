import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { join } from 'node:path';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { renderPlainDump } from './canton-dumps.ts';
import { CANTON_ROLES, type CantonRole, loadRecordedFacts } from './canton-facts.ts';

/** When the positions of set `a` were recorded. */
export const RECORDED_AT = new Date('2026-11-21T07:25:52Z');

/** The fingerprint of a made-up key in the database of this name. */
export const getKeyId = (database: string, purpose: 'signing' | 'encryption'): string =>
  `1220${createHash('sha256').update(`${database} ${purpose}`).digest('hex')}`;

/** Only the columns that Ledgerhold or a test uses. Strings 1 and 3 name the node's and the synchronizer's stores. */
const buildInventorySql = (database: string): string => `
  CREATE TABLE common_crypto_private_keys (key_id text, wrapper_key_id text, purpose int, data bytea, name text);
  INSERT INTO common_crypto_private_keys (key_id, purpose)
    VALUES ('${getKeyId(database, 'signing')}', 0), ('${getKeyId(database, 'encryption')}', 1);
  CREATE TABLE common_kms_metadata_store (fingerprint text, kms_key_id text, purpose int, key_usage int[]);
  CREATE TABLE par_daml_packages (package_id text, data bytea, name text, version text, uploaded_at bigint, size bigint);
  CREATE TABLE par_dars (main_package_id text, data bytea, description text, name text, version text);
  INSERT INTO par_daml_packages (package_id) SELECT repeat('cd', 32) FROM lapi_parameters;
  ALTER TABLE common_static_strings ADD source int;
  UPDATE common_static_strings SET source = 3 WHERE id IN (1, 3);
  CREATE TABLE common_topology_transactions AS
    SELECT id, id AS store_id, 4 AS transaction_type, namespace, identifier, 1 AS serial_counter, 0 AS valid_from,
      false AS is_proposal, NULL AS rejection_reason
    FROM common_static_strings, common_node_id WHERE source = 3;
  CREATE TABLE lapi_ledger_end_synchronizer_index AS
    SELECT 1 AS synchronizer_id, ts AS record_time FROM common_sequenced_events, lapi_parameters;`;

export function runSql(server: ThrowawayPostgres, database: string, input: string): void {
  execFileSync(join(server.tools, 'psql'), ['-Xq', '--set=ON_ERROR_STOP=1', server.url(database)], { input });
}

/** Fills an empty database with the positions that a real node had, and with made-up keys and packages. */
export function fillCantonNode(
  server: ThrowawayPostgres,
  database: string,
  role: CantonRole,
  set: 'a' | 'b' = 'a',
): void {
  runSql(server, database, renderPlainDump(loadRecordedFacts(set)[role]) + buildInventorySql(database));
}

/** Creates a database named after each role. The positions are moved to the present, so that they do not stand still. */
export function createCantonNetwork(server: ThrowawayPostgres): void {
  const shift = (Date.now() - RECORDED_AT.getTime()) * 1000;
  const advance = `UPDATE common_sequenced_events SET ts = ts + ${shift};
    UPDATE seq_block_height SET latest_event_ts = latest_event_ts + ${shift};
    UPDATE sequencer_watermarks SET watermark_ts = watermark_ts + ${shift}`;
  for (const role of CANTON_ROLES) {
    runSql(server, 'postgres', `CREATE DATABASE ${role}`);
    fillCantonNode(server, role, role);
    runSql(server, role, advance);
  }
}
