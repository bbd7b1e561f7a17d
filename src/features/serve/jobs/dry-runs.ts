import { omitArchives } from '#config/sets/archives.ts';
import { runBestEffort } from '#core/errors.ts';
import { toInstant } from '#core/names.ts';
import { describeDryRunResult, isDryRunDue } from '#core/restore/weekly-dry-run.ts';
import { logProgress } from '../../shared/log.ts';
import { type DryRunState, openDryRunState, readDryRunState } from '../../shared/schedules/dry-runs.ts';
import type { ServeContext } from '../context.ts';
import type { ServePorts } from '../scheduler/ports.ts';
import { readCurrentSchedule, type ServedNode } from '../slots/node-schedule.ts';

/** A dry run may read a week of archived log. */
const TIME_LIMIT_SECONDS = 3600;

/** Creates the job that makes the due dry runs, one at a time. A node's first is a week after `serve` first saw it. */
export function createDryRunJob(ctx: ServeContext, served: readonly ServedNode[]): ServePorts['dryRuns'] {
  const { config, clock } = ctx;
  // For a state folder that cannot be written, of which `serve` has warned.
  const remembered = new Map<string, DryRunState>();
  const store = (node: string, state: DryRunState) => {
    remembered.set(node, state);
    return runBestEffort(() => openDryRunState(ctx, node).write(state));
  };

  const runIfDue = async (each: ServedNode, signal: AbortSignal): Promise<boolean> => {
    const node = each.name;
    const now = clock.now();
    const state = (await readDryRunState(ctx, node)) ?? remembered.get(node);
    if (state !== undefined && !isDryRunDue(state.startedAt, state.last, now)) return false;

    // Stored first, so that a dry run which ends the process does not do so at each start.
    const begun = { ...state, startedAt: toInstant(now) };
    await store(node, begun);
    if (state === undefined) return false;
    if (!(await readCurrentSchedule(each, now, (line) => logProgress(ctx, line))).enabled) return false;

    const { runWeeklyDryRun } = await import('../../restore/run/weekly-dry-run.ts');
    const last = await runWeeklyDryRun({ ...ctx, signal }, { node, last: state.last, seconds: TIME_LIMIT_SECONDS });
    if (last === undefined) return false;

    await store(node, { ...begun, last });
    logProgress(ctx, `${node}: ${describeDryRunResult(last)}`);
    return true;
  };

  const nodes = served.filter((each) => omitArchives(config.nodes).some(({ name }) => name === each.name));
  return async (signal) => {
    let hasNews = false;
    for (const node of nodes) if (await runIfDue(node, signal)) hasNews = true;
    return hasNews;
  };
}
