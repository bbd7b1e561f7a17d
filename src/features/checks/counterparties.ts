import { isSetNode } from '../../config/order.ts';
import { COMMITTING_ROLE, type Commitments, type CounterpartyCounts } from '../../core/sets/commitments.ts';
import { withTimeLimit } from '../../io/async/time-limit.ts';
import { ignoreNodeError } from '../../protocols/answers.ts';
import type { SetNode } from '../../protocols/node-schema.ts';
import { countAnswers, findRestartTime } from '../../vault/checks/counterparties.ts';
import { readRestoreLog } from '../../vault/sets/backup-guard.ts';
import type { Context } from '../shared/context.ts';
import { openLiveDatabases } from '../shared/database-readers.ts';
import { type PreparedNode, prepareSetNode } from '../shared/nodes.ts';

/** The vault's checks wait for this, and `restore plan` gives them ten seconds. */
const TIMEOUT_SECONDS = 8;

/** The commitments of a node's participants that answer, by component. */
export async function readLiveCommitments(
  ctx: Context,
  node: SetNode,
  prepare: (node: SetNode) => Promise<PreparedNode>,
  seconds = TIMEOUT_SECONDS,
): Promise<Map<string, Commitments>> {
  const found = new Map<string, Commitments>();
  const participants = listParticipants(node);
  if (participants.length === 0) return found;
  const read = async () => {
    const databases = openLiveDatabases(ctx, await prepare(node));
    for (const name of participants) {
      const commitments = await databases.get(name)?.readCommitments();
      if (commitments !== undefined) found.set(name, commitments);
    }
  };
  await ignoreNodeError(withTimeLimit(Math.min(seconds, TIMEOUT_SECONDS), ctx.signal, read));
  return found;
}

/** For each of these nodes that was restored and has a participant. Without counts, its commitments are not checked. */
export async function countRestoredCounterparties(
  ctx: Context,
  names: readonly string[],
): Promise<{ node: string; counts?: CounterpartyCounts }[]> {
  const vault = await ctx.openVault();
  const results: { node: string; counts?: CounterpartyCounts }[] = [];
  for (const node of ctx.config.nodes.filter(isSetNode).filter(({ name }) => names.includes(name))) {
    const restart = await findRestartTime(vault, node.name, await readRestoreLog(vault, node.name), ctx.clock.now());
    if (restart === undefined || listParticipants(node).length === 0) continue;
    const readings = await readLiveCommitments(ctx, node, (each) => prepareSetNode(ctx, each));
    const counts = countAnswers([...readings.values()], restart);
    results.push({ node: node.name, ...(counts && { counts }) });
  }
  return results;
}

const listParticipants = ({ components }: SetNode): string[] =>
  Object.entries(components).flatMap(([name, { role = name }]) => (role === COMMITTING_ROLE ? name : []));
