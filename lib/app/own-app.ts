import { Annotations, Aspects } from 'aws-cdk-lib';
import type { Construct } from 'constructs';
import { planDrillTasks } from '#config/aws/drill-tasks.ts';
import { getDrilledNodes } from '#config/aws/drilled-nodes.ts';
import { groupNodesIntoStacks } from '#config/aws/node-groups.ts';
import { isChainNode } from '#config/order.ts';
import type { Config } from '#config/schema.ts';
import { addRefusal } from '../refusals.ts';
import type { Storage } from '../storage/storage.ts';

/** A construct that a config needs beside its first `LedgerBackup`. */
export interface RequiredPart {
  /** Such as `drills` or `chain-NODE`. An app acknowledges its warning as `ledgerhold:missing-<id>`. */
  readonly id: string;
  /** What is lost without it, and how to add it. */
  readonly warning: string;
  /** An enabled node has no backups without it, so `cdk` refuses the app. */
  readonly takesBackups?: boolean;
}

const addedParts = new WeakMap<Storage, Set<string>>();

/** Records that the app has this part for the network of `storage`. */
export function markPartAdded(storage: Storage, id: string): void {
  addedParts.set(storage, (addedParts.get(storage) ?? new Set()).add(id));
}

export function listRequiredParts(config: Config): RequiredPart[] {
  const hasAccounts = config.members?.some((member) => 'account' in member) === true;
  const describe = (id: string, loss: string, construct: string, props: string): RequiredPart => ({
    id,
    warning: `${loss}: add \`${construct}\` with the props of \`${props}\`, or use \`createStacks\``,
  });
  const enabled = new Set<string>(config.nodes.filter((node) => node.enabled).map(({ name }) => name));
  const groups = groupNodesIntoStacks(config).map(({ captures }, index) => {
    const names = Object.keys(captures);
    const part = describe(`group-${index + 1}`, `no backup of ${names.join(', ')}`, 'LedgerBackup', 'backupsOf');
    return { ...part, takesBackups: names.some((name) => enabled.has(name)) };
  });
  const chains = config.nodes.filter(isChainNode).map(({ name }) => {
    const part = describe(`chain-${name}`, `no backup of the chain ${name}`, 'ChainBackup', 'chainsOf');
    return { ...part, takesBackups: enabled.has(name) };
  });

  return [
    ...groups.slice(1),
    ...chains,
    ...(hasAccounts ? [describe('delivery', 'no deliveries to members', 'Delivery', 'deliveryOf')] : []),
    ...(hasAccounts && config.aws !== undefined
      ? [describe('member-api', 'no API for members', 'MemberApi', 'memberApiOf')]
      : []),
    ...(config.aws?.reports === undefined ? [] : [describe('reports', 'no reports', 'Reports', 'reportsOf')]),
    ...(getDrilledNodes(config).length > 0 ? [describe('drills', 'no drills', 'Drills', 'drillsOf')] : []),
    ...(planDrillTasks(config) ? [describe('drill-tasks', 'no tests in Fargate', 'DrillTasks', 'drillTasksOf')] : []),
  ];
}

/** Reports at synthesis, when the app is complete, each part that it lacks. No alarm would report that. */
export function checkRequiredParts(scope: Construct, storage: Storage, parts: readonly RequiredPart[]): void {
  Aspects.of(scope).add({
    visit: (node) => {
      if (node !== scope) return;
      for (const { id, warning, takesBackups } of parts) {
        if (addedParts.get(storage)?.has(id) === true) continue;

        const text = `this app has ${warning}`;
        if (takesBackups === true) addRefusal(scope, `ledgerhold:missing-${id}`, text);
        else Annotations.of(scope).addWarningV2(`ledgerhold:missing-${id}`, text);
      }
    },
  });
}
