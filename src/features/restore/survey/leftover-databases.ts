import { tryRead } from '#core/errors.ts';
import { wereReplacedBySameRestore } from '#core/restore/leftover-databases.ts';
import { quoteShellArg } from '#core/text/shell-quote.ts';
import type { Vault } from '#core/vault.ts';
import { hasObjects } from '#vault/access/listing.ts';
import { getHoldsPrefix } from '#vault/layout/layout.ts';
import type { StoredManifest } from '#vault/logs/manifests.ts';
import { requireNamedOrOnlyNode } from '../../shared/config.ts';
import type { BaseContext, Context } from '../../shared/context.ts';
import { type FoundDatabase, listLeftoverDatabases } from '../shared/leftover-databases.ts';
import { prepareNodeWithCapturedNameFallback } from '../shared/prepare-stopped.ts';
import { resolveSourcesWithSuperuserLogin } from '../shared/sources.ts';

/** A leftover database, with the command that removes it. */
export type RemovableDatabase = FoundDatabase & { readonly remove: string };

/**
 * Databases that restores have left on a node's servers. Queries the servers only if the vault shows an earlier restore or
 * drill. `unasked`: why the servers could not be queried.
 */
export async function queryLeftoverDatabases(
  ctx: Context,
  vault: Vault,
  newestManifest: StoredManifest | undefined,
): Promise<{ readonly answer: readonly RemovableDatabase[]; readonly unasked?: string }> {
  const node = newestManifest?.value.node;
  if (node === undefined || !(await hasObjects(vault, getHoldsPrefix(node)))) return { answer: [] };
  const read = await tryRead(async () => {
    const config = requireNamedOrOnlyNode(ctx.config, node);
    const prepared = await prepareNodeWithCapturedNameFallback(ctx, config, vault, newestManifest);
    const sources = [...(await resolveSourcesWithSuperuserLogin(ctx, prepared.node)).values()];
    const found = await listLeftoverDatabases(node, sources, { environment: ctx.childEnv, vault });
    return found.map((each) => {
      const together = found.filter((other) => other === each || wereReplacedBySameRestore(other, each));
      const names = together.map(({ database }) => database);
      return { ...each, remove: formatRemoveCommand(ctx, names) };
    });
  });
  return read.failure === undefined ? { answer: read.value } : { answer: [], unasked: read.failure.message };
}

/** The `restore remove` command for these databases. Adds `--` if a name looks like an option. */
export const formatRemoveCommand = (ctx: BaseContext, databases: readonly string[]): string =>
  [
    ctx.formatCommand(['restore', 'remove']),
    ...(databases.some((name) => name.startsWith('-')) ? ['--'] : []),
    ...databases.map(quoteShellArg),
  ].join(' ');
