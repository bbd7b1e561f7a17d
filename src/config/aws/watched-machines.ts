import type { WatchedNode } from '#core/checks/watched-node.ts';
import type { MachineSchedules } from '#core/retention/machine-schedule.ts';
import { getSetLedger } from '#protocols/registry.ts';
import type { Config } from '../schema.ts';
import { isMachineNode } from '../sections/machines.ts';
import { getBackupNodes } from '../sets/backup-nodes.ts';
import { getIntervalSeconds } from '../sets/every.ts';
import { toEnabledWatchedNodes } from './watched-nodes.ts';

/** A node whose backups the watchdog checks, and whose machine reports to CloudWatch. */
export interface WatchedMachine {
  readonly watched: WatchedNode;
  readonly hasReplica: boolean;
}

export function listWatchedMachines(config: Config): WatchedMachine[] {
  return config.nodes.filter(isMachineNode).flatMap((node) => {
    const hasReplica = getSetLedger(node.protocol).getReplicationFolder?.(node) !== undefined;
    const alone = getBackupNodes(config).filter(({ run }) => run.node === node.name);
    return toEnabledWatchedNodes(alone, {}, config.timeZone).map((watched) => ({
      watched: { ...watched, hasMachine: true as const },
      hasReplica,
    }));
  });
}

/** Also of disabled nodes, whose machines keep their permissions. Undefined without a machine. */
export function getMachineSchedules({ nodes, timeZone }: Config): MachineSchedules | undefined {
  const schedules = nodes.filter(isMachineNode).map((node) => ({
    node: node.name,
    schedule: { everySeconds: getIntervalSeconds(node), timeZone, at: node.at },
  }));
  return schedules.length === 0 ? undefined : schedules;
}
