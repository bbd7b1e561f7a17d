import { relative } from 'node:path';
import { type Command, Option } from 'commander';
import { quoteShellPath } from '#core/text/shell-quote.ts';
import { writeRetainedResourcesIntoConfig } from '#features/setup/adopt-retained.ts';
import { NewAwsConfigJson, writeAwsProject } from '#features/setup/create-aws-config.ts';
import { PROTOCOLS_WITH_EXAMPLE, toNewConfigJson, writeExampleProject } from '#features/setup/create-config.ts';
import {
  createWorkingConfig,
  WorkingConfigJson,
  type WorkingConfigRequest,
} from '#features/setup/create-working-config.ts';
import { writeStackOutputsIntoConfig } from '#features/setup/import-outputs.ts';
import {
  AdoptedResourcesJson,
  NewConfigJson,
  RecoveredConfigJson,
  RecoveryPageJson,
  StackOutputsJson,
  TakeOverJson,
} from '#features/setup/json.ts';
import { type RecoverRequest, recoverConfig } from '#features/setup/recover-config.ts';
import { takeOverForConstruct, takeOverSecondVault } from '#features/setup/take-over.ts';
import { formatRecoveryPage } from '#features/shared/advice/recovery-page.ts';
import { detectSetup } from '#features/shared/advice/setup.ts';
import { refuseOptions, UsageError } from '#features/shared/usage-error.ts';
import { ChartProjectJson, createChartProject } from '#ledgers/canton/setup/create-chart-project.ts';
import { readInstallations } from '#ledgers/canton/setup/splice-installations.ts';
import { createBaseContext } from '../base-context.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../command.ts';
import { loadContext } from '../context.ts';
import {
  formatAdoptedResources,
  formatAwsConfig,
  formatChartProject,
  formatImportedOutputs,
  formatNewConfig,
  formatRecoveredConfig,
  formatTakeOver,
  formatWorkingConfig,
} from '../render/setup.ts';
import { runInitForConstruct, writePage } from './init-stack.ts';

interface Flags
  extends Partial<Omit<RecoverRequest, 'configFile'>>,
    Omit<WorkingConfigRequest, 'configFile' | 'addresses' | 'vault'> {
  readonly namespace?: string;
  readonly image?: string;
  readonly page?: boolean;
  readonly aws?: boolean;
  readonly outputs?: string;
  readonly retained?: boolean;
  readonly takeOver?: boolean;
}

const OTHER_MODES = ['aws', 'outputs', 'retained'];

export function define(command: Command, act: HandlerFactory): void {
  const protocol = new Option(
    '--protocol <name>',
    'without an address: write this ledger’s example; default: splice',
  ).choices(PROTOCOLS_WITH_EXAMPLE);
  command
    .argument(
      '[address...]',
      'postgres://USER@HOST[/DATABASE], http://… of a validator or a chain’s nodes, or the folder of MultiChain, Lightning or a chain’s Compose project',
    )
    .option('--network <name>', 'name the network; default: from the node. With --retained: print the CDK prop')
    .option('--via <command>', 'reach PostgreSQL through this, such as `docker exec -i NAME`')
    .option('--genesis <file>', 'the chain’s genesis; default: genesis.json')
    .option('--token-url <url>', 'the validator’s OAuth 2 token endpoint')
    .option('--client-id <id>', 'its client; set VALIDATOR_CLIENT_SECRET too')
    .option('--audience <name>', 'its audience; default: https://canton.network.global')
    .addOption(
      new Option(
        '--namespace <name>',
        'read a Splice validator in Kubernetes, and write the chart’s values too',
      ).conflicts([
        ...OTHER_MODES,
        'page',
        'takeOver',
        'rehearsal',
        'protocol',
        'via',
        'genesis',
        'clientId',
        'audience',
      ]),
    )
    .option('--image <name>', 'with --namespace: Ledgerhold’s image in your registry')
    .addOption(protocol)
    .addOption(new Option('--aws', 'write a config and a CDK app for AWS').conflicts(['outputs', 'retained']))
    .option('--outputs <file>', 'write a stack’s vault and keys into the config, from `cdk deploy --outputs-file`')
    .option('--retained', 'before redeploying: write what the earlier deployment has left on AWS into the config')
    .addOption(
      new Option(
        '--vault <url>',
        'with an address: store backups here. Without: fetch the config from this vault or its bucket',
      ).conflicts(OTHER_MODES),
    )
    .option(
      '--public-key <file...>',
      'with --vault: PEM file or fingerprint of the key that must have signed the config',
    )
    .option('--identity <file>', 'with --vault: your age identity file, which opens the config’s commands')
    .option('--node <name>', 'with --vault: a node of the config, if the vault has several configs')
    .addOption(
      new Option(
        '--rehearsal',
        'with --vault: write a config that only tests and reads, for a spare machine',
      ).conflicts('takeOver'),
    )
    .addOption(
      new Option('--page', 'write the page to keep offline again, from the config').conflicts([
        ...OTHER_MODES,
        'vault',
      ]),
    )
    .addOption(
      new Option(
        '--take-over',
        'after a lost Region or account: delete the second vault’s stack, and adopt its bucket. With --vault: print the CDK prop',
      ).conflicts([...OTHER_MODES, 'page']),
    )
    .action(act(runInit));
}

const ADDRESS_QUESTION =
  'Address of the node’s database (postgres://USER@HOST) or RPC (http://HOST:8545), or its folder; Enter for an example: ';

