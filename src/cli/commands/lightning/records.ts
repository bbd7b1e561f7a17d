import type { Command } from 'commander';
import { RecordsJson } from '../../../features/lightning/use-cases/json.ts';
import { exportRecords, type RecordsRequest } from '../../../features/lightning/use-cases/records.ts';
import { createBaseContext } from '../../base-context.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { IDENTITY_OPTION } from '../../options.ts';
import { formatRecords } from '../../render/lightning/results.ts';

export function defineRecords(command: Command, act: HandlerFactory): void {
  command
    .description('export invoices, payments and peers from the vault, as a database that lightningd cannot use')
    .requiredOption('--node <name>', 'the node’s name on the replica')
    .requiredOption('--vault <url>', 'the vault that `ship` writes to')
    .requiredOption(...IDENTITY_OPTION)
    .requiredOption('--to <file>', 'the new file, for sqlite3')
    .action(act(runRecords));
}

async function runRecords(cli: CliContext, request: RecordsRequest): Promise<CommandResult> {
  const records = await exportRecords(createBaseContext(cli), request);
  return { exit: 0, code: 'WRITTEN', data: { ...records }, schema: RecordsJson, text: formatRecords(records) };
}
