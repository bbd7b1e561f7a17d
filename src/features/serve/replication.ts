import type { ServeAlarm } from '../../core/alarms/alarms.ts';
import type { AlarmBoard } from './alarm-board.ts';

/** What is wrong with the replication of a node's databases, one sentence each. */
export interface NodeReplication {
  readonly node: string;
  readonly wrong: readonly string[];
  /** A new notice is sent only if it changes. Default: what is wrong. */
  readonly reason?: string;
}

/** Leaves out nodes that cannot be judged now. */
type Look = () => Promise<readonly NodeReplication[]>;

export interface ReplicationPorts {
  /** Of databases that PostgreSQL replicates. Absent: nothing is watched. */
  readonly replication?: Look;
  /** Of databases that `ledgerhold lightning` replicates. */
  readonly replicas?: Look;
  readonly pause: (seconds: number, signal: AbortSignal) => Promise<void>;
  readonly alarms: AlarmBoard;
}

interface Watch {
  readonly look: Look | undefined;
  readonly alarm: ServeAlarm;
  readonly everySeconds: number;
  /** The notice when the alarm ends. */
  readonly well: string;
}

const watchesOf = ({ replication, replicas }: ReplicationPorts): readonly Watch[] => [
  {
    look: replication,
    alarm: 'REPLICATION_UNSAFE',
    everySeconds: 300,
    well: 'its databases replicate as they must',
  },
  // Payments that are under way time out within minutes.
  { look: replicas, alarm: 'REPLICA_FAILING', everySeconds: 60, well: 'its replica answers, and has every change' },
];

/** A standby or a replica that only restarts is connected again after this time. */
const CONFIRM_SECONDS = 30;

/** One loop for each kind of replication. */
export const watchReplication = (ports: ReplicationPorts, signal: AbortSignal): Promise<void>[] =>
  watchesOf(ports).map(async (watch) => {
    while (watch.look !== undefined) {
      await check(watch, ports, signal);
      await ports.pause(watch.everySeconds, signal);
    }
  });

/** Raises the alarms for what is wrong twice, and clears them for nodes that are well. */
export async function checkReplication(ports: ReplicationPorts, signal: AbortSignal): Promise<void> {
  for (const watch of watchesOf(ports)) await check(watch, ports, signal);
}

async function check(
  { look, alarm, well }: Watch,
  { pause, alarms }: ReplicationPorts,
  signal: AbortSignal,
): Promise<void> {
  if (look === undefined) return;
  let found = await look();
  const before = new Set(found.filter(({ wrong }) => wrong.length > 0).map(({ node }) => node));
  if (before.size > 0) {
    await pause(CONFIRM_SECONDS, signal);
    found = await look();
  }
  for (const { node, wrong, reason } of found) {
    const what = wrong.join('; ');
    if (what === '') await alarms.clear(alarm, node, well, signal);
    else if (before.has(node)) await alarms.raise(alarm, node, reason ?? what, { what }, signal);
  }
}
