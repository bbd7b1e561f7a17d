import * as z from 'zod';
import { isSetNode } from '#config/order.ts';
import { formatSetId } from '#core/names.ts';
import { PositionDrop } from '#core/sets/rollback.ts';
import { findNewestSetSeq, readManifestIfIntact, type StoredManifest } from '#vault/logs/manifests.ts';
import { acceptOpenRollbacks, acceptReplacements } from '#vault/sets/rollbacks.ts';
import { listSnapshotSources, type SnapshotSource } from '../../backup/snapshot-sources.ts';
import { requireNamedOrOnlyNode } from '../../shared/config.ts';
import type { Context } from '../../shared/context.ts';
import type { Json } from '../../shared/json.ts';
import { formatCallerName } from '../../shared/requests/caller.ts';
import { readOrWarn } from '../shared/unread.ts';
import { findReplacementSince } from '../survey/replaced-sources.ts';

export const AcceptRollbackJson = z.object({
  node: z.string(),
  /** The backups that were kept, and may now expire. */
  accepted: z.array(z.object({ set: z.string(), drops: z.array(PositionDrop) })),
  /** The databases in RDS that were replaced after the newest backup, `set`. The backups up to that one stay. */
  replaced: z.object({ set: z.string(), drops: z.array(PositionDrop) }).optional(),
});

/**
 * Ends the alarm about a node whose position fell, and lets the last backup from before expire. Also accepts the
 * databases in RDS that were replaced after the newest backup.
 */
export async function acceptRollback(
  ctx: Context,
  request: { readonly node?: string },
): Promise<Json<typeof AcceptRollbackJson>> {
  const config = requireNamedOrOnlyNode(ctx.config, request.node);
  const node = config.name;
  const vault = await ctx.openVault();
  const ports = { vault, clock: ctx.clock };
  const by = formatCallerName(ctx);

  const rollbacks = await acceptOpenRollbacks(ports, node, by);
  const accepted = rollbacks.map(({ seq, drops }) => ({ set: formatSetId(node, seq), drops }));

  const sources = isSetNode(config) ? listSnapshotSources(config) : [];
  const newestSeq = sources.length === 0 ? 0 : await findNewestSetSeq(vault, node);
  const newest = newestSeq === 0 ? undefined : await readManifestIfIntact(vault, node, newestSeq);
  const drops = newest === undefined ? [] : await listReplacements(ctx, newest, sources);
  if (newest === undefined || drops.length === 0) return { node, accepted };

  await acceptReplacements(ports, newest, drops, by);
  return { node, accepted, replaced: { set: formatSetId(node, newestSeq), drops } };
}

/** Only warns if RDS does not answer, because the recorded rollbacks need nothing but the vault. */
async function listReplacements(
  ctx: Context,
  newest: StoredManifest,
  sources: readonly SnapshotSource[],
): Promise<PositionDrop[]> {
  const drops: PositionDrop[] = [];
  for (const source of sources) {
    const query = () => findReplacementSince(ctx, newest.value, source);
    const drop = await readOrWarn(ctx, `whether ${source.id} was replaced after the newest backup`, query);
    if (drop !== undefined) drops.push(drop);
  }
  return drops;
}
