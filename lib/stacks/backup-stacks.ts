import { type App, Stack } from 'aws-cdk-lib';
import type { Config } from '#config/schema.ts';
import { getStackName } from '#core/aws/deployed-names.ts';
import { NetworkStack } from '../network/network-stack.ts';
import type { Settings } from '../props.ts';
import type { GroupBackup } from './group-backup.ts';
import { createParts, type StackPart } from './parts.ts';
import { enforceTemplateLimits } from './template-limits.ts';

type VaultStack = Stack & { readonly backup: GroupBackup };

/** The stacks of a network's first account, one for each part. The first has the vault, and publishes `document`. */
export function createBackupStacks(app: App, config: Config, document?: Settings): readonly [VaultStack, ...Stack[]] {
  const { network } = config;
  const stacks: Stack[] = [];
  const place = ({ kind, id, title }: StackPart) => {
    const stack = new NetworkStack(app, config, getStackName(network, kind), `Ledgerhold: ${title} ${network}`);
    // Only these grow with the whole network.
    if (stacks.length === 0 || kind === 'Drills') enforceTemplateLimits(stack, 'config');
    stacks.push(stack);
    return [stack, id] as const;
  };
  const backup = createParts(config, { place, document });
  return [Object.assign(Stack.of(backup), { backup }), ...stacks.slice(1)];
}
