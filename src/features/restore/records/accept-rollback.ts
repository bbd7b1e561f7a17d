import { hostname } from 'node:os';
import * as z from 'zod';
import { formatSetId } from '../../../core/names.ts';
import { PositionDrop } from '../../../core/sets/rollback.ts';
import { acceptOpenRollbacks } from '../../../vault/sets/rollbacks.ts';
import { requireNamedOrOnlyNode } from '../../shared/config.ts';
import type { Context } from '../../shared/context.ts';
import type { Json } from '../../shared/json.ts';

export const AcceptRollbackJson = z.object({
  node: z.string(),
  /** The backups that were kept, and may now expire. */
  accepted: z.array(z.object({ set: z.string(), drops: z.array(PositionDrop) })),
});

/** Ends the alarm about a node whose position fell, and lets the last backup from before expire. */
export async function acceptRollback(
  ctx: Context,
  request: { readonly node?: string },
): Promise<Json<typeof AcceptRollbackJson>> {
  const node = requireNamedOrOnlyNode(ctx.config, request.node).name;
  const ports = { vault: await ctx.openVault(), clock: ctx.clock };
  const rollbacks = await acceptOpenRollbacks(ports, node, `${ctx.actor}@${hostname()}`);
  return { node, accepted: rollbacks.map(({ seq, drops }) => ({ set: formatSetId(node, seq), drops })) };
}
