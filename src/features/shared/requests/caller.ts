import { hostname } from 'node:os';
import type { Config } from '#config/schema.ts';
import { formatAwsCaller, isAwsCaller } from '#core/aws/caller.ts';
import { readOrElse } from '#core/errors.ts';
import type { BaseContext, Context } from '../context.ts';

/**
 * The actor for records. On AWS that is the caller in STS, because a machine's user may be anybody's `ec2-user`. If STS
 * does not answer, it warns and resolves to the local user, so that nothing blocks a recovery.
 */
export async function identifyActor({ actor, stack, report }: BaseContext, { aws, vault }: Config): Promise<string> {
  const isDeployed = (stack ?? vault.s3) !== undefined;
  if (aws === undefined || !isDeployed || isAwsCaller(actor)) return actor;

  const { fetchCallerArn } = await import('#aws/account/caller.ts');
  return readOrElse(
    async () => formatAwsCaller(await fetchCallerArn(aws.region), actor),
    (error) => {
      report({ type: 'warning', message: `records will name the local user ${actor}, because ${error.message}` });
      return actor;
    },
  );
}

/** The actor in a short statement. A local user's name says little without that of the machine. */
export const formatCallerName = ({ actor }: Pick<BaseContext, 'actor'>): string =>
  isAwsCaller(actor) ? actor : `${actor}@${hostname()}`;

/** `formatCallerName` for a context whose actor may not be identified yet. */
export const readCallerName = async (ctx: Context): Promise<string> =>
  formatCallerName({ actor: await identifyActor(ctx, ctx.config) });