async function runInit(cli: CliContext, flags: Flags, args: readonly string[]): Promise<CommandResult> {
  const { protocol, vault, network, via, genesis, tokenUrl, clientId, audience, ...otherModes } = flags;
  const settings = { network, via, genesis, tokenUrl, clientId, audience };
  if (args.length === 0 && (cli.flags.stack !== undefined || (flags.retained === true && network !== undefined)))
    return runInitForConstruct(cli, flags);
  if (args.length === 0 && flags.namespace !== undefined) {
    if (flags.publicKey === undefined) refuseOptions({ identity: flags.identity }, 'needs --public-key');
    const request = { ...flags, namespace: flags.namespace, configFile: cli.flags.config };
    const data = await createChartProject({ ...createBaseContext(cli), ask: cli.ask }, request);
    const text = formatChartProject(data, (path) => quoteShellPath(relative(cli.cwd, path)), flags.identity);
    return { exit: 0, code: 'WRITTEN', data, schema: ChartProjectJson, text, isDocument: true };
  }
  refuseOptions({ image: flags.image }, 'needs --namespace, and no address');
  const shouldAsk = args.length === 0 && (protocol ?? vault) === undefined && Object.keys(otherModes).length === 0;
  const addresses = shouldAsk ? ((await cli.ask?.(ADDRESS_QUESTION))?.match(/\S+/g) ?? []) : args;
  if (addresses.length === 0) {
    refuseOptions(settings, 'needs an address', 'Add the address of the node’s database or RPC.');
    return runInitWithoutAddress(cli, flags, protocol ?? 'splice');
  }
  refuseOptions(otherModes, 'does not go with an address');
  const ctx = { ...createBaseContext(cli), ask: cli.ask };
  const data = await createWorkingConfig(ctx, { ...flags, addresses, configFile: cli.flags.config });
  return { exit: 0, code: 'WRITTEN', data, schema: WorkingConfigJson, text: formatWorkingConfig(data, ctx) };
}

/** Without a terminal it is a recovery, which scripts rely on. There is no default, because each mistake is costly. */
async function askIfRehearsal({ ask }: CliContext): Promise<boolean> {
  const answer = await ask?.('Is this a real recovery? Answer no for a rehearsal while the node runs. (yes/no) ');
  if (answer === undefined || /^(y|yes|recovery)$/i.test(answer)) return false;
  if (/^(n|no|rehearsal)$/i.test(answer)) return true;
  throw new UsageError('the answer is neither yes nor no, so nothing was written', 'Run the command again.');
}

async function runInitWithoutAddress(cli: CliContext, flags: Flags, protocol: string): Promise<CommandResult> {
  const { aws, outputs, retained, takeOver, page, vault, publicKey, identity, node, rehearsal } = flags;
  const configFile = cli.flags.config;
  if (vault !== undefined && takeOver === true) {
    const data = await takeOverForConstruct(createBaseContext(cli), { vault, publicKey, node });
    return { exit: 0, code: 'FOUND', data, schema: TakeOverJson, text: formatTakeOver(data), isDocument: true };
  }
  if (vault !== undefined) {
    const ctx = createBaseContext(cli);
    const request = { configFile, vault, publicKey, identity, node };
    // Without a key the request is refused, so a question would be in vain.
    const isRehearsal = rehearsal ?? (publicKey !== undefined && (await askIfRehearsal(cli)));
    const data = await recoverConfig(ctx, { ...request, rehearsal: isRehearsal, withUnit: true });
    const text = formatRecoveredConfig(data, ctx.formatCommand, identity, publicKey);
    return { exit: 0, code: 'WRITTEN', data, schema: RecoveredConfigJson, text };
  }
  refuseOptions(
    { publicKey, identity, node, rehearsal },
    'needs --vault',
    'Add --vault URL to fetch the config of your backups.',
  );
  if (page === true) {
    const ctx = await loadContext(cli);
    const source = { ...ctx, installations: await readInstallations(ctx) };
    // A pod cannot write beside its config, and whoever wants the page is outside.
    if (detectSetup(ctx).kind === 'chart') {
      const text = await formatRecoveryPage(source);
      const result = { exit: 0, code: 'PRINTED', data: { page: '-', text }, schema: RecoveryPageJson } as const;
      return { ...result, text: text.trimEnd().split('\n'), isDocument: true };
    }
    return writePage(source);
  }
  if (takeOver === true) {
    const data = await takeOverSecondVault(await loadContext(cli));
    return { exit: 0, code: 'WRITTEN', data, schema: TakeOverJson, text: formatTakeOver(data) };
  }
  if (aws === true) {
    const data = await writeAwsProject(createBaseContext(cli), { configFile, protocol });
    return { exit: 0, code: 'WRITTEN', data, schema: NewAwsConfigJson, text: formatAwsConfig(data) };
  }
  if (retained === true) {
    const result = await writeRetainedResourcesIntoConfig(await loadContext(cli));
    const text = formatAdoptedResources(result, configFile);
    const data = { file: result.file, retained: result.retained };
    return { exit: 0, code: 'WRITTEN', data, schema: AdoptedResourcesJson, text };
  }
  if (outputs !== undefined) {
    const { isChanged, ...data } = await writeStackOutputsIntoConfig(createBaseContext(cli), { configFile, outputs });
    const text = formatImportedOutputs(isChanged, configFile);
    return { exit: 0, code: 'WRITTEN', data, schema: StackOutputsJson, text };
  }
  const ctx = createBaseContext(cli);
  const result = await writeExampleProject(ctx, { configFile, protocol });
  const text = formatNewConfig(result, configFile, ctx.formatCommand);
  return { exit: 0, code: 'WRITTEN', data: toNewConfigJson(result), schema: NewConfigJson, text };
}
