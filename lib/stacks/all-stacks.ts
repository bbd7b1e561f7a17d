import type { App, Stack } from 'aws-cdk-lib';
import type { Config } from '#config/schema.ts';
import { addRemarks } from '../app/remarks.ts';
import { createSecondVaultStack } from '../copies/second-vault-stack.ts';
import { allowDecryptingSecrets } from '../permissions/secret-keys.ts';
import type { Settings } from '../props.ts';
import { createBackupStacks } from './backup-stacks.ts';
import { trackUsedKeys } from './unused-keys.ts';

/** Every stack of a config, for this repository's app and for `createStacks` of `ledgerhold/cdk`. */
export function createAllStacks(app: App, given: Config, document: Settings): Stack[] {
  const { config, listRemarks } = trackUsedKeys(given);
  const stacks = createBackupStacks(app, config, document);
  allowDecryptingSecrets(stacks, config.aws?.secretKeys ?? []);
  const second = createSecondVaultStack(app, config);
  addRemarks(stacks[0], listRemarks());
  return [...stacks, ...(second === undefined ? [] : [second])];
}
