import { type Command, Option } from 'commander';
import {
  takeOverSecondVault,
  toAdoptedResourcesJson,
  writeRetainedResourcesIntoConfig,
} from '../../features/setup/adopt-retained.ts';
import {
  PROTOCOLS_WITH_EXAMPLE,
  toNewConfigJson,
  writeExampleConfigAndGitignore,
} from '../../features/setup/create-config.ts';
import { toStackOutputsJson, writeStackOutputsIntoConfig } from '../../features/setup/import-outputs.ts';
import {
  AdoptedResourcesJson,
  NewConfigJson,
  RecoveredConfigJson,
  RecoveryPageJson,
  StackOutputsJson,
  TakeOverJson,
} from '../../features/setup/json.ts';
import { type RecoverRequest, recoverConfig } from '../../features/setup/recover-config.ts';
import { writeRecoveryPage } from '../../features/setup/write-page.ts';
import { refuseOptions } from '../../features/shared/usage-error.ts';
import { createBaseContext } from '../base-context.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../command.ts';
import { loadContext } from '../context.ts';
import {
  formatAdoptedResources,
  formatImportedOutputs,
  formatNewConfig,
  formatRecoveredConfig,
  formatTakeOver,
} from '../render/setup.ts';
import { createAwsConfig } from './init-aws.ts';

interface Flags extends Partial<Omit<RecoverRequest, 'configFile'>> {
  readonly page?: boolean;
  readonly protocol: string;
  readonly aws?: boolean;
  readonly outputs?: string;
  readonly retained?: boolean;
  readonly takeOver?: boolean;
}

const OTHER_MODES = ['aws', 'outputs', 'retained'];

export function define(command: Command, act: HandlerFactory): void {
  const protocol = new Option('--protocol <name>', 'the ledger of the first node, or its Ethereum client').choices(
    PROTOCOLS_WITH_EXAMPLE,
  );
  command
    .addOption(protocol.default(PROTOCOLS_WITH_EXAMPLE[0]))
    .addOption(new Option('--aws', 'write a config and a CDK app for AWS').conflicts(['outputs', 'retained']))
    .option('--outputs <file>', 'write a stack’s vault and keys into the config, from `cdk deploy --outputs-file`')
    .option('--retained', 'before redeploying: write what the earlier deployment has left on AWS into the config')
    .addOption(
      new Option(
        '--vault <url>',
        'on a new machine: fetch the config from this vault, or from the bucket that has it',
      ).conflicts(OTHER_MODES),
    )
    .option(
      '--public-key <file...>',
      'with --vault: PEM file or fingerprint of the key that must have signed the config',
    )
    .option('--identity <file>', 'with --vault: your age identity file, to compare with the config')
    .option('--node <name>', 'with --vault: a node of the config, if the vault has several configs')
    .addOption(
      new Option('--page', 'write the page to keep offline again, from the config').conflicts([
        ...OTHER_MODES,
        'vault',
      ]),
    )
    .addOption(
      new Option(
        '--take-over',
        'after a lost Region or account: delete the second vault’s stack, and adopt its bucket',
      ).conflicts([...OTHER_MODES, 'vault', 'page']),
    )
    .action(act(createOrUpdateConfigFile));
}

async function createOrUpdateConfigFile(
  cli: CliContext,
  { protocol, aws, outputs, retained, takeOver, page, vault, publicKey, identity, node }: Flags,
): Promise<CommandResult> {
  const configFile = cli.flags.config;
  if (vault !== undefined) {
    const ctx = createBaseContext(cli);
    const data = await recoverConfig(ctx, { configFile, vault, publicKey, identity, node });
    const text = formatRecoveredConfig(data, ctx.formatCommand, identity, publicKey);
    return { exit: 0, code: 'WRITTEN', data, schema: RecoveredConfigJson, text };
  }
  refuseOptions({ publicKey, identity, node }, 'needs --vault', 'Add --vault URL to fetch the config of your backups.');
  if (page === true) {
    const data = { page: await writeRecoveryPage(await loadContext(cli)) };
    return {
      exit: 0,
      code: 'WRITTEN',
      data,
      schema: RecoveryPageJson,
      text: [`Wrote ${data.page}. Keep a copy offline.`],
    };
  }
  if (takeOver === true) {
    const data = await takeOverSecondVault(await loadContext(cli));
    return { exit: 0, code: 'WRITTEN', data, schema: TakeOverJson, text: formatTakeOver(data) };
  }
  if (aws === true) return createAwsConfig(cli, protocol);
  if (retained === true) {
    const result = await writeRetainedResourcesIntoConfig(await loadContext(cli));
    const text = formatAdoptedResources(result, configFile);
    return { exit: 0, code: 'WRITTEN', data: toAdoptedResourcesJson(result), schema: AdoptedResourcesJson, text };
  }
  if (outputs !== undefined) {
    const result = await writeStackOutputsIntoConfig(createBaseContext(cli), { configFile, outputs });
    const text = formatImportedOutputs(result, configFile);
    return { exit: 0, code: 'WRITTEN', data: toStackOutputsJson(result), schema: StackOutputsJson, text };
  }
  const ctx = createBaseContext(cli);
  const result = await writeExampleConfigAndGitignore(ctx, { configFile, protocol });
  const text = formatNewConfig(result, configFile, ctx.formatCommand);
  return { exit: 0, code: 'WRITTEN', data: toNewConfigJson(result), schema: NewConfigJson, text };
}
