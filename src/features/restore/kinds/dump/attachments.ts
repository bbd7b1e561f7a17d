import { tryRead } from '#core/errors.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import type { Context } from '#features/shared/context.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { ignoreGoneDatabase } from '#io/postgres/failures.ts';
import { withDatabaseServer } from '#io/postgres/servers/database-server.ts';
import { resolvePlanSources } from '../../shared/sources.ts';
import { readOrWarn, retryUnread } from '../../shared/unread.ts';

/**
 * Resolves to the losses of a plan that stay with its old databases, and warns of what could make their swap fail.
 * A plan needs no server that answers.
 */
export async function reportAttachments(ctx: Context | undefined, plan: RestorePlan): Promise<string[]> {
  const replaced = plan.components.flatMap(({ component, target }) =>
    target.kind === 'database' ? { component, database: target.database } : [],
  );
  if (ctx === undefined || replaced.length === 0) return [];
  const sources = await readOrWarn(ctx, `the logins of ${plan.node}`, () => resolvePlanSources(ctx, plan));

  const losses = await mapConcurrent(replaced, async ({ component, database }) => {
    const source = sources?.get(component);
    const query = async () =>
      source && withDatabaseServer(source, { environment: ctx.childEnv }, (server) => server.listAttachments(database));
    const read = await tryRead(() => retryUnread(ctx, query).catch(ignoreGoneDatabase));
    if (read.failure !== undefined)
      return [`the replication slots of ${component}, if it has any. They were not checked: ${read.failure.message}`];

    const { slots = [], workers = [] } = read.value ?? {};
    for (const { what, why } of workers)
      ctx.report({ type: 'warning', message: `the restore of ${component} could fail: ${what}: ${why}` });
    return slots.map(({ what, why, make }) => `${what} of ${component}: ${why}. Afterwards, run: ${make}`);
  });
  return losses.flat();
}
