import { type Command, Option } from 'commander';
import { fileNouns } from '../../../features/backup/chain/backup.ts';
import { UsageError } from '../../../features/shared/usage-error.ts';
import { VAULT_OPTION, type VaultFlag, vaultMeant } from '../../../features/shared/vaults.ts';
import { getCanonicalRecords, type History, readHistory } from '../../../vault/chain/history.ts';
import { listVaultNodes } from '../../../vault/manifests.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { historyText } from '../../render/chain/history.ts';
import { kaleidoHistory } from '../../render/chain/kaleido.ts';

interface Options extends VaultFlag {
  readonly node?: string;
  readonly format?: 'kaleido' | 'jsonl';
}

export function define(command: Command, act: HandlerFactory): void {
  command
    .option('--node <name>', 'where the vault has several chains')
    .addOption(new Option('--format <format>', 'for programs, on stdout').choices(['kaleido', 'jsonl']))
    .option(...VAULT_OPTION)
    .action(act<Options>(history));
}

/** Lists the files of a chain from genesis on. Proves nothing: `verify` does that. */
export async function history(shell: CliContext, options: Options): Promise<CommandResult> {
  const vault = await vaultMeant(shell, options);
  const node = chainNamed(options.node, await listVaultNodes(vault, 'chain'), vault.url);
  const found = await readHistory(vault, node);
  return {
    exit: 0,
    code: found.entries.length === 0 ? 'NO_HISTORY' : 'HISTORY',
    data: nounsOf(node, vault.url, found, options.format),
    text: textOf(node, vault.url, found, options.format),
    isDocument: options.format !== undefined,
  };
}

/** The named chain, else the only one. Rejects for a wrong name, which would look like a chain without files. */
function chainNamed(named: string | undefined, nodes: readonly string[], url: string): string {
  if (named !== undefined && nodes.includes(named)) return named;
  if (named !== undefined && nodes.length > 0) {
    throw new UsageError(`${url} has no chain ${named}`, `It has ${nodes.join(', ')}.`);
  }
  const [only, another] = nodes;
  if (only !== undefined && another === undefined) return only;
  if (only === undefined) {
    throw new UsageError(`${url} has no chain`, 'Back one up first: `ledgerhold backup --node NAME`.');
  }
  throw new UsageError(`${url} has ${nodes.length} chains`, `Name one with --node: ${nodes.join(', ')}.`);
}

function nounsOf(node: string, vault: string, found: History, format: Options['format']): Record<string, unknown> {
  if (format === 'kaleido') return { ...kaleidoHistory(found) };
  const files = found.entries.map(({ record, seq, canonical }) => ({
    seq,
    canonical,
    slot: record.value.slot,
    exportedAt: record.value.exportedAt,
    ...fileNouns(record.value),
  }));
  return { vault, node, head: found.head?.value.head ?? null, files };
}

function textOf(node: string, vault: string, found: History, format: Options['format']): string[] {
  if (format === 'kaleido') return JSON.stringify(kaleidoHistory(found), undefined, 2).split('\n');
  if (format === 'jsonl') return getCanonicalRecords(found).map((record) => JSON.stringify(record));
  return historyText(node, vault, found);
}
