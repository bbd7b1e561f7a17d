import { randomUUID } from 'node:crypto';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { SCHEMA } from '../restore/toy-synchronizer.ts';
import { connectPostgres } from '../sets/demo-network.ts';
import type { Site } from './site.ts';

/** Creates the databases of a participant at time 10 and of its sequencer at time 20, for the nodes `bank` and `sync`. */
export async function createCantonDatabases({ env }: Site, server: ThrowawayPostgres) {
  const suffix = randomUUID().slice(0, 8);
  const query = async (database: string, sql: string): Promise<void> => {
    const client = await connectPostgres(server.url(database));
    try {
      await client.query(sql);
    } finally {
      await client.end();
    }
  };
  const create = async (name: string, role: 'participant' | 'sequencer', move: (time: number) => string) => {
    const database = `${role}_${suffix}`;
    await query('postgres', `CREATE DATABASE ${database}`);
    await query(database, `${SCHEMA[role]}; ALTER DATABASE ${database} SET synchronous_commit = on`);
    const variable = `${role.toUpperCase()}_URL`;
    env[variable] = server.url(database);
    return {
      database,
      query: (sql: string) => query(database, sql),
      moveTo: (seconds: number) => query(database, move(seconds * 1_000_000)),
      /** `postgres` and `component`: more keys of the config, each after a comma. */
      toNode: ({ postgres = '', component = '' } = {}) =>
        `{ name: ${name}, protocol: canton, components: { ${role}: { postgres: { url: { env: ${variable} }${postgres} }${component} } } }`,
    };
  };
  const bank = await create(
    'bank',
    'participant',
    (time) => `DELETE FROM common_sequenced_events; INSERT INTO common_sequenced_events VALUES (1, ${time});
      UPDATE lapi_ledger_end_synchronizer_index SET record_time = ${time}; UPDATE lapi_parameters SET ledger_end = ${time}`,
  );
  const sync = await create(
    'sync',
    'sequencer',
    (time) => `DELETE FROM sequencer_watermarks; INSERT INTO sequencer_watermarks VALUES (${time}, true);
      DELETE FROM seq_block_height; INSERT INTO seq_block_height VALUES (${time}, ${time})`,
  );
  await Promise.all([bank.moveTo(10), sync.moveTo(20)]);
  return { bank, sync, query };
}
