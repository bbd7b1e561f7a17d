import type { Command } from 'commander';
import {
  type ResumeBackupsRequest,
  ResumedBackupsJson,
  toResumedBackupsJson,
  unblockBackupsAfterRestore,
} from '../../../features/restore/run/resume.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { loadContext } from '../../context.ts';
import { formatResumedBackups } from '../../render/restore/resume.ts';

export function defineResumeBackupsCommand(command: Command, act: HandlerFactory): void {
  command
    .command('resume')
    .description('resume a node’s backups after an abandoned restore of several nodes; changes no database')
    .option('--reuse-address', 'confirm that a replaced address in the config leads to the node’s database again')
    .option('--has-data', 'after a take-over: confirm that the node has all its data without a restore')
    .action(act(runResumeBackups));
}

async function runResumeBackups(cli: CliContext, request: ResumeBackupsRequest): Promise<CommandResult> {
  const ctx = await loadContext(cli);
  const result = await unblockBackupsAfterRestore(ctx, request);
  const exit = result.status === 'RESUMED' ? 0 : 5;
  const text = formatResumedBackups(result, cli.renderAdvice);
  return { exit, code: result.status, data: toResumedBackupsJson(result), schema: ResumedBackupsJson, text };
}
