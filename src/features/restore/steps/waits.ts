import { TOLERANCE_SECONDS } from '#core/restore/notes/run.ts';
import type { RunState } from '../contracts/recovery.ts';
import { openRestoredDatabases, type RecoveredNode } from '../deployment/node.ts';
import { listPostRollbackWaits } from '../failover/follow-ups.ts';
import { listConfiguredDatabasesWithInvariants } from '../survey/parts.ts';
import { queryWaitProgress, type WaitState } from '../survey/waits.ts';

/** How far a restored node is from rejecting duplicate commands again. `since`: a time after its stop. */
export async function readWaits({ ctx, notes }: RunState, node: RecoveredNode, since: number): Promise<WaitState[]> {
  const parts = listConfiguredDatabasesWithInvariants(ctx, [node.name]).filter((part) => part.node === node.name);
  const toleranceSeconds = notes.get(TOLERANCE_SECONDS);
  const planned = { waits: listPostRollbackWaits(parts), toleranceSeconds };
  const waits: WaitState[] = [];
  for (const database of openRestoredDatabases(ctx, node))
    for (const part of parts.filter((each) => each.component === database.component))
      waits.push(...(await queryWaitProgress(planned, part, database, since)));
  return waits;
}
