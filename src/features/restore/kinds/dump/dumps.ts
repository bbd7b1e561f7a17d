import { isMissingRequiredObject } from '../../../../core/restore/left-out.ts';
import { getDatabaseNamesByComponent, type RestorePlan } from '../../../../core/restore/plan.ts';
import { quoteShellPath } from '../../../../core/shell-quote.ts';
import type { BaseContext } from '../../../shared/context.ts';
import type { PreviewStatus, RestoredDumps, RestoreStatus } from '../../contracts/results.ts';
import type { SetJob } from '../../contracts/target.ts';
import type { DatabasePreview, RestoredDatabase, UndoneDatabase } from '../../shared/outcomes.ts';
import { formatRemoveCommand } from '../../survey/leftover-databases.ts';
import type { ApplyOptions } from './load/restore.ts';

/** The components that a plan restores from dumps. */
export const listDumpComponents = ({ components }: RestorePlan): string[] =>
  components.filter(({ target }) => target.kind === 'database').map(({ component }) => component);

export const createWarningCallbacks = ({
  report,
}: BaseContext): Pick<ApplyOptions, 'onWarning' | 'onLockout' | 'onWriter' | 'onFewerJobs'> => ({
  onWarning: (component, { what, why }) =>
    report({ type: 'warning', message: `the restore of ${component} could fail: ${what}: ${why}` }),
  onLockout: ({ why, database, sql }) =>
    report({ type: 'warning', message: `${why}. Run this in ${database} before you start the node: ${sql.join(' ')}` }),
  onWriter: (database, client) =>
    report({ type: 'warning', message: `the node is not stopped: ${database} is in use by ${client}` }),
  onFewerJobs: (server, jobs) =>
    report({ type: 'warning', message: `${server} has free connections for only --jobs ${jobs}` }),
});

/** A dry run's status. Connected clients make it `blocked` only if the operator confirmed that the node is stopped. */
export function getPreviewStatus(
  { statement }: SetJob,
  previews: readonly DatabasePreview[],
  hasOtherWriters = false,
): PreviewStatus {
  const isInUse = hasOtherWriters || previews.some(({ visitors }) => visitors.length > 0);
  if (statement !== undefined && isInUse) return 'blocked';
  return previews.some(({ doubts }) => doubts.length > 0) ? 'uncertain' : 'previewed';
}

export const getRestoreStatus = (databases: readonly RestoredDatabase[]): RestoreStatus =>
  databases.some(({ leftOut }) => isMissingRequiredObject(leftOut)) ? 'incomplete' : 'restored';

/** Adds the commands that undo the restore and that remove the old databases. */
export function addFollowUpCommands(job: SetJob, databases: readonly RestoredDatabase[]): RestoredDumps {
  const retained = databases.flatMap(({ keptAs }) => keptAs ?? []);
  return {
    databases,
    undoCommand: formatUndoCommand(job),
    removeCommand: retained.length === 0 ? undefined : formatRemoveCommand(job.ctx, retained),
  };
}

export function formatUndoCommand({ ctx, request }: SetJob): string {
  return ctx.formatCommand(['restore', 'apply', quoteShellPath(request.planFile), '--fenced', '--undo'], ctx.access);
}

/** The databases for the vault's record of a restore. */
export const toRestoredRecords = (databases: readonly RestoredDatabase[]) =>
  databases.map(({ component, database, keptAs }) => ({ component, database, keptAs }));

/** The databases for the vault's record of an undo. */
export const toUndoneRecords = (plan: RestorePlan, databases: readonly UndoneDatabase[]) =>
  databases.map(({ component, keptAs }) => ({
    component,
    database: getDatabaseNamesByComponent(plan).get(component) ?? component,
    keptAs,
  }));
