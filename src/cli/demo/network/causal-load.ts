import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import pLimit from 'p-limit';
import {
  type DemoDatabases,
  formatHexOffset,
  MIGRATION_ID,
  type Sql,
  SYNCHRONIZER,
  SYNCHRONIZER_INDEX,
} from './databases.ts';

interface LoadOptions extends DemoDatabases {
  readonly updatesPerSecond: number;
  readonly now: () => Date;
}

/** Simulated traffic in a toy validator. The app only ingests what the participant has already committed. */
export interface CausalLoad {
  /** The last committed ledger end of the participant. */
  readonly ledgerEnd: bigint;
  /** The last committed offset of the app. */
  readonly ingested: bigint;
  /** Resolves when the app has ingested `offset`. Rejects if the load has ended. */
  waitForOffset(offset: bigint): Promise<void>;
  /** Pauses the load while `work` runs, for databases with a single connection. */
  runWhilePaused<T>(work: () => Promise<T>): Promise<T>;
  /** Ends the load after the current update. Rejects if it has failed. May be called again. */
  stop(): Promise<void>;
}

interface Position {
  offset: bigint;
  /** Microseconds since 1970 of the newest sequenced event. */
  ts: bigint;
  sequencerCounter: bigint;
}

/** Continues from the state of the databases. Each update is two commits: first the participant's, then the app's. */
export async function startSimulatedLedgerTraffic(options: LoadOptions): Promise<CausalLoad> {
  const position = await readPosition(options.participant);
  const progress = { ledgerEnd: position.offset, ingested: position.offset };
  const abort = new AbortController();
  const enqueue = pLimit(1);
  const ended = repeatAtRate(options, abort.signal, () => enqueue(() => commitUpdate(options, position, progress)));
  // Avoids an unhandled rejection. Callers of `waitForOffset` and `stop` still see the error.
  ended.catch(() => {});
  return {
    get ledgerEnd() {
      return progress.ledgerEnd;
    },
    get ingested() {
      return progress.ingested;
    },
    async waitForOffset(offset) {
      while (progress.ingested < offset) {
        const hasEnded = await Promise.race([ended.then(() => true), sleep(5, false)]);
        if (hasEnded && progress.ingested < offset) throw new Error(`the load ended before ${offset}`);
      }
    },
    runWhilePaused: enqueue,
    stop() {
      abort.abort();
      return ended;
    },
  };
}

/** Does not use the clock of the options, which may jump by days. */
async function repeatAtRate({ updatesPerSecond }: LoadOptions, signal: AbortSignal, work: () => Promise<void>) {
  const started = performance.now();
  for (let updates = 1; !signal.aborted; updates += 1) {
    await work();
    const early = started + (updates * 1000) / updatesPerSecond - performance.now();
    await sleep(Math.max(0, early), undefined, { signal }).catch(() => {});
  }
}

async function commitUpdate(
  { app, participant, now }: LoadOptions,
  position: Position,
  progress: { ledgerEnd: bigint; ingested: bigint },
): Promise<void> {
  const instant = BigInt(now().getTime()) * 1000n;
  position.offset += 1n;
  position.sequencerCounter += 1n;
  position.ts = instant > position.ts ? instant : position.ts + 1n;
  const updateId = randomBytes(32);
  await commitEvent(participant, position, updateId);
  progress.ledgerEnd = position.offset;
  await insertUpdateIntoAppHistory(app, position, updateId);
  progress.ingested = position.offset;
}

/** One statement, so one commit: the event, its metadata, and the ledger end that makes it visible. */
async function commitEvent(participant: Sql, { offset, ts, sequencerCounter }: Position, updateId: Uint8Array) {
  await participant.query(
    `WITH event AS (
       INSERT INTO common_sequenced_events VALUES ($1, $2, 'del', $3, $4, '', false)
     ), meta AS (
       INSERT INTO lapi_update_meta VALUES ($5, $6, $3, $3, $1, $6, $6, NULL)
     )
     UPDATE lapi_parameters SET ledger_end = $6, ledger_end_sequential_id = $6, ledger_end_publication_time = $3`,
    [SYNCHRONIZER_INDEX, randomBytes(512), String(ts), String(sequencerCounter), updateId, String(offset)],
  );
}

async function insertUpdateIntoAppHistory(app: Sql, { offset, ts }: Position, updateId: Uint8Array) {
  await app.query(
    `WITH history AS (
       INSERT INTO validator.update_history_transactions
         (history_id, update_id, record_time, participant_offset, domain_id, migration_id, effective_at, root_event_ids)
       VALUES (1, $1, $2, $3, $4, $5, $2, '{}')
     )
     UPDATE validator.store_last_ingested_offsets SET last_ingested_offset = $3 WHERE migration_id = $5`,
    [
      Buffer.from(updateId).toString('hex'),
      String(ts),
      formatHexOffset(offset),
      SYNCHRONIZER.replace(/::34-0$/, ''),
      MIGRATION_ID,
    ],
  );
}

async function readPosition(participant: Sql): Promise<Position> {
  const { rows } = await participant.query(
    `SELECT (SELECT ledger_end FROM lapi_parameters)::text AS "offset",
       coalesce(max(ts), 0)::text AS ts, coalesce(max(sequencer_counter), -1)::text AS counter
     FROM common_sequenced_events`,
  );
  const row = rows[0] as { offset: string; ts: string; counter: string };
  return { offset: BigInt(row.offset), ts: BigInt(row.ts), sequencerCounter: BigInt(row.counter) };
}
