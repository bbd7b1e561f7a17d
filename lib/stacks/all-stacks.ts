import type { App, Stack } from 'aws-cdk-lib';
import type { Config } from '../../src/config/schema.ts';
import { createBackupStacks } from '../backup-stacks.ts';
import { createSecondVaultStack } from '../copies/second-vault-stack.ts';
import { createMemberApiStack } from '../members/api-stack.ts';
import { PublishedConfig, type PublishedConfigProps } from '../published-config.ts';
import { addRemarks } from '../remarks.ts';
import { createReportsStack } from '../reports/stack.ts';
import { trackUsedKeys } from './unused-keys.ts';

/** Every stack of a config, for this repository's app and for `createStacks` of `ledgerhold/cdk`. */
export function createAllStacks(app: App, given: Config, document: PublishedConfigProps['document']): Stack[] {
  const { config, listRemarks } = trackUsedKeys(given);
  const stacks = createBackupStacks(app, config);
  const { storage } = stacks[0].backup;
  new PublishedConfig(stacks[0], 'Config', { storage, config, document });
  const optional = [
    createMemberApiStack(app, config, storage),
    createReportsStack(app, config, storage),
    createSecondVaultStack(app, config),
  ];
  addRemarks(stacks[0].backup, listRemarks());
  return [...stacks, ...optional.filter((stack) => stack !== undefined)];
}
