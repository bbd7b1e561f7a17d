import type { Command } from 'commander';
import { checkPositionsAndRecordOutcome } from '../../../features/restore/check.ts';
import { RestoreCheckJson, toRestoreCheckJson } from '../../../features/restore/plan/check/json.ts';
import { readCheckablePlan } from '../../../features/restore/plan-file.ts';
import type { VaultAccess } from '../../../features/shared/context.ts';
import { createBaseContext } from '../../base-context.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { loadContext } from '../../context.ts';
import { formatRestoreCheck } from '../../render/restore/check.ts';
import { parseTolerance, TOLERANCE_OPTION } from './tolerance-option.ts';

interface CheckFlags extends VaultAccess {
  readonly wait?: boolean;
  readonly tolerance?: string;
}

const OUTCOMES = {
  fits: { exit: 0, code: 'FITS' },
  forked: { exit: 1, code: 'FORKED' },
  'not-compared': { exit: 3, code: 'NOT_COMPARED' },
} as const;

export function defineCheck(command: Command, act: HandlerFactory): void {
  command
    .command('check')
    .description('after a restore or a failover: compare all positions, and show what must still be waited for')
    .argument('<plan>', 'the file that `restore plan` or `restore failover` wrote; with --lost, its network.json')
    .option('--wait', 'keep checking until commands can be submitted again')
    .option(...TOLERANCE_OPTION)
    .action(act<CheckFlags>(runRestoreCheck));
}

async function runRestoreCheck(
  cli: CliContext,
  { wait, tolerance, ...access }: CheckFlags,
  [file = '']: readonly string[],
): Promise<CommandResult> {
  const toleranceSeconds = parseTolerance(tolerance);
  const plan = await readCheckablePlan(createBaseContext(cli), file);
  const result = await checkPositionsAndRecordOutcome(await loadContext(cli, access), {
    plan,
    file,
    wait,
    toleranceSeconds,
  });
  return {
    ...OUTCOMES[result.status],
    data: toRestoreCheckJson(result),
    schema: RestoreCheckJson,
    text: formatRestoreCheck(result),
  };
}
