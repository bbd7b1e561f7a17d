import { type Command, Option } from 'commander';
import { type LedgerHistory, LedgerHistoryJson } from '#core/history/json.ts';
import type { VaultAccess } from '#features/shared/context.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import { findDefaultLedgerNode } from '#features/status/history/default-node.ts';
import { readChainHistory } from '#features/status/history/history.ts';
import { HistoryJson, toHistoryJson } from '#features/status/history/json.ts';
import { KaleidoHistoryJson, toKaleidoHistoryJson } from '#features/status/history/kaleido-json.ts';
import { readLedgerHistory } from '#features/status/history/ledger.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { loadVaultContext } from '../../context.ts';
import { PUBLIC_KEY_OPTION, VAULT_OPTION } from '../../options/options.ts';
import { formatHistory } from '../../render/chain/history.ts';
import { formatBackupRanges, formatFoundOffset, formatLedgerHistory } from '../../render/sets/history.ts';

interface Options extends Pick<VaultAccess, 'vault' | 'publicKey'> {
  readonly node?: string;
  readonly offset?: string;
  readonly format?: 'kaleido' | 'jsonl';
}

export function define(command: Command, act: HandlerFactory): void {
  command
    .option('--node <name>', 'a Canton or Splice node, or a chain (default: the only chain, else the only such node)')
    .option('--offset <offset>', 'name the backup that has this offset of a participant')
    .addOption(
      new Option('--format <format>', 'print a chain’s files as JSON for other programs').choices(['kaleido', 'jsonl']),
    )
    .option(...VAULT_OPTION)
    .option(...PUBLIC_KEY_OPTION)
    .action(act<Options>(runHistory));
}

export async function runHistory(cli: CliContext, options: Options): Promise<CommandResult> {
  const { offset, format } = options;
  const ctx = await loadVaultContext(cli, options);
  const node = options.node ?? (await findDefaultLedgerNode(ctx, options));
  const ofLedger = node === undefined ? undefined : await readLedgerHistory(ctx, { node, offset });
  if (ofLedger !== undefined) return toLedgerResult(cli, ofLedger, options);
  if (offset !== undefined)
    throw new UsageError(
      '--offset needs the backups of a Canton or Splice node',
      '`ledgerhold list` shows all backups.',
    );
  const history = await readChainHistory(ctx, options);
  const common = { exit: 0, code: history.status, isDocument: format !== undefined } as const;
  if (format === 'kaleido') {
    const data = toKaleidoHistoryJson(history);
    return { ...common, data, schema: KaleidoHistoryJson, text: JSON.stringify(data, undefined, 2).split('\n') };
  }
  const text = format === 'jsonl' ? history.canonical.map((record) => JSON.stringify(record)) : formatHistory(history);
  return { ...common, data: toHistoryJson(history), schema: HistoryJson, text };
}

function toLedgerResult({ renderAdvice }: CliContext, history: LedgerHistory, options: Options): CommandResult {
  const { offset, format } = options;
  if (format !== undefined) throw new UsageError('--format is only for chains', 'Use --json.');
  const common = { data: history, schema: LedgerHistoryJson, details: formatBackupRanges(history) };
  if (offset === undefined)
    return { ...common, exit: 0, code: 'LEDGER_HISTORY', text: formatLedgerHistory(history, renderAdvice) };
  const isFound = (history.found?.length ?? 0) > 0;
  const text = formatFoundOffset(history, offset, renderAdvice);
  return { ...common, exit: isFound ? 0 : 1, code: isFound ? 'OFFSET_FOUND' : 'OFFSET_NOT_FOUND', text };
}
