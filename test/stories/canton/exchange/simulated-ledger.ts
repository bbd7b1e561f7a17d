import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from 'pg';
import { SYNCHRONIZER, SYNCHRONIZER_INDEX } from '#cli/demo/network/databases.ts';
import { createDemoParticipant } from '#cli/demo/network/participant.ts';
import { PARTICIPANT_SCHEMA } from '#cli/demo/network/schema.ts';
import { formatIsoMicroseconds } from '#core/text/format-counter.ts';
import { toLogicalSynchronizerId } from '#protocols/canton/upgrades.ts';
import type { HostedServer } from '#test/support/postgres/database-host.ts';
import type { DepositLedger } from './story.ts';

const DATABASE = 'participant';
const LOGICAL_ID = toLogicalSynchronizerId(SYNCHRONIZER);

const { identifier, namespace } = createDemoParticipant('bank');
const SCHEMA = `${PARTICIPANT_SCHEMA}
  INSERT INTO common_node_id VALUES ('${identifier}', '${namespace}');
  INSERT INTO common_static_strings (string, source) VALUES ('${SYNCHRONIZER}', 3);
  INSERT INTO lapi_parameters (ledger_end, participant_id) VALUES (0, '${identifier}::${namespace}');
  CREATE TABLE lapi_string_interning AS SELECT ${SYNCHRONIZER_INDEX} AS internal_id, 'd|${LOGICAL_ID}' AS external_string;
  CREATE TABLE lapi_ledger_end_synchronizer_index AS SELECT ${SYNCHRONIZER_INDEX} AS synchronizer_id, 0::bigint AS record_time`;

/** $1: the record time, $2: the deposit or null, $3: how many offsets the event uses. */
const PROCESS_EVENT = `WITH ledger AS (UPDATE lapi_parameters SET ledger_end = ledger_end + $3 RETURNING ledger_end),
    progress AS (UPDATE lapi_ledger_end_synchronizer_index SET record_time = $1),
    event AS (INSERT INTO common_sequenced_events VALUES (${SYNCHRONIZER_INDEX}, '', 'del', $1, $1, '', false))
  INSERT INTO lapi_update_meta SELECT convert_to($2, 'UTF8'), ledger_end, $1, $1, ${SYNCHRONIZER_INDEX}, 0, 0
  FROM ledger WHERE $2::text IS NOT NULL`;

interface SequencedEvent {
  readonly recordTime: bigint;
  /** Null for a time proof. */
  readonly deposit: string | null;
  /** A rejected command of the participant's own has used an offset before it. Nothing brings that back in a replay. */
  followsRejection: boolean;
}

/** A synchronizer in memory, and a participant in PostgreSQL that numbers replayed transactions differently. */
export async function createSimulatedLedger(first: HostedServer): Promise<DepositLedger & AsyncDisposable> {
  let server = first;
  await server.sql('postgres', `CREATE DATABASE ${DATABASE}`);
  await server.sql(DATABASE, SCHEMA);

  const events: SequencedEvent[] = [];
  function sequence(deposit: string | null): void {
    // A time without microseconds looks like one that an application has truncated.
    const now = BigInt(Date.now()) * 1000n + 1n;
    const previous = events.at(-1)?.recordTime ?? 0n;
    events.push({ recordTime: now > previous ? now : previous + 1n, deposit, followsRejection: true });
  }

  let running: { readonly client: Client; readonly abort: AbortController; readonly ended: Promise<void> } | undefined;

  async function processEvents(client: Client, signal: AbortSignal): Promise<void> {
    const { rows } = await client.query('SELECT record_time FROM lapi_ledger_end_synchronizer_index');
    let next = events.findLastIndex(({ recordTime }) => recordTime <= BigInt(rows[0].record_time)) + 1;
    while (!signal.aborted) {
      const event = events[next];
      if (event === undefined) {
        await sleep(5);
        continue;
      }

      const offsets = event.deposit === null ? 0 : event.followsRejection ? 2 : 1;
      await client.query(PROCESS_EVENT, [String(event.recordTime), event.deposit, offsets]);
      event.followsRejection = false;
      next += 1;
    }
  }

  async function stopParticipant(): Promise<void> {
    const stopped = running;
    running = undefined;
    stopped?.abort.abort();
    await stopped?.ended;
    await stopped?.client.end();
  }

  return {
    network: {
      getName: () => DATABASE,
      getServer: () => server,
      replaceServers(replace) {
        server = replace(server);
      },
    },
    async deposit(label) {
      sequence(label);
      await sleep(20);
    },
    async startParticipant() {
      if (running !== undefined) return;
      const client = await server.connect(DATABASE);
      await client.query('SET search_path = participant');
      sequence(null);
      const abort = new AbortController();
      running = { client, abort, ended: processEvents(client, abort.signal) };
    },
    stopParticipant,
    async readUpdates(after) {
      if (running === undefined) throw new Error('the participant is down');
      const { rows } = await running.client.query(
        `SELECT event_offset, record_time, convert_from(update_id, 'UTF8') AS deposit FROM lapi_update_meta
         WHERE event_offset > $1 ORDER BY 1`,
        [after],
      );
      return rows.map((row) => ({
        offset: row.event_offset,
        recordTime: formatIsoMicroseconds(BigInt(row.record_time)) ?? '',
        synchronizer: LOGICAL_ID,
        deposits: [row.deposit],
      }));
    },
    [Symbol.asyncDispose]: stopParticipant,
  };
}
