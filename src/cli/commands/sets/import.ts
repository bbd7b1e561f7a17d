import type { Command } from 'commander';
import type { DumpFile } from '#features/backup/import/dump-files.ts';
import { type ImportDumpsRequest, importDumps } from '#features/backup/import/import-dumps.ts';
import { SetBackupJson, toSetBackupJson } from '#features/backup/sets/json.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { loadContext } from '../../context.ts';
import { formatSetBackup, formatSetBackupDetails } from '../../render/sets/backup.ts';
import { createCaptureProgress } from '../../render/sets/capture-progress.ts';
import { BACKUP_EXITS } from './backup.ts';

type Options = Pick<ImportDumpsRequest, 'node' | 'dumpedAt'>;

export function define(command: Command, act: HandlerFactory): void {
  command
    .argument('<component=file...>', 'a `pg_dump` file, in any format, for each database of the node')
    .option('--node <name>', 'the node, if the config has several')
    .option('--dumped-at <time>', 'when plain dumps were made; default: the time in the file name, or the file’s mtime')
    .action(act<Options>(runImportDumps));
}

async function runImportDumps(cli: CliContext, options: Options, args: readonly string[]): Promise<CommandResult> {
  const result = await importDumps(await loadContext(cli), {
    ...options,
    files: args.map(parseDumpArgument),
    observeCaptures: async (components) => createCaptureProgress(await cli.progress(components)),
  });
  return {
    exit: BACKUP_EXITS[result.status],
    code: result.status,
    data: toSetBackupJson(result),
    schema: SetBackupJson,
    text: formatSetBackup(result, cli.renderAdvice),
    details: formatSetBackupDetails(result),
  };
}

/** Parses `component=file`. Any other argument gets no component, so the import rejects it and lists the valid ones. */
function parseDumpArgument(argument: string): DumpFile {
  const [, component = '', file = argument] = /^([^=]+)=(.+)$/.exec(argument) ?? [];
  return { component, file };
}
