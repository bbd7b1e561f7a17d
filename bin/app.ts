import { existsSync } from 'node:fs';
import { App, Validations } from 'aws-cdk-lib';
import { AwsSolutionsChecks } from 'cdk-nag';
import { LedgerholdError } from '#core/errors.ts';
import { withConfigFile } from '#lib/app/read-config.ts';
import { createAllStacks } from '#lib/stacks/all-stacks.ts';

const app = new App();

/** The config file: `-c config=FILE`, else `ledgerhold.yaml` in the working directory. */
const file: string | undefined = app.node.tryGetContext('config') ?? ['ledgerhold.yaml'].find(existsSync);
/** `demo:aws` asks for the trial also where there is a config: `emulator`, `emulator-without-data`, or an account. */
const trial: string | undefined = app.node.tryGetContext('trial');

try {
  if (file !== undefined && trial === undefined) {
    withConfigFile(file, (config, document) => createAllStacks(app, config, document));
  } else {
    const { TrialStack } = await import('#lib/trial/stack.ts');
    const account = /^\d{12}$/.exec(trial ?? '')?.[0] ?? process.env['CDK_DEFAULT_ACCOUNT'];
    new TrialStack(app, {
      account,
      isEmulated: trial?.startsWith('emulator') === true,
      hasData: trial !== 'emulator-without-data',
    });
  }
} catch (error) {
  if (!(error instanceof LedgerholdError)) throw error;
  process.stderr.write(`${error.stack}\n`);
  process.exit(1);
}
Validations.of(app).addPlugins(new AwsSolutionsChecks(app));
