import type { Command } from 'commander';
import {
  exportDatabaseForInspection,
  RecordsJson,
  type RecordsRequest,
} from '../../../features/lightning/use-cases/records.ts';
import { createBaseContext } from '../../base-context.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { IDENTITY_OPTION } from '../../options.ts';
import { formatRecordsExportedMessage } from '../../render/lightning/results.ts';

export function defineExportRecordsCommand(command: Command, act: HandlerFactory): void {
  command
    .description('export invoices, payments and peers from the vault, as a database that lightningd cannot use')
    .requiredOption('--node <name>', 'the node’s name on the replica')
    .requiredOption('--vault <url>', 'the vault that `ship` writes to')
    .requiredOption(...IDENTITY_OPTION)
    .requiredOption('--to <file>', 'the SQLite file to create')
    .action(act(runExportRecords));
}

async function runExportRecords(cli: CliContext, request: RecordsRequest): Promise<CommandResult> {
  const records = await exportDatabaseForInspection(createBaseContext(cli), request);
  return {
    exit: 0,
    code: 'WRITTEN',
    data: { ...records },
    schema: RecordsJson,
    text: formatRecordsExportedMessage(records),
  };
}
