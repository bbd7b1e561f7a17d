import { type Command, Option } from 'commander';
import { toAdoptedResourcesJson, writeRetainedResourcesIntoConfig } from '../../features/setup/adopt-retained.ts';
import {
  PROTOCOLS_WITH_EXAMPLE,
  toNewConfigJson,
  writeExampleConfigAndGitignore,
} from '../../features/setup/create-config.ts';
import { toStackOutputsJson, writeStackOutputsIntoConfig } from '../../features/setup/import-outputs.ts';
import { AdoptedResourcesJson, NewConfigJson, StackOutputsJson } from '../../features/setup/json.ts';
import { createBaseContext } from '../base-context.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../command.ts';
import { loadContext } from '../context.ts';
import { formatAdoptedResources, formatImportedOutputs, formatNewConfig } from '../render/setup.ts';
import { createAwsConfig } from './init-aws.ts';

interface Flags {
  readonly protocol: string;
  readonly aws?: boolean;
  readonly outputs?: string;
  readonly retained?: boolean;
}

export function define(command: Command, act: HandlerFactory): void {
  const protocol = new Option('--protocol <name>', 'the ledger of the first node, or its Ethereum client').choices(
    PROTOCOLS_WITH_EXAMPLE,
  );
  command
    .addOption(protocol.default(PROTOCOLS_WITH_EXAMPLE[0]))
    .addOption(new Option('--aws', 'write a config and a CDK app for AWS').conflicts(['outputs', 'retained']))
    .option('--outputs <file>', 'write a stack’s vault and keys into the config, from `cdk deploy --outputs-file`')
    .option('--retained', 'before redeploying: write what the earlier deployment has left on AWS into the config')
    .action(act(createOrUpdateConfigFile));
}

async function createOrUpdateConfigFile(
  cli: CliContext,
  { protocol, aws, outputs, retained }: Flags,
): Promise<CommandResult> {
  if (aws === true) return createAwsConfig(cli, protocol);
  const configFile = cli.flags.config;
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
