import { type Command, Option } from 'commander';
import { RESTORE_SOURCES } from '../../../features/lightning/restore/decide.ts';
import { DatabaseRestoreJson, toDatabaseRestoreJson } from '../../../features/lightning/use-cases/json.ts';
import { type DatabaseRestoreRequest, restoreDatabase } from '../../../features/lightning/use-cases/restore.ts';
import { createBaseContext } from '../../base-context.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { VAULT_OPTION } from '../../options.ts';
import { formatDatabaseRestore } from '../../render/lightning/results.ts';
import { LIGHTNINGD_ARGUMENTS } from './options.ts';

type Flags = Omit<DatabaseRestoreRequest, 'args'>;

const EXITS = { RESTORED: 0, PLACE_AWAY: 3, CLOSE_ONLY: 5 } as const;

export function defineRestore(command: Command, act: HandlerFactory): void {
  command
    .description('restore the newest database on a new machine, or nothing: an older one would lose channel funds')
    .option(VAULT_OPTION[0], 'the vault that `ship` writes to; it is checked for newer changes too')
    .option('--spool <folder>', 'the old node’s current `ledgerhold-spool`, if any (default: next to the new database)')
    .addOption(new Option('--lost <place...>', 'a source that is lost for good').choices(RESTORE_SOURCES))
    .argument(...LIGHTNINGD_ARGUMENTS)
    .action(act(runRestore));
}

async function runRestore(cli: CliContext, flags: Flags, args: readonly string[]): Promise<CommandResult> {
  const result = await restoreDatabase(createBaseContext(cli), { ...flags, args });
  const data = toDatabaseRestoreJson(result);
  const text = formatDatabaseRestore(result, args);
  return { exit: EXITS[result.status], code: result.status, data, schema: DatabaseRestoreJson, text };
}
