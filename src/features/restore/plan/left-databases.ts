import { areFromSameRestore } from '../../../core/restore/leftover-databases.ts';
import { quoteShellArg } from '../../../core/shell-quote.ts';
import type { Vault } from '../../../core/vault.ts';
import { getHoldsPrefix } from '../../../vault/layout.ts';
import type { StoredManifest } from '../../../vault/manifests.ts';
import { askedOr } from '../../backup/in-progress.ts';
import { getNode } from '../../shared/config.ts';
import type { BaseContext, Context } from '../../shared/context.ts';
import { type FoundDatabase, findLeftDatabases } from '../apply/left-databases.ts';
import { prepareStopped } from './prepare-stopped.ts';
import { restoreSources } from './sources.ts';

/** A leftover database, with the command that removes it. */
export type Removable = FoundDatabase & { readonly remove: string };

/**
 * Databases that restores have left on a node's servers. Queries the servers only if the vault shows an earlier restore or
 * drill. `unasked`: why the servers could not be queried.
 */
export async function leftOnServers(
  ctx: Context,
  vault: Vault,
  last: StoredManifest | undefined,
): Promise<{ readonly answer: readonly Removable[]; readonly unasked?: string }> {
  if (last === undefined || !(await isAnyIn(vault, getHoldsPrefix(last.value.node)))) return { answer: [] };
  return askedOr(async () => {
    const { node } = await prepareStopped(ctx, getNode(ctx.config, last.value.node), vault, last);
    const sources = [...(await restoreSources(ctx, node)).values()];
    const found = await findLeftDatabases(last.value.node, sources, { environment: ctx.childEnv, vault });
    return found.map((each) => {
      const names = found.filter((other) => other === each || areFromSameRestore(other, each));
      return {
        ...each,
        remove: removeCommand(
          ctx,
          names.map(({ database }) => database),
        ),
      };
    });
  }, []);
}

async function isAnyIn(vault: Vault, prefix: string): Promise<boolean> {
  for await (const _ of vault.list(prefix)) return true;
  return false;
}

/** The `restore remove` command for these databases. Adds `--` if a name looks like an option. */
export const removeCommand = (ctx: BaseContext, databases: readonly string[]): string =>
  [
    ctx.formatCommand(['restore', 'remove']),
    ...(databases.some((name) => name.startsWith('-')) ? ['--'] : []),
    ...databases.map(quoteShellArg),
  ].join(' ');
