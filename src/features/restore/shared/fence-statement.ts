import { hostname } from 'node:os';
import { isExecutionArn } from '#core/aws/executions.ts';
import type { Statement } from '#core/restore/takeover.ts';
import type { BaseContext } from '../../shared/context.ts';

/** A person's confirmation that the old node is stopped on every host, and stays stopped. */
export interface FenceConfirmation {
  /** Who confirms it; default: the actor. */
  readonly by?: string | undefined;
  /** Why the old node cannot come back. */
  readonly because?: string | undefined;
}

export const formatActorWithHostname = ({ actor }: Pick<BaseContext, 'actor'>): string =>
  isExecutionArn(actor) ? actor : `${actor} on ${hostname()}`;

/** The confirmation as it is recorded. It always names the actor, also if they confirm for somebody else. */
export function createFenceStatement(ctx: Pick<BaseContext, 'actor'>, { by, because }: FenceConfirmation): Statement {
  const actor = formatActorWithHostname(ctx);
  return { by: by === undefined ? actor : `${by}, as ${actor}`, ...(because !== undefined && { because }) };
}
