import { existsSync } from 'node:fs';
import { App, Validations } from 'aws-cdk-lib';
import { AwsSolutionsChecks } from 'cdk-nag';
import { backupStacks } from '../lib/backup-stacks.ts';
import { secondVaultStack } from '../lib/copies/second-vault-stack.ts';
import { memberApiStack } from '../lib/members/api-stack.ts';
import { fromConfig } from '../lib/read-config.ts';
import { LedgerholdError } from '../src/core/errors.ts';

const app = new App();

/** `-c config=FILE`; else the folder's own, and in a fresh checkout the example. */
const file: string =
  app.node.tryGetContext('config') ??
  ['ledgerhold.yaml', 'examples/splice-validator/ledgerhold.yaml'].find((each) => existsSync(each));

try {
  fromConfig(file, (config) => {
    const [{ backup }] = backupStacks(app, config);
    memberApiStack(app, config, backup.storage);
    secondVaultStack(app, config);
  });
} catch (error) {
  if (!(error instanceof LedgerholdError)) throw error;
  process.stderr.write(`${error.stack}\n`);
  process.exit(1);
}
Validations.of(app).addPlugins(new AwsSolutionsChecks(app));
