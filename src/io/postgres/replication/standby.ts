import type { AskFacts } from '../../../core/ports.ts';
import type { StandbyState } from '../../../core/replication/failover.ts';
import { type Connection, connectionOf, type PostgresSource } from '../connection.ts';
import { DatabaseNotReadable } from '../errors.ts';
import { askFacts, beginSnapshot } from '../sessions/ask-facts.ts';
import { literal, oneValue, openSession, type Session } from '../sessions/session.ts';
import type { ToolOptions } from '../tools.ts';
import { SERVER } from './primary.ts';

/** States in which the standby's startup process has replayed all complete records that it has. */
const AT_THE_END = `'^Recovery(WalStream|WalAll|RetrieveRetryInterval)$'`;

/** The session's own user if it is one, else the oldest. */
const SUPERUSER =
  'SELECT rolname FROM pg_roles WHERE rolsuper AND rolcanlogin ORDER BY rolname = current_user DESC, oid LIMIT 1';

/** Reads a standby, and asks its database. `upTo`: the position of the primary, if it still answers. */
export async function readStandby<T>(
  source: PostgresSource,
  upTo: string | undefined,
  options: ToolOptions,
  work: (ask: AskFacts) => Promise<T>,
): Promise<{ readonly state: StandbyState; readonly said: T }> {
  const session = await openSession(connectionOf(source), options);
  try {
    // First: what is replayed later belongs to no position that is read here.
    const state = await stateOf(session, upTo);
    await beginSnapshot(session);
    return { state, said: await work(askFacts(session)) };
  } finally {
    await session.close();
  }
}

async function stateOf(session: Session, upTo: string | undefined): Promise<StandbyState> {
  if ((await oneValue(session, `SELECT pg_has_role('pg_read_all_stats', 'USAGE')`)) === 'f') {
    throw new DatabaseNotReadable(
      'the user of the standby cannot see how far it is',
      'Name one with pg_monitor, or a superuser, in the address of the standby.',
    );
  }
  const known = {
    server: await oneValue(session, `SELECT ${SERVER}`),
    waitsFor: await oneValue(session, `SELECT btrim(current_setting('synchronous_standby_names'))`),
    superuser: (await session.rows(SUPERUSER))[0]?.[0] ?? undefined,
  };
  if ((await oneValue(session, 'SELECT pg_is_in_recovery()')) === 'f') {
    const hasUntil = await timeOf(session, 'pg_last_xact_replay_timestamp()');
    return { ...known, isPrimary: true, isPaused: false, isReceiving: false, unreplayed: 0n, hasUntil };
  }
  const primary = upTo === undefined ? 'NULL' : literal(upTo);
  const [[bytes, paused, receiving, atTheEnd] = []] = await session.rows(
    `SELECT trunc(greatest(coalesce(pg_wal_lsn_diff(greatest(pg_last_wal_receive_lsn(), ${primary}::pg_lsn),
         pg_last_wal_replay_lsn()), 0), 0)),
       pg_is_wal_replay_paused(),
       EXISTS (SELECT FROM pg_stat_wal_receiver WHERE status = 'streaming'),
       EXISTS (SELECT FROM pg_stat_activity WHERE backend_type = 'startup' AND wait_event ~ ${AT_THE_END})`,
  );
  // A primary that crashed may have sent half a record, which is never replayed.
  const isAtTheEnd = upTo === undefined && paused === 'f' && atTheEnd === 't';
  return {
    ...known,
    isPrimary: false,
    isPaused: paused === 't',
    isReceiving: receiving === 't',
    unreplayed: isAtTheEnd ? 0n : BigInt(bytes ?? 0),
    // After a restart it has replayed no commit, but all that the last checkpoint has.
    hasUntil: await timeOf(
      session,
      'coalesce(pg_last_xact_replay_timestamp(), (SELECT checkpoint_time FROM pg_control_checkpoint()))',
    ),
  };
}

async function timeOf(session: Session, time: string): Promise<number | undefined> {
  const [[seconds] = []] = await session.rows(`SELECT extract(epoch FROM ${time})`);
  return typeof seconds === 'string' ? Math.trunc(Number(seconds) * 1000) : undefined;
}

/** A primary on which nobody works. */
export interface IdlePrimary {
  /** As in `StandbyState`. */
  readonly server: string;
  /** The end of its write-ahead log. */
  readonly end: string;
}

export async function readIdle(connection: Connection, options: ToolOptions): Promise<IdlePrimary> {
  const session = await openSession(connection, options);
  try {
    // Asynchronous commits are flushed, and sent to standbys, up to three times `wal_writer_delay` later.
    await session.rows('SELECT pg_sleep(1)');
    const end = await oneValue(session, 'SELECT pg_current_wal_flush_lsn()');
    return { server: await oneValue(session, `SELECT ${SERVER}`), end };
  } finally {
    await session.close();
  }
}
