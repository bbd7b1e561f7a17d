import { type Command, InvalidArgumentError, Option } from 'commander';
import { ACCEPTABLE_HAZARDS } from '../../../core/restore/choose-set.ts';
import { resolveLostChain } from '../../../features/restore/chain-plan.ts';
import { type PlanFlags, restorePlan } from '../../../features/restore/plan.ts';
import { CLIENT_OPTION } from '../../../features/restore/settings.ts';
import type { HandlerFactory } from '../../command.ts';

export function definePlan(command: Command, act: HandlerFactory): void {
  command
    .command('plan')
    .description('choose a set, and write a plan for its restore')
    .option(
      '--lost <part...>',
      'nodes or databases (node/component) that are lost: chooses what fits with all others of the config, and writes a plan for each node',
    )
    .option(
      '--at <time>',
      'for databases in RDS or archived by pgBackRest: restore them to this time by their transaction logs, or `latest`; sources a little later than their readers',
    )
    .option('--apart <seconds>', 'with --at: how much later; default: 60', seconds)
    .option('--with-repairs', 'with --lost: also if no set fits for some of them')
    .option(
      '--out <file>',
      'the new file for the plan; default: restore-<node>-<number>.json; with --lost: the new folder',
    )
    .addOption(
      new Option('--accept <hazard...>', 'restore the set of --set in spite of this').choices(ACCEPTABLE_HAZARDS),
    )
    .option(
      '--full',
      'first read every byte of the set; default: apply checks them during the restore; --lost always does',
    )
    .option('--runbook', 'also write the restore as a page, beside the plan; --lost always does')
    .addOption(CLIENT_OPTION)
    .option('--datadir <folder>', 'of a chain: the folder in the commands for a restore by hand')
    .option('--survivor <url...>', 'of a chain: JSON-RPC of a surviving node that the config does not name, to compare')
    .option('--compare <copy...>', 'of a chain: a member’s copy or another vault, which may have newer blocks')
    .action(act<PlanFlags>(async (shell, flags) => restorePlan(shell, await resolveLostChain(shell, flags))));
}

function seconds(text: string): number {
  if (!/^\d{1,4}$/.test(text)) throw new InvalidArgumentError('it is a number of seconds.');
  return Number(text);
}
