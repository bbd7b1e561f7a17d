import { isSetNode } from '#config/order.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import { byHand } from '#core/restore/steps.ts';
import type { Context } from '#features/shared/context.ts';
import { resolvePostgresSource } from '#features/shared/nodes.ts';
import type { Step } from '../../contracts/recovery.ts';
import { formatServerAddress } from '../../shared/server-address.ts';
import { readOrWarn } from '../../shared/unread.ts';

const listRestoredServers = ({ components }: RestorePlan): string[] => [
  ...new Set(components.flatMap(({ target }) => (target.kind === 'volume' ? target.server : []))),
];

/** A volume snapshot or pgBackRest backup takes a whole server back, so other nodes than `restored` must stop too. */
export async function buildSharedServerSteps(
  ctx: Context,
  plan: RestorePlan,
  restored: readonly string[],
): Promise<Step[]> {
  const servers = listRestoredServers(plan);
  if (servers.length === 0) return [];
  const others = (await listDatabasesOfOtherNodes(ctx, restored)).filter(({ server }) => servers.includes(server));
  return [...Map.groupBy(others, ({ node }) => node)].map(([node, databases]) => ({
    id: `stop-${node}`,
    title: `Stop ${node}, which shares the server`,
    action: 'person',
    phase: 'stop',
    directions: databases.map(({ component, server }) =>
      byHand(
        `stop ${node}, and restore it too before it starts again: \`ledgerhold restore plan --node ${node}\``,
        `its ${component} is on ${server}, and goes back in time with it`,
      ),
    ),
  }));
}

/** Warns of those whose address is a secret that cannot be read here. */
async function listDatabasesOfOtherNodes(ctx: Context, restored: readonly string[]) {
  const found: { node: string; component: string; server: string }[] = [];
  for (const { name: node, components } of ctx.config.nodes.filter(isSetNode)) {
    for (const [component, { postgres }] of Object.entries(components)) {
      if (restored.includes(node) || postgres === undefined) continue;
      // Any database name will do, and spares the command that asks for the real one.
      const findServer = async () => formatServerAddress(await resolvePostgresSource(ctx, postgres, 'postgres'));
      const server = await readOrWarn(ctx, `whether ${node}/${component} is on a restored volume`, findServer);
      if (server !== undefined) found.push({ node, component, server });
    }
  }
  return found;
}
