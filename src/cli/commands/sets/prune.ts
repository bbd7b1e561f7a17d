import { type Command, Option } from 'commander';
import { type ForgetRequest, forgetBackups } from '#features/prune/forget.ts';
import { PruneJson, type PruneRequest, type PruneResult, pruneBackups, toPruneJson } from '#features/prune/prune.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { loadContext } from '../../context.ts';
import { getExitCode, pickWorstExitCode } from '../../exit-codes.ts';
import { toFailureJson } from '../../render/failure.ts';
import { formatPruneResult } from '../../render/sets/prune.ts';

type Options = PruneRequest & Partial<ForgetRequest>;

export function define(command: Command, act: HandlerFactory): void {
  command
    .option('--node <name>', 'only this node')
    .option('--dry-run', 'only show what would be removed, and why the rest is kept')
    .option('--damaged', 'also remove damaged backups that are older than an intact one')
    .option(
      '--give-up <backup>',
      'let the last backup of an earlier identity expire, and with it that identity’s keys; may be repeated',
      (backup: string, earlier: string[] | undefined) => [...(earlier ?? []), backup],
    )
    .option(
      '--accept-gap <backups>',
      'accept that these manifests are lost, such as validator-1/1-40, so that retention continues; may be repeated',
      (gap: string, earlier: string[] | undefined) => [...(earlier ?? []), gap],
    )
    .addOption(
      new Option(
        '--forget <name>',
        'remove all backups of a retired node, or one such as validator-1/41, whatever the policy says; may be repeated; a terminal asks first',
      )
        .argParser((name: string, earlier: string[] | undefined) => [...(earlier ?? []), name])
        .conflicts(['node', 'damaged', 'giveUp', 'acceptGap']),
    )
    .action(act<Options>(runPrune));
}

async function runPrune(cli: CliContext, { forget, ...request }: Options): Promise<CommandResult> {
  // Only `--damaged` reads the backups, and takes long enough for progress.
  const showsProgress = cli.flags.verbose === true || request.damaged === true;
  const ctx = await loadContext(showsProgress ? cli : { ...cli, note: () => {} });
  const confirm = cli.ask && ((preview: PruneResult) => confirmForget(cli, preview));
  const result = await (forget ? forgetBackups(ctx, { ...request, forget }, confirm) : pruneBackups(ctx, request));

  const errors = result.nodes.flatMap(({ error }) => error ?? []);
  const exit = pickWorstExitCode(errors.map(getExitCode));
  const mainError = errors.find((error) => getExitCode(error) === exit);
  const successCode = result.dryRun ? 'DRY_RUN' : 'PRUNED';
  return {
    exit,
    code: mainError === undefined ? successCode : toFailureJson(mainError).code,
    data: toPruneJson(result, mainError),
    schema: PruneJson,
    text: formatPruneResult(result, cli.flags.verbose === true, cli.renderAdvice),
  };
}

async function confirmForget(cli: CliContext, preview: PruneResult): Promise<void> {
  const names = preview.nodes.map(({ node }) => node).join(' ');
  const [, ...details] = formatPruneResult(preview, true, cli.renderAdvice);

  const answer = await cli.ask?.([...details, `This cannot be undone. Type ${names} to continue: `].join('\n'));
  if (answer?.trim() !== names) throw new UsageError('nothing was removed', `Run this again, and type ${names}.`);
}
