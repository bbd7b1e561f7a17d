import { randomBytes } from 'node:crypto';
import type { DemoParticipant } from './participant.ts';
import { PARTICIPANT_SCHEMA, VALIDATOR_APP_SCHEMA } from './schema.ts';

/** The SQL client methods that the demo needs. PGlite implements them. */
export interface Sql {
  query(text: string, values?: unknown[]): Promise<{ readonly rows: unknown[] }>;
  /** Runs several statements at once, without parameters. */
  exec(script: string): Promise<unknown>;
}

/** A toy validator's two databases. */
export interface DemoDatabases {
  readonly app: Sql;
  readonly participant: Sql;
}

export const MIGRATION_ID = 3;

/** Id of the physical synchronizer, as in Canton: identifier, namespace, protocol version, serial. */
export const SYNCHRONIZER = `demo-synchronizer::1220${'5ca1ab1e'.repeat(8)}::34-0`;
/** The number by which the participant's tables refer to `SYNCHRONIZER`. Canton interns such names with source 3. */
export const SYNCHRONIZER_INDEX = 1;

const HISTORY_EVENT_BYTES = 2048;
const HISTORY_EVERY_MICROSECONDS = 250_000;

/** Splice stores a participant's offset as 18 hex digits. */
export const formatHexOffset = (offset: bigint): string => offset.toString(16).padStart(18, '0');

/** Creates the tables in both empty databases, with the rows of a newly onboarded validator. */
export async function createDemoTables({ app, participant }: DemoDatabases, identity: DemoParticipant): Promise<void> {
  await participant.exec(PARTICIPANT_SCHEMA);
  await participant.query('INSERT INTO common_node_id VALUES ($1, $2)', [identity.identifier, identity.namespace]);
  for (const { fingerprint, purpose, keyPair, name } of identity.keys) {
    await participant.query('INSERT INTO common_crypto_private_keys VALUES ($1, NULL, $2, $3, $4)', [
      fingerprint,
      purpose === 'encryption' ? 1 : 0,
      keyPair,
      name,
    ]);
  }
  await participant.query('INSERT INTO common_static_strings (string, source) VALUES ($1, 3)', [SYNCHRONIZER]);
  await participant.query('INSERT INTO lapi_parameters (ledger_end, participant_id) VALUES (0, $1)', [
    `${identity.identifier}::${identity.namespace}`,
  ]);

  await app.exec(VALIDATOR_APP_SCHEMA);
  const party = `${identity.identifier}::${identity.namespace}`;
  await app.query('INSERT INTO validator.store_descriptors (descriptor) VALUES ($1)', [
    JSON.stringify({ name: 'DbValidatorStore', party, participant: identity.id, version: 2 }),
  ]);
  await app.query('INSERT INTO validator.store_last_ingested_offsets VALUES (1, $1, $2)', [
    MIGRATION_ID,
    formatHexOffset(0n),
  ]);
  await app.query('INSERT INTO validator.update_history_descriptors (party, participant_id) VALUES ($1, $2)', [
    party,
    identity.id,
  ]);
}

/** Adds `megabytes` of incompressible events from before the given time, so that a dump takes a while. */
export async function insertFillerEvents(participant: Sql, megabytes: number, olderThan: Date): Promise<void> {
  const rows = (1024 * 1024) / HISTORY_EVENT_BYTES;
  const start = BigInt(olderThan.getTime()) * 1000n - BigInt(megabytes * rows * HISTORY_EVERY_MICROSECONDS);
  for (let done = 0; done < megabytes * rows; done += rows) {
    await participant.query(
      `INSERT INTO common_sequenced_events
       SELECT $1::int, substr($2::bytea, i * $3::int + 1, $3::int), 'del', $4::bigint + i * $5::int, $6::int + i, '', false
       FROM generate_series(0, $7::int - 1) AS i`,
      [
        SYNCHRONIZER_INDEX,
        randomBytes(1024 * 1024),
        HISTORY_EVENT_BYTES,
        String(start + BigInt(done * HISTORY_EVERY_MICROSECONDS)),
        HISTORY_EVERY_MICROSECONDS,
        done,
        rows,
      ],
    );
  }
}
