import type { ServeAlarm } from '../../core/alarms/alarms.ts';
import type { NodeReplication } from '../checks/replication.ts';
import type { AlarmBoard } from './alarm-board.ts';

/** Reads the replication of each node. Leaves out nodes whose state is unknown at the moment. */
type ReplicationReader = () => Promise<readonly NodeReplication[]>;

export interface ReplicationPorts {
  /** For databases that PostgreSQL replicates. Without this function they are not watched. */
  readonly replication?: ReplicationReader;
  /** For databases that `ledgerhold lightning` replicates. */
  readonly replicas?: ReplicationReader;
  readonly pause: (seconds: number, signal: AbortSignal) => Promise<void>;
  readonly alarms: AlarmBoard;
}

interface ReplicationWatch {
  readonly read: ReplicationReader | undefined;
  readonly alarm: ServeAlarm;
  readonly everySeconds: number;
  /** The text of the notification when the alarm is cleared. */
  readonly clearedText: string;
}

const listReplicationWatches = ({ replication, replicas }: ReplicationPorts): readonly ReplicationWatch[] => [
  {
    read: replication,
    alarm: 'REPLICATION_UNSAFE',
    everySeconds: 300,
    clearedText: 'its databases replicate as required',
  },
  // Lightning payments in flight time out within minutes, so replicas are checked more often.
  {
    read: replicas,
    alarm: 'REPLICA_FAILING',
    everySeconds: 60,
    clearedText: 'its replica answers, and has every change',
  },
];

/** Seconds before a problem is checked again. A standby or replica that only restarts has reconnected by then. */
const CONFIRM_SECONDS = 30;

/** Starts one watch loop for each kind of replication. */
export const startReplicationWatchLoops = (ports: ReplicationPorts, signal: AbortSignal): Promise<void>[] =>
  listReplicationWatches(ports).map(async (watch) => {
    while (watch.read !== undefined) {
      await updateAlarmsForConfirmedProblems(watch, ports, signal);
      await ports.pause(watch.everySeconds, signal);
    }
  });

/** Raises an alarm for each problem that two checks in a row find, and clears the alarms of healthy nodes. */
export async function updateReplicationAlarms(ports: ReplicationPorts, signal: AbortSignal): Promise<void> {
  for (const watch of listReplicationWatches(ports)) await updateAlarmsForConfirmedProblems(watch, ports, signal);
}

async function updateAlarmsForConfirmedProblems(
  { read, alarm, clearedText }: ReplicationWatch,
  { pause, alarms }: ReplicationPorts,
  signal: AbortSignal,
): Promise<void> {
  if (read === undefined) return;
  let found = await read();
  const before = new Set(found.filter(({ problems }) => problems.length > 0).map(({ node }) => node));
  if (before.size > 0) {
    await pause(CONFIRM_SECONDS, signal);
    found = await read();
  }
  for (const { node, problems, reason } of found) {
    const what = problems.join('; ');
    if (what === '') await alarms.clear(alarm, node, clearedText, signal);
    else if (before.has(node)) await alarms.raise(alarm, node, reason ?? what, { what }, signal);
  }
}
