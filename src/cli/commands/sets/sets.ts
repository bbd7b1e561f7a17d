import type { Command } from 'commander';
import type { VaultAccess } from '#features/shared/context.ts';
import { listChainBackups } from '#features/status/history/backups.ts';
import { SetListJson, toSetListJson } from '#features/status/sets/json.ts';
import { isColdSet, isDataGone, listVaultSets, type SetList } from '#features/status/sets/list.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { loadVaultContext } from '../../context.ts';
import { getExitCode, KIND_EXIT_CODES, pickWorstExitCode } from '../../exit-codes.ts';
import { PUBLIC_KEY_OPTION, VAULT_OPTION } from '../../options/options.ts';
import { buildChainBackupTable } from '../../render/chain/history.ts';
import { type BackupTable, formatBackupLines, layOutBackupTable } from '../../render/sets/backup-table.ts';
import { buildSetTable, shortenKeepReasons } from '../../render/sets/sets.ts';
import { getSignatureExitCode } from './signature-exit.ts';

interface Options extends VaultAccess {
  readonly node?: string;
  readonly kept?: boolean;
}

export function define(command: Command, act: HandlerFactory): void {
  command
    .option('--node <name>', 'only this node')
    .option('--kept', 'only backups that have not expired')
    .option(...VAULT_OPTION)
    .option(...PUBLIC_KEY_OPTION)
    .action(act<Options>(runListSets));
}

async function runListSets(cli: CliContext, options: Options): Promise<CommandResult> {
  const ctx = await loadVaultContext(cli, options);
  const list = await listVaultSets(ctx, options);
  const chains = list.sets.length > 0 || cli.flags.json ? [] : list.chains;
  const histories = await Promise.all(chains.map((node) => listChainBackups(ctx, node)));
  const exits = list.sets.flatMap((set) => {
    if (!('fault' in set)) return getSignatureExitCode(set.signature);
    return isColdSet(set) ? [] : getExitCode(set.fault);
  });
  if (list.sets.some((set) => !('fault' in set) && isDataGone(set))) exits.push(KIND_EXIT_CODES.violation);

  const buildTable = (shown: SetList): BackupTable =>
    buildChainBackupTable(histories, cli.renderAdvice) ?? buildSetTable(shown, options.node, cli.renderAdvice);
  return {
    exit: pickWorstExitCode(exits),
    code: list.status,
    data: toSetListJson(list),
    schema: SetListJson,
    text: formatBackupLines(buildTable(list), cli.clock.now()),
    terminal: ({ columns }) =>
      layOutBackupTable(buildTable(cli.flags.verbose ? list : shortenKeepReasons(list)), columns),
  };
}
