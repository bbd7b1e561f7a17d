import type { WatchedNode } from '#core/checks/watched-node.ts';
import { getSetLedger } from '#protocols/registry.ts';
import type { Config } from '../schema.ts';
import { isMachineNode } from '../sections/machines.ts';
import { getBackupNodes } from '../sets/backup-nodes.ts';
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
