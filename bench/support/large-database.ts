import { parseConnection } from '../../src/io/postgres/connection.ts';
import type { ThrowawayPostgres } from '../../src/io/postgres/servers/server.ts';
import { openSession } from '../../src/io/postgres/sessions/session.ts';
import { chooseSize } from './size.ts';

const ROWS = chooseSize(1_000_000, 1000);

/** Two tables that mimic a ledger database: half random bytes in hexadecimal, half highly compressible JSON. */
const TABLES = [
  `CREATE TABLE payloads AS SELECT i AS id, (SELECT string_agg(md5(i::text || part), '')
     FROM generate_series(1, 16) part) AS bytes FROM generate_series(1, ${ROWS}) i`,
  `CREATE TABLE contracts AS SELECT i AS id, format('{"contractId":"00%s","owner":"validator-%s::1220%s","amount":'
     '{"initialAmount":"%s","createdAt":{"number":%s},"ratePerRound":{"rate":"0.0000190259"}},"createdAt":'
     '"2026-11-21T08:%s:%sZ","signatories":["DSO::1220%s","validator-%s"],"templateId":"Splice.Amulet:Amulet"}',
     md5(i::text), i % 50, repeat(md5((i % 50)::text), 2), (i::bigint * 7919) % 100000, i / 1000, i % 60, (i * 7) % 60,
     repeat(md5('dso'), 2), i % 50) AS payload FROM generate_series(1, ${ROWS}) i`,
];

const selectBytes = (parts: number) =>
  `(SELECT decode(string_agg(md5(i::text || part), ''), 'hex') FROM generate_series(1, ${parts}) part)`;

/** Like Canton's: encrypted messages, and serialized contracts that repeat their parties and templates. A dump has them in hexadecimal. */
export const BINARY_TABLES = [
  `CREATE TABLE payloads AS SELECT i AS id, ${selectBytes(64)} AS bytes FROM generate_series(1, ${ROWS / 4}) i`,
  `CREATE TABLE contracts AS SELECT i AS id, ${selectBytes(4)} || convert_to(repeat(format('validator-%s::1220%s Splice.Amulet:Amulet ',
     i % 50, repeat(md5((i % 50)::text), 2)), 4), 'UTF8') AS payload FROM generate_series(1, ${ROWS / 2}) i`,
];

/** Fills the server's database `postgres` with what gives a dump of a gigabyte. */
export async function fillDatabase(server: ThrowawayPostgres, tables = TABLES): Promise<void> {
  const session = await openSession(parseConnection({ url: server.url('postgres') }), { environment: process.env });
  for (const table of tables) await session.run(table);
  await session.run('VACUUM (FREEZE, ANALYZE)');
  await session.run('CHECKPOINT');
  await session.close();
}
