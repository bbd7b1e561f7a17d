import type { RunState } from '../contracts/recovery.ts';
import { type RecoveredNode, reachDatabases } from '../deployment/node.ts';
import { listPostRollbackWaits } from '../failover/follow-ups.ts';
import { listConfiguredDatabasesWithInvariants } from '../survey/parts.ts';
import { queryWaitProgress, type WaitState } from '../survey/waits.ts';

/** How far a restored node is from rejecting duplicate commands again. `since`: a time after its stop. */
export async function readWaits({ ctx, notes }: RunState, node: RecoveredNode, since: number): Promise<WaitState[]> {
  const parts = listConfiguredDatabasesWithInvariants(ctx).filter((part) => part.node === node.name);
  const toleranceSeconds = 'tolerance' in notes ? Number(notes['tolerance']) : undefined;
  const planned = { waits: listPostRollbackWaits(parts), toleranceSeconds };
  const waits: WaitState[] = [];
  for (const { component, source } of await reachDatabases(ctx, node))
    for (const part of parts.filter((each) => each.component === component))
      waits.push(...(await queryWaitProgress(planned, part, { source, environment: ctx.childEnv, since })));
  return waits;
}
