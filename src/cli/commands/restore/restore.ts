import { type Command, InvalidArgumentError, Option } from 'commander';
import { CHAIN_HAZARDS } from '../../../core/restore/chain-plan.ts';
import { ACCEPTABLE_HAZARDS } from '../../../core/restore/choose-set.ts';
import { type ApplyFlags, restoreApply } from '../../../features/restore/apply.ts';
import { type ApproveFlags, restoreApprove } from '../../../features/restore/approve.ts';
import { type AwaitDedupFlags, restoreAwaitDedup } from '../../../features/restore/await-dedup.ts';
import { resolveLostChain } from '../../../features/restore/chain-plan.ts';
import { type CheckFlags, restoreCheck } from '../../../features/restore/check.ts';
import { type FailoverFlags, restoreFailover } from '../../../features/restore/failover.ts';
import { type OnlyFlags, restoreOnly } from '../../../features/restore/one-component.ts';
import { withFenced } from '../../../features/restore/plan/statement.ts';
import { TOLERANCE_OPTION } from '../../../features/restore/plan/tolerance.ts';
import { type PlanFlags, restorePlan } from '../../../features/restore/plan.ts';
import { restoreRemove } from '../../../features/restore/remove.ts';
import { type ResumeFlags, restoreResume } from '../../../features/restore/resume.ts';
import { BINARY_OPTION, CLIENT_OPTION, GENESIS_OPTION } from '../../../features/restore/settings.ts';
import { restoreUsers, type UsersFlags } from '../../../features/restore/users.ts';
import { IDENTITY_OPTION, PUBLIC_KEY_OPTION } from '../../../features/shared/trust.ts';
import { VAULT_OPTION } from '../../../features/shared/vaults.ts';
import type { HandlerFactory } from '../../command.ts';

/** Options here also work for `plan` and `apply`. */
export function define(command: Command, act: HandlerFactory): void {
  withFenced(command)
    .option(
      '--look-only',
      'unpack a stored state without proof that the old node is stopped: no node may start with it',
    )
    .option('--only <component>', 'only this component; with plan: refused if that would fork the node')
    .option(
      '--to <file|time|folder>',
      'the file for --only, or the new folder for a stored state; with plan: the latest time of the set, such as 2026-11-21T08:00, by default in the config’s time zone; with apply of a chain: a new data directory',
    )
    .option('--set <set>', 'node/number, a number, a slot, or latest; default: the newest good one')
    .option('--node <name>', 'where there are several')
    .option(...IDENTITY_OPTION)
    .option(...VAULT_OPTION)
    .option(...PUBLIC_KEY_OPTION)
    .option(...GENESIS_OPTION)
    .option(...BINARY_OPTION)
    .action(act<OnlyFlags>(restoreOnly));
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
  withFenced(
    command
      .command('apply')
      .description('carry out a plan; after an interruption, run it again to continue')
      .argument('<plan>', 'the file that `restore plan` wrote'),
  )
    .option('--dry-run', 'check everything, show the steps, and change nothing')
    .option('--undo', 'undo the restore: the old databases get their names back')
    .addOption(new Option('--accept <hazard...>', 'of a chain: restore in spite of this').choices(CHAIN_HAZARDS))
    .action(act<ApplyFlags>(restoreApply));
  command
    .command('approve')
    .description('agree to a plan that somebody else will apply, if `restore.people` of the config wants that')
    .argument('<plan>', 'the file that `restore plan` wrote')
    .action(act<ApproveFlags>(restoreApprove));
  command
    .command('check')
    .description(
      'after a restore of several nodes, or a failover: compare all positions, and show what must still be waited for',
    )
    .argument('<plan>', 'the network.json that `restore plan --lost` wrote, or the file of `restore failover`')
    .option('--wait', 'until commands can be submitted again')
    .option(...TOLERANCE_OPTION)
    .action(act<CheckFlags>(restoreCheck));
  command
    .command('resume')
    .description('let the backups of a node go on after a restore of several nodes was given up; changes no database')
    .option('--reuse-address', 'your word that a replaced address in the config leads to the node’s database again')
    .action(act<ResumeFlags>(restoreResume));
  withFenced(command.command('failover'))
    .description('after the loss of a site: whether its standbys can take over without a fork, and how')
    .option(
      '--lost <part...>',
      'nodes or databases (node/component) that move; default: all whose standby the config names',
    )
    .option('--out <file>', 'the new file for the plan; default: failover-<network>-<time>.json')
    .action(act<FailoverFlags>(restoreFailover));
  command
    .command('users')
    .description('create the users, rights and parties that a restored Canton participant lacks; changes no others')
    .option('--dry-run', 'compare, and change nothing')
    .option('--caught-up', 'before Canton 3.6: your word that it has caught up, so that parties are created too')
    .action(act<UsersFlags>(restoreUsers));
  command
    .command('await-dedup')
    .description('wait until a restored Canton participant knows again which commands it has had')
    .option('--stopped <time>', 'when the old participant was stopped, such as 2026-11-21T08:00; default: now')
    .option(...TOLERANCE_OPTION)
    .action(act<AwaitDedupFlags>(restoreAwaitDedup));
  command
    .command('remove')
    .description('remove databases that restores have left, as `status` lists them')
    .argument('<database...>', 'their names')
    .action(act(restoreRemove));
}

function seconds(text: string): number {
  if (!/^\d{1,4}$/.test(text)) throw new InvalidArgumentError('it is a number of seconds.');
  return Number(text);
}
