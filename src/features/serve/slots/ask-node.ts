import type { SetNode } from '#config/nodes.ts';
import { toRunComponent } from '#config/order.ts';
import { LedgerholdError } from '#core/errors.ts';
import { toInstant } from '#core/names.ts';
import { findStandstill } from '#core/sets/ledger-time.ts';
import type { ObservedCapture } from '#core/sets/probed.ts';
import { succeeds } from '#io/async/succeeds.ts';
import { withTimeLimit } from '#io/async/time-limit.ts';
import { listNonDatabaseComponents } from '#protocols/registry.ts';
import { readCurrentPosition, withDatabaseSnapshot } from '../../restore/survey/parts.ts';
import type { Context } from '../../shared/context.ts';
import { createNodePorts } from '../../shared/ledgers/ledger-ports.ts';
import { omitNotStarted } from '../../shared/ledgers/successors.ts';
import { type PreparedNode, prepareSetNode } from '../../shared/nodes.ts';

const TIMEOUT_SECONDS = 20;

/** Whether every database of a node answers now. True for a node that has none. */
export const doDatabasesAnswer = (ctx: Context, node: SetNode): Promise<boolean> =>
  succeeds(
    withTimeLimit(TIMEOUT_SECONDS, ctx.signal, async () => queryStandstills(ctx, await prepareSetNode(ctx, node))),
  );

/** The databases of a node that have had no new event for long. Rejects if one does not answer. */
export async function queryStandstills(ctx: Context, configured: PreparedNode): Promise<string[]> {
  const { childEnv, clock } = ctx;
  const prepared = await omitNotStarted(ctx, configured);

  const captures: (ObservedCapture & { readonly component: string })[] = [];
  for (const part of prepared.components.map(toRunComponent)) {
    const source = prepared.databases.get(part.component);
    if (source === undefined) continue;
    const reading = await withDatabaseSnapshot(source, childEnv, (query) => readCurrentPosition(part, prepared, query));
    captures.push({ component: part.component, startedAt: toInstant(clock.now()), reading });
  }
  return captures.filter((each) => findStandstill(each, captures) !== undefined).map(({ component }) => component);
}

/** Why a backup would lack the node's identities now. */
export async function findIdentitiesError(ctx: Context, { node }: PreparedNode): Promise<LedgerholdError | undefined> {
  const ports = createNodePorts(ctx, () => ctx.clock.now(), ctx.signal);
  try {
    for (const component of listNonDatabaseComponents(node)) await component.probe?.(ports);
    return undefined;
  } catch (error) {
    if (error instanceof LedgerholdError) return error;
    throw error;
  }
}
