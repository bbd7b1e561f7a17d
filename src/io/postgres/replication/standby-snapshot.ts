import { addAbortListener } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { LedgerholdError } from '#core/errors.ts';
import type { Clock } from '#core/ports.ts';
import {
  judgeStandby,
  STANDBY_WAIT_SECONDS,
  StandbyLagging,
  StandbyUnusable,
  type StandbyVerdict,
} from '#core/replication/dump-standby.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import { formatSeconds } from '#core/time/format-seconds.ts';
import { type Connection, formatHosts } from '../connection.ts';
import { DatabaseNotReadable, PostgresToolFailed } from '../errors.ts';
import { openSession } from '../sessions/session.ts';
import type { Session } from '../sessions/session-port.ts';
import {
  assertNotReplica,
  createSnapshotSession,
  readDatabaseNotes,
  type SnapshotSession,
} from '../sessions/snapshot.ts';
import { GREETING_MINUTES, waitForAnswer } from '../sessions/timeout.ts';
import type { ToolOptions } from '../tools.ts';
import {
  flushLogTo,
  type PrimaryPosition,
  queryPrimaryPosition,
  queryReplayState,
  queryReplayTime,
} from './barrier.ts';

export interface StandbyOptions extends ToolOptions {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** Default: `STANDBY_WAIT_SECONDS`. */
  readonly waitSeconds?: number | undefined;
  /** Called while the standby is behind. */
  readonly onWait?: (message: string) => void;
}

/** Each of its snapshots has everything that the primary had committed when it was opened. */
export interface StandbySession extends SnapshotSession {
  /** When the primary had the state of the latest snapshot. With a lagging standby, that is before it was taken. */
  getMoment(): Date;
}

/** What a standby must reach, and the session that reads the primary's position again. */
interface Barrier {
  readonly primary: Session;
  readonly position: PrimaryPosition;
  /** By our clock. */
  readonly at: Date;
  /** By `performance.now`. */
  readonly deadline: number;
}

const FIRST_PAUSE_MS = 10;
const MAX_PAUSE_MS = 1000;

/** A standby cannot read them, and `pg_dump` would leave their rows out without a word. */
const UNLOGGED = `SELECT format('%I.%I', nspname, relname) FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
  WHERE relpersistence = 'u' AND relkind IN ('r', 'S') ORDER BY relkind DESC, 1 LIMIT 1`;

/**
 * Reads the primary's position, and waits until the standby has replayed it. Of several hosts, the first usable one is
 * taken. Rejects with `StandbyUnusable`, with the signal's reason, or like `openSnapshot` if the primary is at fault.
 */
export async function openStandbySession(
  primaryConnection: Connection,
  standby: Connection,
  options: StandbyOptions,
): Promise<StandbySession> {
  const primary = await openSession(primaryConnection, options, GREETING_MINUTES);

  try {
    await assertNotReplica(primary, primary.connection);
    const at = options.clock.now();
    const deadline = performance.now() + getWaitSeconds(options) * 1000;
    const position = await queryPrimaryPosition(primary).catch(explainHiddenPosition);

    return await openFirstUsableHost(standby, { primary, position, at, deadline }, options);
  } catch (error) {
    await primary.close();
    options.signal.throwIfAborted();
    throw error;
  }
}

const getWaitSeconds = ({ waitSeconds = STANDBY_WAIT_SECONDS }: StandbyOptions): number => waitSeconds;

/** Some providers withhold these functions, and Aurora has no such log. */
function explainHiddenPosition(error: unknown): never {
  if (!(error instanceof DatabaseNotReadable || error instanceof PostgresToolFailed)) throw error;
  throw new StandbyUnusable(
    `the standby cannot be compared with the primary: ${error.message}`,
    'Grant the user EXECUTE on that function. If the server does not support it, remove `dumpFrom`.',
    { cause: error },
  );
}

/** A dump of the primary needs neither this session nor a write, so it may still succeed. */
function explainLostBarrier(error: unknown): never {
  if (!(error instanceof LedgerholdError)) throw error;
  const message = `the standby cannot be compared with the primary: ${error.message}`;
  throw new StandbyUnusable(message, error.remedy, { cause: error });
}

async function openFirstUsableHost(
  standby: Connection,
  barrier: Barrier,
  options: StandbyOptions,
): Promise<StandbySession> {
  const failures: StandbyUnusable[] = [];

  for (const server of standby.hosts ?? [standby]) {
    options.signal.throwIfAborted();
    try {
      return await openHost({ ...standby, host: server.host, port: server.port, hosts: undefined }, barrier, options);
    } catch (error) {
      if (!(error instanceof StandbyUnusable) || standby.hosts === undefined) throw error;
      failures.push(error);
    }
  }

  const remedy = [...new Set(failures.map((each) => each.remedy))].join(' ');
  const Failure = failures.some((each) => each instanceof StandbyLagging) ? StandbyLagging : StandbyUnusable;
  throw new Failure(failures.map(({ message }) => message).join('; '), remedy);
}

