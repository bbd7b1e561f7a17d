import { existsSync } from 'node:fs';
import { App, Validations } from 'aws-cdk-lib';
import { AwsSolutionsChecks } from 'cdk-nag';
import { withConfigFile } from '../lib/read-config.ts';
import { createAllStacks } from '../lib/stacks/all-stacks.ts';
import { LedgerholdError } from '../src/core/errors.ts';

const app = new App();

/** The config file: `-c config=FILE`, else `ledgerhold.yaml` in the working directory, else the example. */
const file: string =
  app.node.tryGetContext('config') ??
  ['ledgerhold.yaml', 'examples/splice-validator/ledgerhold.yaml'].find((each) => existsSync(each));

try {
  withConfigFile(file, (config, document) => createAllStacks(app, config, document));
} catch (error) {
  if (!(error instanceof LedgerholdError)) throw error;
  process.stderr.write(`${error.stack}\n`);
  process.exit(1);
}
Validations.of(app).addPlugins(new AwsSolutionsChecks(app));
