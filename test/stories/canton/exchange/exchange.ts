import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { HostedServer } from '#test/support/postgres/database-host.ts';

/** A transaction as the Ledger API gives it. */
export interface LedgerUpdate {
  readonly offset: string;
  /** ISO 8601. */
  readonly recordTime: string;
  readonly synchronizer: string;
  readonly deposits: readonly string[];
}

/** Resolves to the updates after an offset. Rejects while the participant is down. */
export type ReadUpdates = (offset: string) => Promise<LedgerUpdate[]>;

export const EXCHANGE = 'exchange';

export const RESUMES = {
  by: 'record-time',
  table: 'ingestion',
  column: 'record_time',
  synchronizerColumn: 'synchronizer_id',
  paymentTtl: '10 minutes',
};

/** Nothing here is unique, so only the offset keeps a deposit from being credited twice. */
const SCHEMA = `CREATE TABLE ingestion (last_offset bigint, record_time timestamptz, synchronizer_id text);
  INSERT INTO ingestion VALUES (0, NULL, NULL);
  CREATE TABLE credits (deposit text);
  CREATE TABLE withdrawals (id text)`;

const POLL_MS = 50;

/** An exchange that credits deposits as it reads them, and has requests for withdrawals that are on no ledger. */
export async function createExchange(server: HostedServer, readUpdates: ReadUpdates) {
  await server.sql('postgres', `CREATE DATABASE ${EXCHANGE}`);
  const sql = (text: string) => server.sql(EXCHANGE, text);
  await sql(SCHEMA);

  let ingestion: { readonly abort: AbortController; readonly ended: Promise<void> } | undefined;

  async function ingest(signal: AbortSignal): Promise<void> {
    const client = await server.connect(EXCHANGE);
    try {
      while (!signal.aborted) {
        const [{ last_offset: last }] = (await client.query('SELECT last_offset FROM ingestion')).rows;
        // Like a real one, it tries again for as long as the participant is down.
        for (const { offset, recordTime, synchronizer, deposits } of await readUpdates(last).catch(() => []))
          await client.query(
            `WITH credited AS (INSERT INTO credits SELECT unnest($1::text[]))
             UPDATE ingestion SET last_offset = $2, record_time = $3, synchronizer_id = $4`,
            [deposits, offset, recordTime, synchronizer],
          );
        await sleep(POLL_MS);
      }
    } finally {
      await client.end();
    }
  }

  async function stop(): Promise<void> {
    const stopped = ingestion;
    ingestion = undefined;
    stopped?.abort.abort();
    await stopped?.ended;
  }

  const list = async (column: string, table: string): Promise<string[]> =>
    JSON.parse((await sql(`SELECT coalesce(json_agg(${column}), '[]')::text FROM ${table}`)) ?? '').toSorted();

  return {
    server,
    sql,
    start(): void {
      const abort = new AbortController();
      ingestion ??= { abort, ended: ingest(abort.signal) };
    },
    stop,
    readOffset: () => sql('SELECT last_offset FROM ingestion'),
    readRecordTime: () => sql(`SELECT to_json(record_time AT TIME ZONE 'UTC') #>> '{}' || 'Z' FROM ingestion`),
    setOffset: (offset: string | undefined) => sql(`UPDATE ingestion SET last_offset = ${offset}`),
    async requestWithdrawal(): Promise<string> {
      const id = randomUUID();
      await sql(`INSERT INTO withdrawals VALUES ('${id}')`);
      return id;
    },
    listCredits: () => list('deposit', 'credits'),
    listWithdrawals: () => list('id', 'withdrawals'),
    [Symbol.asyncDispose]: stop,
  };
}

export type Exchange = Awaited<ReturnType<typeof createExchange>>;