async function openHost(connection: Connection, barrier: Barrier, options: StandbyOptions): Promise<StandbySession> {
  const blameStandby = (error: unknown): never => {
    if (!(error instanceof LedgerholdError)) throw error;
    const message = `the standby ${formatHosts(connection)} cannot be read: ${error.message}`;
    throw new StandbyUnusable(message, error.remedy, { cause: error });
  };
  const ask = <T>(answer: Promise<T>): Promise<T> =>
    waitForAnswer(answer, GREETING_MINUTES, connection).catch(blameStandby);

  // The session that has passed the barrier also takes the snapshot, because an address may lead to several standbys.
  const session = await openSession(connection, options).catch(blameStandby);
  const standby: Standby = { session, address: formatHosts(connection), ask };

  try {
    using _onAbort = addAbortListener(options.signal, () => void session.close());
    await awaitReplay(standby, barrier, options);

    const { notes } = await readDatabaseNotes(connection, options).catch(blameStandby);
    return toStandbySession(standby, createSnapshotSession(session, notes), barrier, options);
  } catch (error) {
    await session.close();
    throw error;
  }
}

interface Standby {
  readonly session: Session;
  readonly address: string;
  /** Limits the wait for an answer, and turns its error into `StandbyUnusable`. */
  ask<T>(answer: Promise<T>): Promise<T>;
}

/** Rejects with `StandbyUnusable` unless the standby is ready or only behind. */
async function checkStandby(standby: Standby, { primary, position }: Barrier): Promise<StandbyVerdict> {
  const state = await standby.ask(queryReplayState(standby.session));
  const isBehind = state.lsn === undefined || state.lsn < position.lsn;
  const latest = isBehind ? position : await queryPrimaryPosition(primary).catch(explainLostBarrier);
  const verdict = judgeStandby(state, position, latest);

  if (verdict.kind !== 'unusable') return verdict;
  throw new StandbyUnusable(`the standby ${standby.address} ${verdict.reason}`, verdict.remedy);
}

async function awaitReplay(standby: Standby, barrier: Barrier, options: StandbyOptions): Promise<void> {
  for (let pauseMs = FIRST_PAUSE_MS; ; pauseMs = Math.min(2 * pauseMs, MAX_PAUSE_MS)) {
    const verdict = await checkStandby(standby, barrier);
    if (verdict.kind !== 'behind') return;

    const lag = formatBytes(Number(verdict.bytes));
    if (performance.now() >= barrier.deadline) {
      throw new StandbyLagging(
        `the standby ${standby.address} is still ${lag} behind after ${formatSeconds(getWaitSeconds(options))}`,
        'Check that it is connected to the primary, and that its replay is not paused, delayed or held up by a query.',
      );
    }

    if (pauseMs === FIRST_PAUSE_MS) await flushLogTo(barrier.primary, barrier.position.lsn).catch(explainLostBarrier);
    const reachesLongestPause = pauseMs < MAX_PAUSE_MS && 2 * pauseMs >= MAX_PAUSE_MS;
    if (reachesLongestPause) options.onWait?.(`waiting for the standby ${standby.address}, which is ${lag} behind`);
    await sleep(pauseMs, undefined, { signal: options.signal });
  }
}

function toStandbySession(
  standby: Standby,
  snapshots: SnapshotSession,
  barrier: Barrier,
  { clock }: StandbyOptions,
): StandbySession {
  const { session, address, ask } = standby;
  let moment = barrier.at;

  return {
    queryFacts: snapshots.queryFacts,
    getMoment: () => moment,
    close: async () => void (await Promise.all([snapshots.close(), barrier.primary.close()])),

    async begin() {
      await ask(snapshots.begin());

      // Both times are the primary's, so its clock need not agree with ours.
      const laterMs = Math.max(0, (await ask(queryReplayTime(session))) - barrier.position.time);
      moment = new Date(Math.min(barrier.at.getTime() + laterMs, clock.now().getTime()));
    },

    async exportSnapshot() {
      // A failover since the barrier could have put commits into the snapshot that the primary never had.
      await checkStandby(standby, barrier);
      await barrier.primary.close();

      const [[unlogged] = []] = await ask(session.queryRows(UNLOGGED));
      if (unlogged === undefined) return ask(snapshots.exportSnapshot());
      throw new StandbyUnusable(
        `the standby ${address} cannot read ${unlogged}, which is unlogged`,
        'Make it logged with ALTER … SET LOGGED, or remove `dumpFrom`.',
      );
    },
  };
}
