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

/** What the role of a machine needs, by the config alone. */
export interface MachineAccess {
  readonly role: string;
  readonly nodes: readonly string[];
  /** The ARNs or names of its nodes' secrets in Secrets Manager. */
  readonly secrets: readonly string[];
  readonly secretKeys: readonly string[];
}

function listSecretIds(value: unknown): string[] {
  if (typeof value !== 'object' || value === null) return [];
  if ('secretsManager' in value && typeof value.secretsManager === 'string') return [value.secretsManager];
  return Object.values(value).flatMap(listSecretIds);
}

export function listMachineAccess({ nodes, aws }: Config): MachineAccess[] {
  return [...Map.groupBy(nodes.filter(isMachineNode), ({ machine }) => machine.role)].map(([role, own]) => {
    const secrets = [...new Set(listSecretIds(own))];
    const secretKeys = secrets.length === 0 ? [] : (aws?.secretKeys ?? []);
    return { role, nodes: own.map(({ name }) => name), secrets, secretKeys };
  });
}
