import { setTimeout as sleep } from 'node:timers/promises';
import type { Primary } from '../../../core/replication/posture.ts';
import type { Connection } from '../connection.ts';
import { oneValue, type Session } from '../sessions/session.ts';
import { refuseReplica } from '../sessions/snapshot.ts';

/** Identifies a running server, whatever its addresses are. The first word is the same for a primary and its standbys. */
export const SERVER = `(SELECT system_identifier FROM pg_control_system()) || ' ' || extract(epoch FROM pg_postmaster_start_time())`;

/**
 * Standbys, without subscribers of a logical replication, running base backups, and archivers such as `pg_receivewal`, which
 * replay nothing. For a user without `pg_monitor` all but the process and the name is null.
 */
const STANDBYS = `SELECT coalesce(nullif(application_name, ''), host(client_addr)), sync_state, state IS NULL
  FROM pg_stat_replication r
  WHERE (state IS NULL OR replay_lsn IS NOT NULL OR sync_state <> 'async')
    AND coalesce(state, '') <> 'backup'
    AND NOT EXISTS (SELECT FROM pg_replication_slots s WHERE s.active_pid = r.pid AND s.slot_type = 'logical')
  ORDER BY 1`;

/** Rejects with `ReplicaSource` if the server is a standby itself. */
export async function readPrimary(session: Session, connection: Connection): Promise<Primary> {
  await refuseReplica(session, connection);
  const standbys = await session.rows(STANDBYS);
  const isHidden = ([, , hidden]: (typeof standbys)[number]) => hidden === 't';
  return {
    server: await oneValue(session, `SELECT ${SERVER}`),
    commit: await oneValue(session, `SELECT current_setting('synchronous_commit')`),
    names: await oneValue(session, `SELECT btrim(current_setting('synchronous_standby_names'))`),
    standbys: standbys
      .filter((row) => !isHidden(row))
      .map(([name, sync]) => ({ name: name ?? 'unnamed', isSynchronous: sync === 'sync' || sync === 'quorum' })),
    hidden: standbys.filter(isHidden).length,
  };
}

const COMMITS = 9;
/** A standby that stops just now would let a commit wait without end. */
const MEASURE_WITHIN_MS = 5000;

/** Median times of a small commit in milliseconds. */
export interface CommitCost {
  readonly local: number;
  readonly synchronous: number;
}

/**
 * Measures with messages in the write-ahead log, which change no table. Undefined if a commit did not end in time; the
 * session can then only be closed.
 */
export async function commitCost(session: Session): Promise<CommitCost | undefined> {
  const measure = async (): Promise<CommitCost> => ({
    local: await medianCommit(session, 'SET synchronous_commit = local'),
    synchronous: await medianCommit(session, 'RESET synchronous_commit'),
  });
  return Promise.race([measure(), sleep(MEASURE_WITHIN_MS, undefined, { ref: false })]);
}

async function medianCommit(session: Session, setting: string): Promise<number> {
  await session.run(setting);
  const times: number[] = [];
  for (let commit = 0; commit < COMMITS; commit += 1) {
    const began = performance.now();
    await session.rows(`SELECT pg_logical_emit_message(true, 'ledgerhold', 'doctor')`);
    times.push(performance.now() - began);
  }
  return times.toSorted((a, b) => a - b)[(COMMITS - 1) / 2] ?? 0;
}
