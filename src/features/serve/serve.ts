import { toSlot } from '../../core/schedule.ts';
import type { SetBackupStatus } from '../backup/sets/backup.ts';
import type { Context } from '../shared/context.ts';
import { logProgress } from './context.ts';
import { prepareServe } from './ports.ts';
import { runScheduler, runSchedulerOnce } from './scheduler.ts';
import type { SlotResult } from './slot-work.ts';

/** The result of a node's due slot. */
export interface ServedSlot {
  readonly node: string;
  readonly slot: string;
  readonly end: SlotResult;
}

export interface ServeResult {
  readonly slots: readonly ServedSlot[];
  /** The errors of all failed slots. */
  readonly errors: readonly unknown[];
  /** What is wrong with the sealed sets of the slots that did not fail, the worst first. */
  readonly shortcomings: readonly SetBackupStatus[];
}

/** Does the work that is due now: runs, retention, the second vault, deliveries and alarms. A failed slot is a result. */
export async function serveOnce(ctx: Context): Promise<ServeResult> {
  const { nodes, ports } = await prepareServe(ctx);
  const slots = await runSchedulerOnce(nodes, ports, ctx.signal);
  const sealed = slots.flatMap(({ end }) => (end.state === 'done' && end.run.outcome === 'sealed' ? [end.run] : []));
  const shortcomings: SetBackupStatus[] = [];
  if (sealed.some(({ verdict }) => verdict === 'unknown')) shortcomings.push('SEALED_UNPROVEN');
  if (sealed.some(({ identities }) => identities?.state === 'missing')) shortcomings.push('SEALED_WITHOUT_IDENTITIES');
  return { slots, errors: slots.flatMap(({ end }) => (end.state === 'failed' ? end.errors : [])), shortcomings };
}

/** Runs this machine's schedules until the context's signal aborts, and then rejects with the signal's reason. */
export async function serveUntilAborted(ctx: Context): Promise<never> {
  const { nodes, ports } = await prepareServe(ctx);
  const now = ctx.clock.now();
  for (const { name, schedule, readSchedule } of nodes) {
    if (readSchedule !== undefined) {
      const { enabled } = await readSchedule(now);
      logProgress(ctx, `${name}: ${enabled ? 'enabled' : 'not enabled'} (\`ledgerhold nodes\`)`);
    }
    logProgress(ctx, `${name}: last due ${toSlot(schedule.last(now))}, next ${toSlot(schedule.next(now))}`);
  }
  return runScheduler(nodes, ports, ctx.signal);
}
