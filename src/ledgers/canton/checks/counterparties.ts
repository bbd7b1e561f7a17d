import { isSetNode } from '#config/order.ts';
import { COMMITTING_ROLE, type CounterpartyCounts } from '#core/sets/commitments.ts';
import { listComponentsWithRoles } from '#features/checks/nodes/live-answers.ts';
import { readLiveCommitments } from '#features/checks/nodes/live-nodes.ts';
import type { Context } from '#features/shared/context.ts';
import { prepareSetNode } from '#features/shared/nodes.ts';
import { countAnswers, findRestartTime } from '#vault/checks/counterparties.ts';
import { readRestoreLog } from '#vault/sets/backup-guard.ts';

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
