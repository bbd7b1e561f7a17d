import { isSetNode } from '#config/order.ts';
import { COMMITTING_ROLE, type Commitments, type CounterpartyCounts } from '#core/sets/commitments.ts';
import type { SetNode } from '#protocols/schema/node-schema.ts';
import { countAnswers, findRestartTime } from '#vault/checks/counterparties.ts';
import { readRestoreLog } from '#vault/sets/backup-guard.ts';
import type { Context } from '../../shared/context.ts';
import { type PreparedNode, prepareSetNode } from '../../shared/nodes.ts';
import { askLiveDatabases, type LiveAnswers, listComponentsWithRoles } from './live-answers.ts';

/** The commitments of a node's participants that answer, by component. */
export const readLiveCommitments = (
  ctx: Context,
  node: SetNode,
  prepare: (node: SetNode) => Promise<PreparedNode>,
  seconds?: number,
): Promise<LiveAnswers<Commitments>> =>
  askLiveDatabases(ctx, node, { roles: [COMMITTING_ROLE], ask: (each) => each.readCommitments(), prepare, seconds });

/** For each of these nodes that was restored and has a participant. Without counts, its commitments are not checked. */
export async function countRestoredCounterparties(
  ctx: Context,
  names: readonly string[],
): Promise<{ node: string; counts?: CounterpartyCounts }[]> {
  const vault = await ctx.openVault();
  const results: { node: string; counts?: CounterpartyCounts }[] = [];
  for (const node of ctx.config.nodes.filter(isSetNode).filter(({ name }) => names.includes(name))) {
    const restart = await findRestartTime(vault, node.name, await readRestoreLog(vault, node.name), ctx.clock.now());
    if (restart === undefined || listComponentsWithRoles(node, [COMMITTING_ROLE]).length === 0) continue;
    const { answers } = await readLiveCommitments(ctx, node, (each) => prepareSetNode(ctx, each));
    const counts = countAnswers([...answers.values()], restart);
    results.push({ node: node.name, ...(counts && { counts }) });
  }
  return results;
}
