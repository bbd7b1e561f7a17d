import { FIRST_BACKUP_ENDED } from '#core/restore/notes/step-memory.ts';
import { listRdsTargets } from '#core/restore/rds.ts';
import { BACKING_UP } from '#core/snapshots/rds.ts';
import type { Context } from '#features/shared/context.ts';
import { getStepMemory, getWaitStart, pauseOrYield } from '#features/shared/system/invocation.ts';
import type { PlannedSet } from '../../contracts/recovery.ts';
import { RestoreTooSlow } from '../../shared/errors.ts';
import { openRdsClientInPlanRegion } from './plan.ts';
import { getPollSeconds, MAX_LONG_WAIT_HOURS } from './snapshots.ts';

/** RDS takes no snapshot during its first backup of a restored database. The node runs meanwhile. */
export async function waitForFirstBackups(ctx: Context, sets: readonly PlannedSet[]): Promise<void> {
  const memory = getStepMemory(ctx);
  const began = getWaitStart(ctx, 'first backups');
  for (const { plan } of sets) {
    for (const [component, target] of listRdsTargets(plan)) {
      // Our own snapshot, which follows, gives the database the same status.
      if (memory.has(FIRST_BACKUP_ENDED, target.beside)) continue;
      const rds = await openRdsClientInPlanRegion(plan);
      for (let polls = 0; (await rds.find(target))?.status === BACKING_UP; polls += 1) {
        const message = `${plan.node} runs. Its backup waits until RDS has backed up the restored ${component}, which can take hours`;
        if (polls === 0) ctx.report({ type: 'progress', message });
        const waited = ctx.clock.now().getTime() - began;
        if (waited > MAX_LONG_WAIT_HOURS * 3_600_000)
          throw new RestoreTooSlow([target.replaces?.id ?? target.beside], MAX_LONG_WAIT_HOURS);
        await pauseOrYield(ctx, getPollSeconds(waited));
      }
      memory.set(FIRST_BACKUP_ENDED, target.beside, true);
    }
  }
}
