import type { Command } from 'commander';
import { checkBeforeStart } from '../../../features/lightning/use-cases/check.ts';
import { StartCheckJson, toStartCheckJson } from '../../../features/lightning/use-cases/json.ts';
import { createBaseContext } from '../../base-context.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { formatStartCheck } from '../../render/lightning/results.ts';
import { LIGHTNINGD_ARGUMENTS, parseWholeSeconds } from './options.ts';

export function definePreStartCheckCommand(command: Command, act: HandlerFactory): void {
  command
    .description('before lightningd starts, bring its database up to date, and check that it will be replicated')
    .option('--rows', 'compare every row with the newest database of the replica, which can take minutes')
    .option('--wait <seconds>', 'how long to wait for an unreachable replica', parseWholeSeconds, 30)
    .argument(...LIGHTNINGD_ARGUMENTS)
    .action(act(runPreStartCheck));
}

async function runPreStartCheck(
  cli: CliContext,
  flags: { rows?: boolean; wait: number },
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
