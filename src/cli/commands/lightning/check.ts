import type { Command } from 'commander';
import { checkBeforeStart } from '../../../features/lightning/use-cases/check.ts';
import { StartCheckJson, toStartCheckJson } from '../../../features/lightning/use-cases/json.ts';
import { createBaseContext } from '../../base-context.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { formatStartCheck } from '../../render/lightning/results.ts';
import { LIGHTNINGD_ARGUMENTS } from './options.ts';

export function definePreStartCheckCommand(command: Command, act: HandlerFactory): void {
  command
    .description('before lightningd starts, check that every change to its database will be replicated')
    .option('--rows', 'compare every row with the newest database of the replica, which can take minutes')
    .argument(...LIGHTNINGD_ARGUMENTS)
    .action(act(runPreStartCheck));
}

async function runPreStartCheck(
  cli: CliContext,
  flags: { rows?: boolean },
  args: readonly string[],
): Promise<CommandResult> {
  const check = await checkBeforeStart(createBaseContext(cli), { ...flags, args });
  const exit = check.status === 'GUARDED' ? 0 : 1;
  return {
    exit,
    code: check.status,
    data: toStartCheckJson(check),
    schema: StartCheckJson,
    text: formatStartCheck(check),
  };
}
