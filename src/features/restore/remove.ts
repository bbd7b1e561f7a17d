import * as z from 'zod';
import { getPayloadNodes } from '../../config/payloads.ts';
import { findNewestSetSeq, readManifest } from '../../vault/manifests.ts';
import { getNode } from '../shared/config.ts';
import type { Context } from '../shared/context.ts';
import type { Json } from '../shared/json.ts';
import { openVault } from '../shared/vaults.ts';
import { NotLeftOver } from './apply/errors.ts';
import { type FoundDatabase, removeLeftDatabases } from './apply/left-databases.ts';
import { removeCommand } from './plan/left-databases.ts';
import { prepareStopped } from './plan/prepare-stopped.ts';
import { restoreSources } from './plan/sources.ts';

export interface RemoveRequest {
  readonly databases: readonly string[];
}

export const RemoveJson = z.strictObject({
  databases: z.array(
    z.strictObject({
      database: z.string(),
      kind: z.enum(['unfinished', 'before', 'taken-back']),
      set: z.string(),
      plan: z.string().nullable(),
      at: z.string().nullable(),
      removable: z.boolean(),
      when: z.string(),
      server: z.string(),
      bytes: z.number().nullable(),
    }),
  ),
});
export type RemoveResult = Json<typeof RemoveJson>;

/** Drops databases that restores have left. Refuses any other database, and one that is in use. */
export async function removeLeftovers(ctx: Context, request: RemoveRequest): Promise<RemoveResult> {
  const { config } = ctx;
  const vault = await openVault(config.vault, ctx.path);
  const nodes = [...config.nodes, ...getPayloadNodes(config)].map(({ name }) => name);
  // A restore puts the node's name into the names of the databases that it leaves.
  const byNode = Map.groupBy(request.databases, (database) => nodes.find((node) => database.includes(`_${node}-`)));
  const [unknown] = byNode.get(undefined) ?? [];
  if (unknown !== undefined) throw new NotLeftOver(unknown, 'no restore of a node of this config has left it');
  const databases: FoundDatabase[] = [];
  for (const [name = '', names] of byNode) {
    const newest = await readManifest(vault, name, await findNewestSetSeq(vault, name));
    const { node } = await prepareStopped(ctx, getNode(config, name), vault, newest);
    const sources = [...(await restoreSources(ctx, node)).values()];
    const { removed, orphans } = await removeLeftDatabases(name, names, sources, { environment: ctx.childEnv, vault });
    databases.push(...removed);
    reportOrphans(ctx, orphans);
  }
  return { databases };
}

/** Warns that a restore can no longer be undone, with the command that removes the rest of its old databases. */
function reportOrphans(ctx: Context, orphans: readonly FoundDatabase[]): void {
  for (const [set, databases] of Map.groupBy(orphans, (orphan) => orphan.set)) {
    const names = databases.map(({ database }) => database);
    const message = `the restore from ${set} cannot be undone any more, so ${names.join(', ')} is of no use: ${removeCommand(ctx, names)}`;
    ctx.report({ type: 'warning', message });
  }
}
