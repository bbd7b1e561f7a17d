import { type Command, InvalidArgumentError } from 'commander';
import { parseConfigWithPlaceholderVault } from '#config/for-deployment.ts';
import { loadConfig } from '#features/shared/config.ts';
import { createContext } from '#features/shared/context.ts';
import { BackupPlanJson, toBackupPlanJson } from '#features/status/plan/json.ts';
import { type BackupPlanRequest, hasFailingNode, planBackups } from '#features/status/plan/plan.ts';
import { Bytes } from '#protocols/schema/values.ts';
import { createBaseContext } from '../../base-context.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { formatBackupPlan } from '../../render/sets/plan.ts';

type Options = Pick<BackupPlanRequest, 'node' | 'prices' | 'size' | 'backupSize'>;

export function define(command: Command, act: HandlerFactory): void {
  command
    .option('--node <name>', 'only this node')
    .option('--prices <file>', 'JSON file with prices in US dollars, which override the built-in ones')
    .option(
      '--size <size>',
      'estimate the cost for this size of each node’s databases or chain, such as 500GB',
      parseSize,
    )
    .option('--backup-size <size>', 'estimate the cost for this size of one backup’s dumps or new blocks', parseSize)
    .action(act<Options>((cli, options) => runBackupPlanCommand(cli, options)));
}

function parseSize(text: string): number {
  const { data: bytes = 0 } = Bytes.safeParse(text);
  if (bytes === 0)
    throw new InvalidArgumentError('it must be a whole number above 0 with a unit, such as 500GB or 2TiB.');
  return bytes;
}

export async function runBackupPlanCommand(
  cli: CliContext,
  options: Options,
  overrides: Pick<BackupPlanRequest, 'dumper'> = {},
): Promise<CommandResult> {
  const ctx = createContext(
    createBaseContext(cli),
    await loadConfig(cli.flags.config, cli, parseConfigWithPlaceholderVault, cli.flags),
  );
  const result = await planBackups(ctx, { ...options, ...overrides });
  return {
    exit: hasFailingNode(result) ? 2 : 0,
    code: hasFailingNode(result) ? 'CANNOT_RUN' : 'PLANNED',
    data: toBackupPlanJson(result),
    schema: BackupPlanJson,
    text: formatBackupPlan(result, cli.renderAdvice),
  };
}
