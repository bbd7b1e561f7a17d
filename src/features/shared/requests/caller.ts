import { hostname } from 'node:os';
import type { Context } from '../context.ts';

/** Who signs a statement. On AWS that is the caller, because a machine's user may be anybody's `ec2-user`. */
export async function readCallerName({ actor, config: { aws } }: Context): Promise<string> {
  const caller = aws && (await (await import('../../../aws/account/retained.ts')).tryFetchCaller(aws.region));
  return caller?.Arn ?? `${actor}@${hostname()}`;
}
