import type { Command } from 'commander';
import { ImportedHistoryJson, toImportedHistoryJson } from '#features/backup/import/history-json.ts';
import { importHistory } from '#features/backup/import/import-history.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { loadContext } from '../../context.ts';
import { formatChainBackupDetails, formatImportedHistory } from '../../render/chain/backup.ts';

interface Options {
  readonly node?: string;
  readonly files: string;
}

export function define(command: Command, act: HandlerFactory): void {
  command
    .argument('<file>', 'the other service’s JSON file with the `history` list')
    .requiredOption('--files <folder>', 'the folder with the block files that it lists')
    .option('--node <name>', 'the node, if the config has several')
    .action(act<Options>(runImportHistory));
}

async function runImportHistory(
  cli: CliContext,
  { node, files }: Options,
  [historyFile = '']: readonly string[],
): Promise<CommandResult> {
  const result = await importHistory(await loadContext(cli), { node, historyFile, folder: files });
  return {
    exit: 0,
    code: 'IMPORTED',
    data: toImportedHistoryJson(result),
    schema: ImportedHistoryJson,
    text: formatImportedHistory(result, cli.renderAdvice),
    details: formatChainBackupDetails(result),
  };
}
