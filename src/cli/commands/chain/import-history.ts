import type { Command } from 'commander';
import { isChainNode } from '../../../config/order.ts';
import { fileNouns } from '../../../features/backup/chain/backup.ts';
import { importHistory } from '../../../features/backup/chain/import-history.ts';
import { getNode, loadConfig } from '../../../features/shared/config.ts';
import { formatBytes, formatTable } from '../../../features/shared/format.ts';
import { UsageError } from '../../../features/shared/usage-error.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';

interface Options {
  readonly node?: string;
  readonly files: string;
}

export function define(command: Command, act: HandlerFactory): void {
  command
    .argument('<file>', 'the JSON with `history` from the other service')
    .requiredOption('--files <folder>', 'the folder with its files')
    .option('--node <name>', 'where the config has several')
    .action(act<Options>(importHistoryVerb));
}

async function importHistoryVerb(
  shell: CliContext,
  options: Options,
  [file = '']: readonly string[],
): Promise<CommandResult> {
  const loaded = await loadConfig(shell);
  const node = getNode(loaded.config, options.node);
  if (!isChainNode(node)) throw new UsageError(`${node.name} is not a chain`, 'Name a node of protocol ethereum.');
  const { manifest, records, leftOut, vault } = await importHistory(shell, loaded, node, {
    history: file,
    folder: options.files,
  });
  const { value, sha256 } = manifest;
  for (const each of leftOut) shell.warn(`${each} is left out: the history marks it as no part of the chain`);
  const bytes = records.reduce((sum, record) => sum + record.file.size, 0);
  return {
    exit: 0,
    code: 'IMPORTED',
    data: {
      node: value.node,
      seq: value.seq,
      manifest: sha256,
      vault: vault.url,
      head: value.head,
      files: records.map(fileNouns),
      leftOut,
    },
    text: [
      `Imported ${records.length} files as ${value.node}/${value.seq} into ${vault.url}`,
      ...formatTable([
        ['  blocks', `0 to ${value.head?.number ?? 'none'}, each verified, ${formatBytes(bytes)}`],
        ['  head', value.head?.hash ?? ''],
        ['  manifest', sha256],
      ]),
      'The next run of `ledgerhold backup` continues from there.',
    ],
  };
}
