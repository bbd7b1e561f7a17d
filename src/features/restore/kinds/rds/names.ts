import { findDenial } from '#core/aws/denial.ts';
import { LedgerholdError } from '#core/errors.ts';
import { FIRST_BACKUP_SEEN } from '#core/restore/notes/step-memory.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import { buildRestoreTags, listRdsTargets, type SnapshotCopies } from '#core/restore/rds.ts';
import { advanceRenames, RenameBlocked } from '#core/restore/rds-names.ts';
import { BACKING_UP } from '#core/snapshots/rds.ts';
import type { BaseContext } from '#features/shared/context.ts';
import { getStepMemory, getWaitStart, pauseOrYield } from '#features/shared/system/invocation.ts';
import { RestoreTooSlow } from '../../shared/errors.ts';
import { getPollSeconds, MAX_LONG_WAIT_HOURS } from './snapshots.ts';

/** A rename takes minutes, and each instance of a cluster needs two. */
const MAX_WAIT_HOURS = 2;

/** Gives a plan's restored databases the names of the old ones, or gives those back. Continues after an interruption. */
export async function swapRdsNames(
  ctx: BaseContext,
  rds: SnapshotCopies,
  plan: RestorePlan,
  isUndo = false,
): Promise<void> {
  const open = new Map(listRdsTargets(plan).map(([, target]) => [target, '']));
  const began = getWaitStart(ctx, `rename ${plan.set}`);
  const memory = getStepMemory(ctx);
  while (open.size > 0) {
    let isStuck = true;
    for (const [target, before] of open) {
      ctx.signal.throwIfAborted();
      const message = await advanceRenames(rds, target, buildRestoreTags(plan, target), isUndo).catch(
        (error: unknown) => {
          // A denial keeps its own remedy, which names the policy.
          const isRefused =
            error instanceof LedgerholdError && error.name === 'RdsRefused' && findDenial(error) === undefined;
          // An undo cannot do without its renames.
          throw isRefused && !isUndo ? new RenameBlocked(target.replaces?.id ?? target.beside, error.message) : error;
        },
      );
      if (message === before) continue;
      isStuck = false;
      if (message === undefined) open.delete(target);
      else {
        open.set(target, message);
        ctx.report({ type: 'progress', message });
      }
    }
    if (!isStuck) continue;
    for (const target of open.keys()) {
      if (memory.has(FIRST_BACKUP_SEEN) || (await rds.find(target))?.status !== BACKING_UP) continue;
      memory.set(FIRST_BACKUP_SEEN, true);
      ctx.report({ type: 'progress', message: `RDS backs up ${target.beside}, and may rename it only afterwards` });
    }
    const maxHours = memory.has(FIRST_BACKUP_SEEN) ? MAX_LONG_WAIT_HOURS : MAX_WAIT_HOURS;
    const names = [...open.keys()].map(({ beside }) => beside);
    const waited = ctx.clock.now().getTime() - began;
    if (waited > maxHours * 3_600_000) throw new RestoreTooSlow(names, maxHours);
    await pauseOrYield(ctx, getPollSeconds(waited));
  }
}
