import type { Command } from 'commander';
import { CatchUpJson, type CatchUpRequest, catchUpVault } from '../../../features/restore/apply/catch-up.ts';
import type { VaultAccess } from '../../../features/shared/context.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { loadContext } from '../../context.ts';
import { getExitCode, pickWorstExitCode } from '../../exit-codes.ts';
import { formatCatchUp } from '../../render/restore/catch-up.ts';

export function define(command: Command, act: HandlerFactory): void {
  command
    .option('--from <copy...>', 'a folder or s3://bucket/prefix; default: the second vault and the members')
    .option('--dry-run', 'verify the copies and show what would be copied, without changing anything')
    .option('--skip-damaged', 'use a damaged copy too, without the files that are missing or have changed')
    .option('--public-key <file...>', 'also trust these signing keys, if the config is older than the copy')
    .action(act(runCatchUp));
}

async function runCatchUp(cli: CliContext, flags: CatchUpRequest & VaultAccess): Promise<CommandResult> {
  const { errors, ...data } = await catchUpVault(await loadContext(cli, flags), flags);
  const result = { data, schema: CatchUpJson, text: formatCatchUp(data, cli.renderAdvice) };

  if (errors.length > 0) return { ...result, exit: pickWorstExitCode(errors.map(getExitCode)), code: 'COPY_FAILED' };
  if (!data.copies.some(({ state }) => state === 'newer')) return { ...result, exit: 0, code: 'UP_TO_DATE' };
  return { ...result, exit: 0, code: data.dryRun ? 'BEHIND' : 'CAUGHT_UP' };
}
