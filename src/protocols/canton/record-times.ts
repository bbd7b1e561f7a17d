import type { RecordTime, RecordTimeColumn, UpdatesAround } from '#core/aws/probe.ts';
import { DatabaseNotReadable } from '#io/postgres/errors.ts';
import { quoteIdentifier } from '#io/postgres/quote.ts';
import { beginReadOnlySnapshotTransaction } from '#io/postgres/sessions/query-facts.ts';
import { quoteLiteral } from '#io/postgres/sessions/session.ts';
import type { Session } from '#io/postgres/sessions/session-port.ts';
import { toLogicalSynchronizerId } from './upgrades.ts';

// Reads how far an application has ingested, and where its participant has those record times.

/** From 2001 to 2286. Seconds, milliseconds, nanoseconds and offsets lie outside. */
const MICROSECONDS = /^\d{16}$/;

const MAX_SYNCHRONIZERS = 100;

const COLUMN_REMEDY = 'Correct `table`, `column` and `synchronizerColumn` in the component’s `resumes`.';

/** Empty if the application has ingested nothing. Rejects with `DatabaseNotReadable` if the column has no record times. */
export async function queryRecordTimes(session: Session, place: RecordTimeColumn): Promise<RecordTime[]> {
  // A timestamp without a zone is taken as UTC, in which the Ledger API gives it.
  await session.run('BEGIN READ ONLY');
  await session.run(`SET LOCAL TimeZone = 'UTC'`);
  await session.run('SET LOCAL row_security = off');

  const table = place.table.split('.').map(quoteIdentifier).join('.');
  const readType = async (column: string): Promise<string> => {
    const [[type = null] = []] = await session.queryRows(
      `SELECT t.typcategory FROM pg_attribute a JOIN pg_type t ON t.oid = a.atttypid
       WHERE a.attrelid = to_regclass(${quoteLiteral(table)}) AND a.attname = ${quoteLiteral(column)}`,
    );
    if (type !== null) return type;
    throw new DatabaseNotReadable(`the database has no table ${place.table} with a column ${column}`, COLUMN_REMEDY);
  };

  const { synchronizerColumn } = place;
  if (synchronizerColumn !== undefined) await readType(synchronizerColumn);
  const synchronizer = synchronizerColumn === undefined ? 'NULL' : quoteIdentifier(synchronizerColumn);
  const rows = await session.queryRows(
    `SELECT ${synchronizer}::text, ${buildNewestTime(quoteIdentifier(place.column), await readType(place.column))}
     FROM ${table} ${synchronizerColumn === undefined ? '' : 'GROUP BY 1'} LIMIT ${MAX_SYNCHRONIZERS + 1}`,
  );
  if (rows.length > MAX_SYNCHRONIZERS)
    throw new DatabaseNotReadable(`${place.table}.${synchronizerColumn} has too many different values`, COLUMN_REMEDY);

  return rows.flatMap(([id = null, recordTime = null]): RecordTime[] => {
    if (recordTime === null) return [];
    if (MICROSECONDS.test(recordTime)) return [{ recordTime, ...(id !== null && { synchronizer: id }) }];
    const message = `${place.table}.${place.column} has ${recordTime}, which is no record time in microseconds since 1970`;
    throw new DatabaseNotReadable(message, COLUMN_REMEDY);
  });
}

/** `category`: PostgreSQL's. Text is converted first, because times with fewer digits sort after later ones. */
function buildNewestTime(column: string, category: string): string {
  if (category === 'N') return `max(${column})::numeric(30)`;
  const newest = category === 'D' ? `max(${column})::timestamptz` : `max(${column}::text::timestamptz)`;
  return `(extract(epoch FROM ${newest}) * 1000000)::bigint`;
}

/** Reads a participant's database. A time without a synchronizer applies to each. */
export async function queryUpdatesAround(session: Session, times: readonly RecordTime[]): Promise<UpdatesAround> {
  await beginReadOnlySnapshotTransaction(session);
  const { schema, ledgerEnd, prunedUpTo } = await queryLedgerEnd(session);
  const known = await session.queryRows(
    `SELECT i.synchronizer_id, substr(s.external_string, 3), i.record_time
     FROM ${schema}.lapi_ledger_end_synchronizer_index i
     JOIN ${schema}.lapi_string_interning s ON s.internal_id = i.synchronizer_id ORDER BY 1`,
  );

  const synchronizers: UpdatesAround['synchronizers'] = [];
  for (const [index, name, processedUpTo] of known) {
    const id = toLogicalSynchronizerId(name ?? '');
    const [ingestedUpTo] = times
      .filter(({ synchronizer = id }) => toLogicalSynchronizerId(synchronizer) === id)
      .map(({ recordTime }) => BigInt(recordTime))
      .toSorted((a, b) => Number(b - a));

    // Rows beyond the ledger end exist under load, and a restart discards them.
    const findUpdate = async (comparison: '<=' | '=' | '>', order: 'ASC' | 'DESC') => {
      const [[offset, recordTime] = []] = await session.queryRows(
        `SELECT event_offset, record_time FROM ${schema}.lapi_update_meta
         WHERE synchronizer_id = ${Number(index)} AND record_time ${comparison} ${ingestedUpTo}
           AND event_offset <= ${BigInt(ledgerEnd)}
         ORDER BY record_time ${order}, event_offset ${order} LIMIT 1`,
      );
      return typeof offset === 'string' && typeof recordTime === 'string' ? { offset, recordTime } : undefined;
    };
    const around = ingestedUpTo !== undefined && {
      ingestedUpTo: String(ingestedUpTo),
      last: await findUpdate('<=', 'DESC'),
      firstAtTime: await findUpdate('=', 'ASC'),
      next: await findUpdate('>', 'ASC'),
    };
    synchronizers.push({ id, processedUpTo: processedUpTo ?? '0', ...around });
  }
  return { prunedUpTo, synchronizers };
}

async function queryLedgerEnd(session: Session) {
  const schemas = await session.queryRows(
    `SELECT relnamespace::regnamespace::text FROM pg_class WHERE relname = 'lapi_parameters' AND relkind = 'r'`,
  );
  for (const [schema] of schemas) {
    const [[ledgerEnd, prunedUpTo] = []] = await session.queryRows(
      `SELECT ledger_end, coalesce(participant_pruned_up_to_inclusive, 0) FROM ${schema}.lapi_parameters`,
    );
    if (typeof ledgerEnd === 'string') return { schema, ledgerEnd, prunedUpTo: prunedUpTo ?? '0' };
  }
  throw new DatabaseNotReadable('the database has no ledger end', 'Name the database that the participant uses.');
}
