import { type Command, Option } from 'commander';
import { AcceptedLossJson, acceptVaultLoss } from '#features/restore/apply/accept-loss.ts';
import { CatchUpJson, type CatchUpRequest, catchUpVault } from '#features/restore/apply/catch-up.ts';
import type { VaultAccess } from '#features/shared/context.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { loadContext } from '../../context.ts';
import { getExitCode, pickWorstExitCode } from '../../exit-codes.ts';
import { formatAcceptedLoss, formatCatchUp } from '../../render/restore/catch-up.ts';

export function define(command: Command, act: HandlerFactory): void {
  command
    .option('--from <copy...>', 'a folder or s3://bucket/prefix; default: the second vault and the members')
    .option('--dry-run', 'verify the copies and show what would be copied, without changing anything')
    .option('--skip-damaged', 'use a damaged copy too, without the files that are missing or have changed')
    .option('--public-key <file...>', 'also trust these signing keys, if the config is older than the copy')
    .addOption(
      new Option('--accept-loss', 'copy nothing, and end the alarm about backups that have left the vault').conflicts([
        'from',
        'skipDamaged',
      ]),
    )
    .action(act<Flags>((cli, flags) => (flags.acceptLoss === true ? runAcceptLoss : runCatchUp)(cli, flags)));
}

interface Flags extends CatchUpRequest, VaultAccess {
  readonly acceptLoss?: boolean;
}

async function runAcceptLoss(cli: CliContext, flags: Flags): Promise<CommandResult> {
  const data = await acceptVaultLoss(await loadContext(cli, flags), flags);
  const result = { exit: 0, data, schema: AcceptedLossJson, text: formatAcceptedLoss(data) } as const;
  if (data.losses.length === 0) return { ...result, code: 'NO_LOSS' };
  return { ...result, code: data.dryRun ? 'LOSS_FOUND' : 'LOSS_ACCEPTED' };
}

async function runCatchUp(cli: CliContext, flags: Flags): Promise<CommandResult> {
  const { errors, ...data } = await catchUpVault(await loadContext(cli, flags), flags);
  const result = { data, schema: CatchUpJson, text: formatCatchUp(data, cli.renderAdvice) };

  if (errors.length > 0) return { ...result, exit: pickWorstExitCode(errors.map(getExitCode)), code: 'COPY_FAILED' };
  if (!data.copies.some(({ state }) => state === 'newer')) return { ...result, exit: 0, code: 'UP_TO_DATE' };
  return { ...result, exit: 0, code: data.dryRun ? 'BEHIND' : 'CAUGHT_UP' };
}
