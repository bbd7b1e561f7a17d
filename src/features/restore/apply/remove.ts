import * as z from 'zod';
import { listChainCompanionNodes } from '#config/chain/payloads.ts';
import { findNodeInLeftoverName, LeftoverDatabaseJson } from '#core/restore/leftover-databases.ts';
import { requireNamedOrOnlyNode } from '../../shared/config.ts';
import type { Context } from '../../shared/context.ts';
import type { Json } from '../../shared/json.ts';
import { openVault } from '../../shared/vaults.ts';
import { NotLeftOver } from '../shared/errors.ts';
import { dropLeftoverDatabases, type FoundDatabase } from '../shared/leftover-databases.ts';
import { resolveSourcesWithSuperuserLogin } from '../shared/sources.ts';
import { formatRemoveCommand } from '../survey/leftover-databases.ts';
import { prepareNodeWithNewestSetFallback } from '../survey/parts.ts';

export const RemoveJson = z.strictObject({
  databases: z.array(LeftoverDatabaseJson),
  /** The names of the removed copies, if any were named. */
  copies: z.array(z.string()).optional(),
});
export type RemoveResult = Json<typeof RemoveJson>;

/** Drops databases that restores have left. Refuses any other database, and one that is in use. */
export async function dropNamedLeftoverDatabases(
  ctx: Context,
  request: { readonly databases: readonly string[] },
): Promise<RemoveResult> {
  const { config } = ctx;
  const vault = await openVault(config.vault, ctx);
  const nodes = [...config.nodes, ...listChainCompanionNodes(config)].map(({ name }) => name);
  const byNode = Map.groupBy(request.databases, (database) => findNodeInLeftoverName(database, nodes));
  const [unknown] = byNode.get(undefined) ?? [];
  if (unknown !== undefined) throw new NotLeftOver(unknown, 'it is not left over from a known restore');
  const databases: FoundDatabase[] = [];
  for (const [name = '', names] of byNode) {
    const node = await prepareNodeWithNewestSetFallback(ctx, requireNamedOrOnlyNode(config, name), vault);
    const sources = [...(await resolveSourcesWithSuperuserLogin(ctx, node)).values()];
    const { removed, orphans } = await dropLeftoverDatabases(name, names, sources, {
      environment: ctx.childEnv,
      vault,
    });
    databases.push(...removed);
    warnRestoreCannotBeUndone(ctx, orphans);
  }
  return { databases };
}

/** Warns that a restore can no longer be undone, with the command that removes the rest of its old databases. */
function warnRestoreCannotBeUndone(ctx: Context, orphans: readonly FoundDatabase[]): void {
  for (const [set, databases] of Map.groupBy(orphans, (orphan) => orphan.set)) {
    const names = databases.map(({ database }) => database);
    const message = `the restore from ${set} cannot be undone any more, so ${names.join(', ')} is no longer needed: ${formatRemoveCommand(ctx, names)}`;
    ctx.report({ type: 'warning', message });
  }
}
