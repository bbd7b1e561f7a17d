import type { App, Stack } from 'aws-cdk-lib';
import type { Config } from '../../src/config/schema.ts';
import { createBackupStacks } from '../backup-stacks.ts';
import { createSecondVaultStack } from '../copies/second-vault-stack.ts';
import { createMemberApiStack } from '../members/api-stack.ts';
import { PublishedConfig, type PublishedConfigProps } from '../published-config.ts';
import { createReportsStack } from '../reports/stack.ts';

/** Every stack of a config, for this repository's app and for `createStacks` of `ledgerhold/cdk`. */
export function createAllStacks(app: App, config: Config, document: PublishedConfigProps['document']): Stack[] {
  const stacks = createBackupStacks(app, config);
  const { storage } = stacks[0].backup;
  new PublishedConfig(stacks[0], 'Config', { storage, config, document });
  const optional = [
    createMemberApiStack(app, config, storage),
    createReportsStack(app, config, storage),
    createSecondVaultStack(app, config),
  ];
  return [...stacks, ...optional.filter((stack) => stack !== undefined)];
}
