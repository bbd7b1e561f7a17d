import type { Command } from 'commander';
import { signaturesExit, signaturesOf } from '../../../features/backup/signatures.ts';
import { refuseMixed, withOwnNode } from '../../../features/restore/plan/choose-set.ts';
import { PUBLIC_KEY_OPTION, type TrustFlags } from '../../../features/shared/trust.ts';
import { VAULT_OPTION, vaultMeant } from '../../../features/shared/vaults.ts';
import { findSet, listVaultNodes, readReceipts } from '../../../vault/manifests.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { showNouns, showText } from '../../render/sets/show.ts';

interface Options extends TrustFlags {
  readonly node?: string;
}

export function define(command: Command, act: HandlerFactory): void {
  command
    .argument('<set>', 'node/number, a number, a slot, or latest')
    .option('--node <name>', 'if the vault has several nodes')
    .option(...VAULT_OPTION)
    .option(...PUBLIC_KEY_OPTION)
    .action(act<Options>(show));
}

export async function show(
  shell: CliContext,
  options: Options,
  [wanted = 'latest']: readonly string[],
): Promise<CommandResult> {
  refuseMixed(options.node, wanted);
  const vault = await vaultMeant(shell, options);
  const { node } = await withOwnNode(shell, options, await listVaultNodes(vault));
  const set = await findSet(vault, wanted, node);
  const receipts = new Map<string, Awaited<ReturnType<typeof readReceipts>>>();
  for (const { component, start, end } of set.manifest.value.components) {
    receipts.set(component, await readReceipts(vault, { start: start.key, end: end.key }));
  }
  const signatures = await signaturesOf(shell, options, vault, [set]);
  const signature = signatures?.get(set.id);
  return {
    exit: signaturesExit(signatures),
    code: 'SET',
    data: showNouns(set, receipts, signature),
    text: showText(set, receipts, shell.clock.now(), signature),
  };
}
