import * as z from 'zod';
import { MAX_PAGE_DELAY_MS } from '#core/checks/deadline.ts';
import { readOrElse } from '#core/errors.ts';
import { Instant, toInstant } from '#core/names.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { getProtocol } from '#protocols/registry.ts';
import { createInspector } from '#vault/checks/inspect.ts';
import { readLossClock } from '#vault/checks/loss-clock.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import type { Context } from '../shared/context.ts';
import { listConfiguredCheckedNodes } from './checked-nodes.ts';

/** The latest time at which a node pages without a newer backup, however often its maintenance is renewed. */
export const PageDeadline = z.object({ node: z.string(), at: Instant });
export type PageDeadline = z.infer<typeof PageDeadline>;

/** Earliest first. Leaves out nodes that have no schedule, or whose backups cannot be read. */
export async function readPageDeadlines(ctx: Context, names: readonly string[]): Promise<PageDeadline[]> {
  const vault = await ctx.openVault();
  const all = await listConfiguredCheckedNodes(ctx, undefined, undefined);
  const inspector = createInspector(all, {
    vault,
    network: ctx.config.network,
    now: ctx.clock.now(),
    lookupProtocol: getProtocol,
    readTrust: async () => resolveTrustedKeys(vault, await ctx.readTrustedKeys()),
    // Only the vault is read. A missing snapshot can only make the page come sooner.
    verifySnapshots: async () => [],
    inspectSecret: async () => ({}),
  });
  const selected = all.filter(({ name }) => names.includes(name));
  const deadlines = await mapConcurrent(selected, async (node) => {
    const { overdueAt = Infinity } =
      (await readOrElse(
        async () => readLossClock(node, inspector),
        // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the deadline is a hint for whoever announces maintenance
        () => undefined,
      )) ?? {};
    return overdueAt === Infinity ? [] : [{ node: node.name, at: toInstant(new Date(overdueAt + MAX_PAGE_DELAY_MS)) }];
  });
  return deadlines.flat().sort((a, b) => Date.parse(a.at) - Date.parse(b.at));
}
