import { type Command, Option } from 'commander';
import { Reason } from '#core/sets/manifest.ts';
import { hasLocalRetention } from '#features/backup/back-up-node.ts';
import { NodeBackupJson, toNodeBackupJson } from '#features/backup/json.ts';
import type { CaptureOptions, SetBackupStatus } from '#features/backup/sets/backup.ts';
import { backUpAfterMakingRoom } from '#features/prune/make-room.ts';
import { parseSlot } from '#features/shared/nodes.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { loadContext } from '../../context.ts';
import type { ExitCode } from '../../exit-codes.ts';
import { formatNodeBackup, formatNodeBackupDetails } from '../../render/sets/backup.ts';
import { createCaptureProgress } from '../../render/sets/capture-progress.ts';

interface Options {
  readonly node?: string;
  readonly slot?: string;
  readonly reason: Reason;
}

export const BACKUP_EXITS: Readonly<Record<SetBackupStatus, ExitCode>> = {
  SEALED: 0,
  ALREADY_SEALED: 0,
  SEALED_UNPROVEN: 3,
  SEALED_WITHOUT_IDENTITIES: 4,
  SEALED_INCOMPLETE: 4,
};

const RETENTION_HINT = 'Old backups are removed by `ledgerhold prune` or `serve`, not by this command.';

export function define(command: Command, act: HandlerFactory): void {
  command
    .option('--node <name>', 'the node, if the config has several')
    .option('--slot <time>', 'the scheduled time of the run, or an id; default: now')
    .addOption(
      new Option('--reason <reason>', 'recorded with the backup; only manual and schedule backups expire')
        .choices(Reason.options)
        .default('manual'),
    )
    .action(act<Options>((cli, options) => runBackupCommand(cli, options)));
}

/** Runs `ledgerhold backup`. The demo passes its own dumper in `overrides`. */
export async function runBackupCommand(
  cli: CliContext,
  options: Options,
  overrides: Pick<CaptureOptions, 'dumper'> = {},
): Promise<CommandResult> {
  const startedAt = performance.now();
  const ctx = await loadContext(cli);
  const result = await backUpAfterMakingRoom(ctx, {
    node: options.node,
    slot: options.slot === undefined ? undefined : parseSlot(options.slot, ctx.config.timeZone),
    reason: options.reason,
    observeCaptures: async (components) => createCaptureProgress(await cli.progress(components)),
    ...overrides,
  });
  const { vault, manifest, outcome } = result.kind === 'set' ? result.set : result.chain;
  const isFirst = outcome === 'sealed' && manifest.value.seq === 1;
  const firstHint = `This is its first backup in ${vault.url}. If you expected earlier ones, check whether the vault was moved or deleted.`;
  return {
    exit: BACKUP_EXITS[result.status],
    code: result.status,
    data: toNodeBackupJson(result),
    schema: NodeBackupJson,
    text: [
      ...formatNodeBackup(result, performance.now() - startedAt, cli.renderAdvice),
      ...(isFirst ? [firstHint] : hasLocalRetention(ctx, options.node) ? [cli.renderAdvice(RETENTION_HINT)] : []),
    ],
    details: formatNodeBackupDetails(result),
  };
}
