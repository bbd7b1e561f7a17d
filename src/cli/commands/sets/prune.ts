import type { Command } from 'commander';
import { PruneJson, type PruneRequest, pruneBackups, toPruneJson } from '../../../features/prune/prune.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { loadContext } from '../../context.ts';
import { getExitCode, pickWorstExitCode } from '../../exit-codes.ts';
import { toFailureJson } from '../../render/failure.ts';
import { formatPruneResult } from '../../render/sets/prune.ts';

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
    .action(act<PruneRequest>(runPrune));
}

async function runPrune(cli: CliContext, request: PruneRequest): Promise<CommandResult> {
  // Only `--damaged` reads the backups, and takes long enough for progress.
  const showsProgress = cli.flags.verbose === true || request.damaged === true;
  const result = await pruneBackups(await loadContext(showsProgress ? cli : { ...cli, note: () => {} }), request);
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
