import { isSetNode } from '../../../../config/order.ts';
import { LedgerholdError } from '../../../../core/errors.ts';
import type { RestorePlan } from '../../../../core/restore/plan.ts';
import type { Context } from '../../../shared/context.ts';
import { resolvePostgresSource } from '../../../shared/nodes.ts';
import { formatServerAddress } from '../../apply/destinations.ts';

/** A volume snapshot or pgBackRest backup takes a whole server back. Says so, and stops the other nodes that use it. */
export async function addSharedServerSteps(plan: RestorePlan, ctx: Context): Promise<RestorePlan> {
  const servers = new Set(plan.components.flatMap(({ target }) => (target.kind === 'volume' ? target.server : [])));
  if (servers.size === 0) return plan;
  const others = (await listDatabasesOfOtherNodes(ctx, plan.node)).filter(({ server }) => servers.has(server));
  const stop = others.map(({ node, component, server }) => ({
    run: `# stop ${node}, and restore it too before it starts again: ledgerhold restore plan --node ${node}`,
    why: `its ${component} is on ${server}, and goes back in time with it`,
  }));
  const loses = [...servers].map((server) => `later changes to every other database on ${server}`);
  const deployment = { ...plan.deployment, stop: [...stop, ...plan.deployment.stop] };
  return { ...plan, deployment, loses: [...plan.loses, ...loses] };
}

/** Leaves out those whose address is a secret that cannot be read here. */
async function listDatabasesOfOtherNodes(ctx: Context, restored: string) {
  const found: { node: string; component: string; server: string }[] = [];
  for (const { name: node, components } of ctx.config.nodes.filter(isSetNode)) {
    for (const [component, { postgres }] of Object.entries(components)) {
      if (node === restored || postgres === undefined) continue;
      try {
        // Any database name will do, and spares the command that asks for the real one.
        const server = formatServerAddress(await resolvePostgresSource(ctx, postgres, 'postgres'));
        found.push({ node, component, server });
      } catch (error) {
        if (!(error instanceof LedgerholdError)) throw error;
      }
    }
  }
  return found;
}
