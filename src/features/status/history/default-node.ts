import { findArchivedNode } from '#core/sets/archive.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { hasHistory } from '#vault/history/read.ts';
import { listVaultSubfolderNames } from '#vault/logs/manifests.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';
import type { VaultContext } from '../../shared/context.ts';
import { UsageError } from '../../shared/usage-error.ts';

/**
 * The vault's only node with a participant or sequencer. Undefined if there is none, or if the request is about a chain:
 * the vault has one, and no `offset` is given. Rejects with `UsageError` if there are several.
 */
export async function findDefaultLedgerNode(
  ctx: VaultContext,
  { offset }: { readonly offset?: string | undefined },
): Promise<string | undefined> {
  const vault = await ctx.openVault();
  const isAboutChain = offset === undefined && (await listVaultSubfolderNames(vault, 'chain')).length > 0;
  if (isAboutChain) return undefined;

  const names: readonly string[] = await listVaultSubfolderNames(vault);
  const candidates = await mapConcurrent(names, async (name) => {
    const newest = await findNewestManifest(vault, name);
    // The history of a node in RDS refers to its archive.
    const source = newest && findArchivedNode(newest);
    const isArchiveOfOther = source !== undefined && names.includes(source);
    return hasHistory(newest) && !isArchiveOfOther ? [name] : [];
  });

  const nodes = candidates.flat();
  if (nodes.length <= 1) return nodes[0];
  throw new UsageError(
    `${vault.url} has the history of ${nodes.length} nodes`,
    `Name one with --node: ${nodes.join(', ')}.`,
  );
}
