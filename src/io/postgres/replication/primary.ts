import type { Primary } from '#core/replication/posture.ts';
import { waitAtMost } from '../../async/time-limit.ts';
import type { Connection } from '../connection.ts';
import { queryRequiredValue } from '../sessions/session.ts';
import { type Session } from '../sessions/session-port.ts';
import { assertNotReplica } from '../sessions/snapshot.ts';

/** SQL that identifies a running server by system id and start time. A primary and its standbys share the system id. */
export const SERVER_ID_SQL = `(SELECT system_identifier FROM pg_control_system()) || ' ' || extract(epoch FROM pg_postmaster_start_time())`;

/**
 * Lists standbys. Excludes logical subscribers, running base backups, and archivers such as `pg_receivewal`, which
 * replay nothing. For a user without `pg_monitor`, all columns but the process and the name are null.
 */
const STANDBYS = `SELECT coalesce(nullif(application_name, ''), host(client_addr)), sync_state, state IS NULL
  FROM pg_stat_replication r
  WHERE (state IS NULL OR replay_lsn IS NOT NULL OR sync_state <> 'async')
    AND coalesce(state, '') <> 'backup'
    AND NOT EXISTS (SELECT FROM pg_replication_slots s WHERE s.active_pid = r.pid AND s.slot_type = 'logical')
  ORDER BY 1`;

/** Rejects with `ReplicaSource` if the server is a standby itself. */
export async function queryPrimaryReplicationStatus(session: Session, connection: Connection): Promise<Primary> {
  await assertNotReplica(session, connection);
  const standbys = await session.queryRows(STANDBYS);
  const isStandbyStateHidden = ([, , hidden]: (typeof standbys)[number]) => hidden === 't';
  return {
    server: await queryRequiredValue(session, `SELECT ${SERVER_ID_SQL}`),
    commit: await queryRequiredValue(session, `SELECT current_setting('synchronous_commit')`),
    names: await queryRequiredValue(session, `SELECT btrim(current_setting('synchronous_standby_names'))`),
    standbys: standbys
      .filter((row) => !isStandbyStateHidden(row))
      .map(([name, sync]) => ({ name: name ?? 'unnamed', isSynchronous: sync === 'sync' || sync === 'quorum' })),
    hidden: standbys.filter(isStandbyStateHidden).length,
  };
}

const COMMITS = 9;
/** If a synchronous standby stops during the measurement, a commit would wait forever. */
const MEASURE_TIMEOUT_MS = 5000;

/** Median times of a small commit in milliseconds. */
export interface CommitCost {
  readonly local: number;
  readonly synchronous: number;
}

/**
 * Times commits that only write a WAL message, and change no table. Undefined if a commit did not finish in time; the
 * session can then only be closed.
 */
export async function measureCommitLatencies(session: Session): Promise<CommitCost | undefined> {
  const measure = async (): Promise<CommitCost> => ({
    local: await measureMedianCommitMs(session, 'SET synchronous_commit = local'),
    synchronous: await measureMedianCommitMs(session, 'RESET synchronous_commit'),
  });
  return waitAtMost(measure(), MEASURE_TIMEOUT_MS);
}

async function measureMedianCommitMs(session: Session, setCommitModeSql: string): Promise<number> {
  await session.run(setCommitModeSql);
  const times: number[] = [];
  for (let commit = 0; commit < COMMITS; commit += 1) {
    const began = performance.now();
    await session.queryRows(`SELECT pg_logical_emit_message(true, 'ledgerhold', 'doctor')`);
    times.push(performance.now() - began);
  }
  return times.toSorted((a, b) => a - b)[(COMMITS - 1) / 2] ?? 0;
}
