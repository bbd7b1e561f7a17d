import { type Command, Option } from 'commander';
import type { VaultAccess } from '../../../features/shared/context.ts';
import { readChainHistory } from '../../../features/status/history/history.ts';
import { HistoryJson, toHistoryJson } from '../../../features/status/history/json.ts';
import { KaleidoHistoryJson, toKaleidoHistoryJson } from '../../../features/status/history/kaleido-json.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { loadVaultContext } from '../../context.ts';
import { VAULT_OPTION } from '../../options.ts';
import { formatHistory } from '../../render/chain/history.ts';

interface Options extends Pick<VaultAccess, 'vault'> {
  readonly node?: string;
  readonly format?: 'kaleido' | 'jsonl';
}

export function define(command: Command, act: HandlerFactory): void {
  command
    .option('--node <name>', 'the chain, if the vault has several')
    .addOption(new Option('--format <format>', 'print JSON for other programs').choices(['kaleido', 'jsonl']))
    .option(...VAULT_OPTION)
    .action(act<Options>(runHistory));
}

async function runHistory(cli: CliContext, options: Options): Promise<CommandResult> {
  const { format } = options;
  const history = await readChainHistory(await loadVaultContext(cli, options), options);
  const common = { exit: 0, code: history.status, isDocument: format !== undefined } as const;
  if (format === 'kaleido') {
    const data = toKaleidoHistoryJson(history);
    return { ...common, data, schema: KaleidoHistoryJson, text: JSON.stringify(data, undefined, 2).split('\n') };
  }
  const text = format === 'jsonl' ? history.canonical.map((record) => JSON.stringify(record)) : formatHistory(history);
  return { ...common, data: toHistoryJson(history), schema: HistoryJson, text };
}
