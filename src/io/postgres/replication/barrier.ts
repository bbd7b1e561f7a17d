import type { LogPosition, ReplayState } from '#core/replication/dump-standby.ts';
import { queryRequiredValue } from '../sessions/session.ts';
import type { Session } from '../sessions/session-port.ts';

/** Positions are compared as numbers of bytes. */
const toBytesSql = (lsn: string): string => `pg_wal_lsn_diff(${lsn}, '0/0')`;

export interface PrimaryPosition extends LogPosition {
  /** By the primary's clock, in milliseconds. */
  readonly time: number;
}

/** A commit is inserted into the log before it is visible, but with `synchronous_commit = off` it is flushed later. */
const PRIMARY_POSITION = `SELECT system_identifier, left(pg_walfile_name(lsn), 8), ${toBytesSql('lsn')},
    extract(epoch FROM statement_timestamp()) * 1000
  FROM pg_control_system(), pg_current_wal_insert_lsn() lsn`;

/** The position covers every commit that is visible on the primary. */
export async function queryPrimaryPosition(primary: Session): Promise<PrimaryPosition> {
  const [[systemId, timeline, lsn, time] = []] = await primary.queryRows(PRIMARY_POSITION);
  return {
    systemId: systemId ?? '',
    timeline: parseInt(timeline ?? '', 16),
    lsn: BigInt(lsn ?? ''),
    time: Number(time),
  };
}

/** The control file learns of a new timeline only at a restartpoint, and the WAL receiver's needs `pg_read_all_stats`. */
const REPLAY_STATE = `SELECT system_identifier, pg_is_in_recovery(), ${toBytesSql('pg_last_wal_replay_lsn()')},
    greatest(timeline_id, min_recovery_end_timeline, (SELECT received_tli FROM pg_stat_wal_receiver))
  FROM pg_control_system(), pg_control_checkpoint(), pg_control_recovery()`;

export async function queryReplayState(standby: Session): Promise<ReplayState> {
  const [[systemId, isInRecovery, lsn, timeline] = []] = await standby.queryRows(REPLAY_STATE);
  return {
    systemId: systemId ?? '',
    isInRecovery: isInRecovery === 't',
    timeline: Number(timeline),
    lsn: typeof lsn === 'string' ? BigInt(lsn) : undefined,
  };
}

/** The primary's time of the last replayed commit, in milliseconds. 0 if the standby has replayed none since its start. */
export const queryReplayTime = async (standby: Session): Promise<number> =>
  Number(
    await queryRequiredValue(standby, 'SELECT coalesce(extract(epoch FROM pg_last_xact_replay_timestamp()) * 1000, 0)'),
  );

const MAY_EMIT_MESSAGE = `SELECT bool_and(has_function_privilege(oid, 'EXECUTE')) FROM pg_proc
  WHERE proname = 'pg_logical_emit_message'`;

/**
 * Makes the primary flush its log beyond `lsn`, because only that is sent. An idle primary might never do so: its position
 * can lie behind the header of an empty page. Commits a transaction that changes no table, and waits for no standby.
 */
export async function flushLogTo(primary: Session, lsn: bigint): Promise<void> {
  const flushed = await queryRequiredValue(primary, `SELECT ${toBytesSql('pg_current_wal_flush_lsn()')}`);
  if (BigInt(flushed) >= lsn) return;

  await primary.run('SET synchronous_commit = local');

  // An empty transaction is flushed only by the WAL writer, up to three times `wal_writer_delay` later.
  const mayEmit = (await queryRequiredValue(primary, MAY_EMIT_MESSAGE)) === 't';
  await primary.queryRows(
    mayEmit ? "SELECT pg_logical_emit_message(true, 'ledgerhold', 'dump')" : 'SELECT txid_current()',
  );
}
