import type { Command } from 'commander';
import type { Vault } from '../../../core/vault.ts';
import { signaturesExit, signaturesOf } from '../../../features/backup/signatures.ts';
import { PUBLIC_KEY_OPTION, type TrustFlags } from '../../../features/shared/trust.ts';
import { VAULT_OPTION, vaultMeant } from '../../../features/shared/vaults.ts';
import { isReadable, listSets, listVaultNodes, type StoredSet, type UnreadableSet } from '../../../vault/manifests.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { getExitCode, pickWorstExitCode } from '../../exit-codes.ts';
import { noSetsText, setBrief, setsText, unreadableBrief } from '../../render/sets/sets.ts';

interface Options extends TrustFlags {
  readonly node?: string;
}

export function define(command: Command, act: HandlerFactory): void {
  command
    .option('--node <name>', 'only this node')
    .option(...VAULT_OPTION)
    .option(...PUBLIC_KEY_OPTION)
    .action(act<Options>(sets));
}

export async function sets(shell: CliContext, options: Options): Promise<CommandResult> {
  const vault = await vaultMeant(shell, options);
  const found = await setsIn(vault, options.node === undefined ? await listVaultNodes(vault) : [options.node]);
  const signatures = await signaturesOf(shell, options, vault, found.filter(isReadable));
  const faults = found.flatMap((set) => (isReadable(set) ? [] : [getExitCode(set.fault)]));
  const exit = pickWorstExitCode([signaturesExit(signatures), ...faults]);
  const brief = (set: StoredSet | UnreadableSet) =>
    isReadable(set) ? setBrief(set, signatures?.get(set.id)) : unreadableBrief(set);
  return {
    exit,
    code: exit === 1 ? 'DAMAGED' : found.length === 0 ? 'NO_SETS' : 'SETS',
    data: { vault: vault.url, sets: found.map(brief) },
    text:
      found.length === 0
        ? noSetsText(vault.url, await listVaultNodes(vault, 'chain'))
        : setsText(found, vault.url, shell.clock.now(), signatures),
  };
}

async function setsIn(vault: Vault, nodes: readonly string[]): Promise<(StoredSet | UnreadableSet)[]> {
  const found: (StoredSet | UnreadableSet)[] = [];
  for (const node of nodes) for await (const set of listSets(vault, node)) found.push(set);
  return found;
}
