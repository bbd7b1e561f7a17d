import { type Command, InvalidArgumentError, Option } from 'commander';
import { ACCEPTABLE_HAZARDS } from '#core/restore/objections.ts';
import { AssessedPlanJson, planAssessedRestore } from '#features/checks/restore-plan.ts';
import type { RestorePlanRequest } from '#features/restore/contracts/request.ts';
import { toRestorePlanJson } from '#features/restore/plan/json.ts';
import { assertSetBelongsToNode } from '#features/restore/survey/choose-set.ts';
import type { VaultAccess } from '#features/shared/context.ts';
import { UsageError, warnOfIgnoredOptions } from '#features/shared/usage-error.ts';
import { withoutV8NewSpaceGrowth } from '#io/system/new-space.ts';
import { parseSecondsOption } from '#protocols/schema/values.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { formatRestorePlan } from '../../render/restore/plan.ts';
import { CLIENT_OPTION, NO_CHAIN, pickChainOptions } from './client-options.ts';
import { loadRestoreContext, loadRestoreVaultContext } from './context.ts';

type PlanFlags = RestorePlanRequest & VaultAccess;

const OUTCOMES = {
  planned: { exit: 0, code: 'PLANNED' },
  'repair-needed': { exit: 5, code: 'REPAIR_NEEDED' },
} as const;
export function definePlan(command: Command, act: HandlerFactory): void {
  addChoiceOptions(
    command.command('plan').description('choose a backup or transaction log, and write a plan for its restore'),
  )
    .addOption(
      new Option(
        '--accept <hazard...>',
        'restore the backup of --set despite these hazards; unseen-peers confirms that the sequencers which cannot be read have survived; lost-commits or later-commits chooses where --at stops after a step of a server’s clock',
      ).choices(ACCEPTABLE_HAZARDS),
    )
    .option('--runbook', 'also write the restore as a Markdown runbook, next to the plan; --lost always does')
    .option('--datadir <folder>', 'for a chain: the data directory to use in the printed commands')
    .action(act<PlanFlags>(runRestorePlan));
}

/** The options that say what to restore. */
export const addChoiceOptions = (command: Command, defaultOut = 'restore-<node>-<number>.json'): Command =>
  command
    .option(
      '--lost <part...>',
      'nodes or databases (node/component) that are lost: chooses backups that are consistent with the rest of the config, and writes a plan for each node',
    )
    .option(
      '--at <time>',
      'for databases in RDS or archived by pgBackRest: restore them to this time by their transaction logs, or `latest`; a database that reads from another restored one goes back slightly further',
    )
    .option('--apart <seconds>', 'with --at: how much further that database goes back; default: 60', parseSeconds)
    .option(
      '--timeline <choice...>',
      'with --at: the timeline to follow where pgBackRest’s log has branched, as node/component=number',
    )
    .option(
      '--use <choice...>',
      'for RDS: what a restored database gets, as [COMPONENT:]NEED=VALUE; NEED is subnet-group, security-groups, parameter-group, instance-parameter-group, option-group, instance-class, key or secret; name=old also renames a database that no stack owns',
    )
    .option('--new-names', 'for RDS with --stack: do not give the restored databases the names of the old ones')
    .option(
      '--full',
      'first read every byte of the backup; default: the restore checks them, but `plan --lost` reads them first',
    )
    .option('--with-repairs', 'with --lost: plan the others even if some have no usable backup')
    .option('--out <file>', `the new file for the plan; default: ${defaultOut}; with --lost: the new folder`)
    .addOption(CLIENT_OPTION)
    .option(
      '--survivor <url...>',
      'for a chain: JSON-RPC URL of a surviving node that is not in the config, or a file of its exported blocks',
    )
    .option('--compare <copy...>', 'for a chain: a member’s copy or another vault, which may have newer blocks');

export async function runRestorePlan(
  cli: CliContext,
  { vault, publicKey, record = true, ...request }: PlanFlags,
): Promise<CommandResult> {
  assertSetBelongsToNode(request.node, request.set);
  if (request.apart !== undefined && request.at === undefined) {
    throw new UsageError(
      '--apart needs --at, which restores by transaction logs: backups have their own times',
      'Add --at latest, or leave --apart out.',
    );
  }
  if (request.timeline !== undefined && request.at === undefined)
    throw new UsageError(
      '--timeline needs --at, which restores by transaction logs',
      'Add --at latest, or leave --timeline out.',
    );
  const access = { ...(vault !== undefined && { vault }), ...(publicKey !== undefined && { publicKey }), record };
  const needsConfig = request.at !== undefined || (request.lost !== undefined && vault === undefined);
  const ctx = needsConfig ? await loadRestoreContext(cli, access) : await loadRestoreVaultContext(cli, access);
  const { result, assessment } = await withoutV8NewSpaceGrowth(() => planAssessedRestore(ctx, request));
  if (result.kind !== 'chain')
    warnOfIgnoredOptions(ctx, { ...pickChainOptions(request), datadir: request.datadir }, NO_CHAIN);
  if (result.kind === 'node' || result.kind === 'chain')
    warnOfIgnoredOptions(ctx, { withRepairs: request.withRepairs }, 'this plan is for one node');
  return {
    ...OUTCOMES[result.status],
    data: { ...toRestorePlanJson(result), assessment },
    schema: AssessedPlanJson,
    text: formatRestorePlan(result, cli.flags.verbose === true, cli.renderAdvice),
  };
}

function parseSeconds(text: string): number {
  const seconds = parseSecondsOption(text, 9999);
  if (seconds === undefined)
    throw new InvalidArgumentError('it is a number of seconds up to 9999, or a duration such as 2m.');
  return seconds;
}
