import * as z from 'zod';
import { isSetNode } from '#config/order.ts';
import { requireNamedOrOnlyNode } from '#features/shared/config.ts';
import type { Context } from '#features/shared/context.ts';
import type { Json } from '#features/shared/json.ts';
import { formatCallerName } from '#features/shared/requests/caller.ts';
import { listParticipants } from '#protocols/canton/ingestion.ts';
import { acceptSuspension, openSuspensions } from '#vault/sets/suspensions.ts';

export const AcceptNoPruningJson = z.object({
  node: z.string(),
  /** The participants whose pruning stays off, and since when it is suspended. */
  accepted: z.array(z.object({ component: z.string(), since: z.string() })),
});

/** Ends the warning about a pruning schedule that a recovery has suspended. Changes no database. */
export async function acceptNoPruning(
  ctx: Context,
  request: { readonly node?: string },
): Promise<Json<typeof AcceptNoPruningJson>> {
  const node = requireNamedOrOnlyNode(ctx.config, request.node);
  const ports = { vault: await ctx.openVault(), clock: ctx.clock };
  const findSuspension = openSuspensions(ports.vault);

  const accepted: { component: string; since: string }[] = [];
  for (const component of isSetNode(node) ? listParticipants(node.components) : []) {
    const suspension = await findSuspension(node.name, component);
    if (suspension === undefined || suspension.endedAt !== undefined) continue;

    await acceptSuspension(ports, suspension, formatCallerName(ctx));
    accepted.push({ component, since: suspension.since });
  }
  return { node: node.name, accepted };
}
