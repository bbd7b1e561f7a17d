import type { QueryFacts } from '#core/ports.ts';
import type { StandbyState } from '#core/replication/failover.ts';
import { type Connection, type PostgresSource, parseConnection } from '../connection.ts';
import { DatabaseNotReadable } from '../errors.ts';
import { beginReadOnlySnapshotTransaction, createFactsQuerier } from '../sessions/query-facts.ts';
import { openSession, queryRequiredValue, quoteLiteral } from '../sessions/session.ts';
import { type Session } from '../sessions/session-port.ts';
import type { ToolOptions } from '../tools.ts';
import { SERVER_ID_SQL } from './primary.ts';

/** States in which the standby's startup process has replayed all complete records that it has. */
const CAUGHT_UP_WAIT_EVENTS = `'^Recovery(WalStream|WalAll|RetrieveRetryInterval)$'`;

/** Finds a superuser who can log in: the session's user if it is one, else the oldest. */
const SUPERUSER =
  'SELECT rolname FROM pg_roles WHERE rolsuper AND rolcanlogin ORDER BY rolname = current_user DESC, oid LIMIT 1';

/** Reads a standby's state, then runs `work` in a snapshot. The WAL position is undefined if the primary is down. */
export async function withStandbySnapshot<T>(
  source: PostgresSource,
  primaryWalPosition: string | undefined,
  options: ToolOptions,
  work: (queryFacts: QueryFacts) => Promise<T>,
): Promise<{ readonly state: StandbyState; readonly result: T }> {
  await using session = await openSession(parseConnection(source), options);
  // Read the state first, so that the snapshot includes everything that the state reports as replayed.
  const state = await queryStandbyState(session, primaryWalPosition);
  await beginReadOnlySnapshotTransaction(session);
  return { state, result: await work(createFactsQuerier(session)) };
}

async function queryStandbyState(session: Session, primaryWalPosition: string | undefined): Promise<StandbyState> {
  if ((await queryRequiredValue(session, `SELECT pg_has_role('pg_read_all_stats', 'USAGE')`)) === 'f') {
    throw new DatabaseNotReadable(
      'the user of the standby cannot see its replication progress',
      'Name one with pg_monitor, or a superuser, in the address of the standby.',
    );
  }
  const known = {
    server: await queryRequiredValue(session, `SELECT ${SERVER_ID_SQL}`),
    waitsFor: await queryRequiredValue(session, `SELECT btrim(current_setting('synchronous_standby_names'))`),
    superuser: (await session.queryRows(SUPERUSER))[0]?.[0] ?? undefined,
  };
  if ((await queryRequiredValue(session, 'SELECT pg_is_in_recovery()')) === 'f') {
    const hasUntil = await queryEpochMs(session, 'pg_last_xact_replay_timestamp()');
    return { ...known, isPrimary: true, isPaused: false, isReceiving: false, unreplayed: 0n, hasUntil };
  }
  const primary = primaryWalPosition === undefined ? 'NULL' : quoteLiteral(primaryWalPosition);
  const [[bytes, paused, receiving, atTheEnd] = []] = await session.queryRows(
    `SELECT trunc(greatest(coalesce(pg_wal_lsn_diff(greatest(pg_last_wal_receive_lsn(), ${primary}::pg_lsn),
         pg_last_wal_replay_lsn()), 0), 0)),
       pg_is_wal_replay_paused(),
       EXISTS (SELECT FROM pg_stat_wal_receiver WHERE status = 'streaming'),
       EXISTS (SELECT FROM pg_stat_activity WHERE backend_type = 'startup' AND wait_event ~ ${CAUGHT_UP_WAIT_EVENTS})`,
  );
  // A primary that crashed may have sent half a record, which is never replayed.
  const isAtTheEnd = primaryWalPosition === undefined && paused === 'f' && atTheEnd === 't';
  return {
    ...known,
    isPrimary: false,
    isPaused: paused === 't',
    isReceiving: receiving === 't',
    unreplayed: isAtTheEnd ? 0n : BigInt(bytes ?? 0),
    // After a restart there is no replay timestamp, but the standby has everything up to its last checkpoint.
    hasUntil: await queryEpochMs(
      session,
      'coalesce(pg_last_xact_replay_timestamp(), (SELECT checkpoint_time FROM pg_control_checkpoint()))',
    ),
  };
}

async function queryEpochMs(session: Session, timestampSqlExpression: string): Promise<number | undefined> {
  const [[seconds] = []] = await session.queryRows(`SELECT extract(epoch FROM ${timestampSqlExpression})`);
  return typeof seconds === 'string' ? Math.trunc(Number(seconds) * 1000) : undefined;
}

/** A primary without any clients that write. */
export interface IdlePrimary {
  /** Identifies the running server by its system id and start time. Comparable with `StandbyState.server`. */
  readonly server: string;
  /** The end of its write-ahead log. */
  readonly end: string;
}

export async function queryIdlePrimary(connection: Connection, options: ToolOptions): Promise<IdlePrimary> {
  await using session = await openSession(connection, options);
  // Asynchronous commits are flushed, and sent to standbys, up to three times `wal_writer_delay` later.
  await session.queryRows('SELECT pg_sleep(1)');
  const end = await queryRequiredValue(session, 'SELECT pg_current_wal_flush_lsn()');
  return { server: await queryRequiredValue(session, `SELECT ${SERVER_ID_SQL}`), end };
}
