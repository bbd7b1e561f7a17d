/** `serve` on the machine of a stack's nodes. It takes their backups and checks them, and reports that it runs. */

import { isMachineNode } from '#config/sections/machines.ts';
import { ALARMS, type ServeAlarm } from '#core/alarms/alarms.ts';
import type { HealthFinding } from '#core/checks/findings.ts';
import { LedgerholdError } from '#core/errors.ts';
import { hasLightningReplica } from '../checks/registry.ts';
import type { Context } from '../shared/context.ts';
import { logWarning } from '../shared/log.ts';
import { readMachineRole } from '../shared/requests/own-machine.ts';
import { UsageError } from '../shared/usage-error.ts';
import type { RaisedAlarm } from './alarms/alarm-board.ts';
import type { FailureRecorder } from './failures.ts';
import { NotificationFailed } from './notifications/notify.ts';
import type { ServePorts } from './scheduler/ports.ts';

/**
 * Leaves in the config only what the caller's role may do: its own nodes, without the stack's second vault, members and
 * receivers. For any other role, it leaves out the nodes of machines. Rejects with `UsageError` if nothing is left.
 */
export async function narrowToOwnNodes(ctx: Context): Promise<Context> {
  const { config } = ctx;
  const ofMachines = config.nodes.filter(isMachineNode);
  if (ofMachines.length === 0) return ctx;

  const role = await readMachineRole(config);
  const own = ofMachines.filter(({ machine }) => machine.role === role);
  if (own.length > 0) {
    const { emails, pager: _, ...receivers } = config.notify ?? {};
    const notify = receivers.smtp === undefined ? receivers : { ...receivers, emails };
    const withoutCopies = { ...config, secondVault: undefined, members: undefined };
    // The checks read the config through `findConfig`.
    const checked = { ...(ctx.findConfig() ?? ctx), config: withoutCopies };
    return { ...ctx, config: { ...withoutCopies, nodes: own, notify }, findConfig: () => checked };
  }

  const others = config.nodes.filter((node) => !isMachineNode(node));
  if (others.length > 0 && (ctx.stack === undefined || config.console !== undefined))
    return { ...ctx, config: { ...config, nodes: others } };

  const roles = ofMachines.map(({ name, machine }) => `${machine.role} for ${name}`).join(', ');
  throw new UsageError(
    `no node has ${role === undefined ? 'these credentials' : `the role ${role}`} as its \`machine\``,
    `Run this with the role of the node’s machine: ${roles}.`,
  );
}

/** For a machine's node, the stack has no alarm of these names, or none that sees all their causes. */
const ONLY_OF_MACHINE: readonly ServeAlarm[] = [
  'CHECK_FAILED',
  'DRILL_FAILED',
  'DRILL_OVERDUE',
  'DRY_RUN_FAILED',
  'REPLICATION_UNSAFE',
  'ARCHIVE_STALLED',
  'SNAPSHOTS_NOT_RETAINED',
];

/** Counts the raised alarms that the stack does not raise itself. It reads the vault, and never the running node. */
export function countOwnAlarms(
  raised: readonly RaisedAlarm[],
  ofRunningNodes: readonly Pick<HealthFinding, 'alarm' | 'subject'>[],
): { readonly MachinePages: number; readonly MachineNotices: number } {
  const isOfRunningNode = ({ alarm, node }: RaisedAlarm): boolean =>
    ofRunningNodes.some((found) => found.alarm === alarm && found.subject === node);
  const own = raised
    .filter(({ alarm }) => alarm !== 'REPLICA_FAILING')
    .filter((each) => ONLY_OF_MACHINE.includes(each.alarm) || isOfRunningNode(each));

  const pages = own.filter(({ alarm }) => ALARMS[alarm].level === 'page').length;
  return { MachinePages: pages, MachineNotices: own.length - pages };
}

/** Leaves to the stack all that deletes, reads back or writes outside the nodes' own folders. */
export function toMachinePorts(ctx: Context, ports: ServePorts, recordFailure?: FailureRecorder): ServePorts {
  const { retired: _retired, audit: _audit, repair: _repair, deliver: _deliver, ...kept } = ports;
  const { aws, network, nodes } = ctx.config;
  const toError = ({ reason }: { readonly reason: string }) =>
    new NotificationFailed(
      `CloudWatch has not accepted this machine’s report: ${reason}`,
      'Check that the machine reaches CloudWatch. Without reports, MACHINE_SILENT pages.',
    );

  const report: ServePorts['report'] = async (ofRunningNodes) => {
    const { publishMachineMetrics } = await import('#aws/deployment/machine-metrics.ts');
    for (const node of nodes.filter(({ enabled }) => enabled)) {
      const faults = Number(ports.alarms.isRaised('REPLICA_FAILING', node.name));
      const raised = ports.alarms.listRaised().filter((each) => each.node === node.name || each.node === network);
      const values = {
        MachineChecks: 1,
        ...(hasLightningReplica(node) && { ReplicaFaults: faults }),
        ...countOwnAlarms(raised, ofRunningNodes),
      };
      try {
        await publishMachineMetrics({ region: aws?.region ?? '', network, node: node.name, values }, toError);
      } catch (error) {
        if (!(error instanceof LedgerholdError)) throw error;
        logWarning(ctx, `${node.name}: ${error.message}. ${error.remedy}`);
        recordFailure?.({ step: 'notification', error });
      }
    }
  };
  return { ...kept, steps: { ...ports.steps, retain: async () => ({ done: [], damaged: [] }) }, report };
}
