import { findDenial } from '#core/aws/denial.ts';
import { type CheckFinding, toSkippedFinding, toUnreadFinding, toWarnFinding } from '#core/checks/results.ts';
import { tryRead } from '#core/errors.ts';
import { findOutcome, type RunRecord } from '#core/restore/run-record.ts';
import { isOpenRun } from '../../restore/records/journal.ts';
import {
  adviseOnStartBlock,
  describeStartBlock,
  findClusterWorkloads,
  listRunsOfWorkloads,
  listStartBlocks,
} from '../../restore/run/start-block.ts';
import type { Check, CheckContext } from '../check.ts';

/** Warns of a start block that no unfinished recovery will lift. */
export const startBlockCheck: Check = {
  id: 'start-block',
  title: 'start block',
  run: async (ctx) => {
    const findings: CheckFinding[] = [];
    for (const { name } of [...ctx.setNodes, ...ctx.chains]) findings.push(...(await checkNode(ctx, name)));
    return findings;
  },
};

/** A recovery lifts the blocks when it starts the node itself. */
export const hasLiftedBlocks = (run: Pick<RunRecord, 'state' | 'steps'>, node: string): boolean =>
  run.state === 'finished' && findOutcome(run, `start-${node}`) === 'ran';

async function checkNode(ctx: CheckContext, node: string): Promise<CheckFinding[]> {
  const workloads = findClusterWorkloads(ctx, node);
  const runs = await listRunsOfWorkloads(ctx, node);
  if (workloads === undefined || runs.some(isOpenRun)) return [];

  // With kubectl only a recovery sets a block, and the machine of a scheduler need not reach the cluster.
  const mayHaveBlock = 'cluster' in workloads || ctx.isProbing || runs.some(({ run }) => !hasLiftedBlocks(run, node));
  if (!mayHaveBlock) return [];

  const read = await tryRead(() => listStartBlocks(ctx, workloads));
  if (read.failure !== undefined) {
    const { message, remedy } = read.failure;
    // The function can also stop the node, so a role that only reads may not invoke it.
    return findDenial(read.failure) === undefined
      ? [toUnreadFinding(`the start block of ${node}`, read.failure)]
      : [
          toSkippedFinding(
            'START_BLOCK_DENIED',
            `${node}: not checked with these credentials, because ${message}`,
            remedy,
          ),
        ];
  }

  const names = read.value;
  if (names.length === 0) return [];
  const remedy = adviseOnStartBlock(ctx, node, workloads, names);
  return [toWarnFinding('START_BLOCKED', describeStartBlock(node, names), remedy)];
}
