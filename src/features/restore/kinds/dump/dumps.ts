import { isMissingRequiredObject } from '#core/restore/left-out.ts';
import { getDatabaseNamesByComponent, type RestorePlan } from '#core/restore/plan.ts';
import type { RestoreEntry } from '#core/restore/restore-log.ts';
import { quoteShellPath } from '#core/text/shell-quote.ts';
import type { PreviewStatus, RestoredDumps, RestoreStatus } from '../../contracts/results.ts';
import type { SetJob } from '../../contracts/target.ts';
import { tryRecordRestore } from '../../records/record.ts';
import type { DatabasePreview, RestoredDatabase, UndoneDatabase } from '../../shared/outcomes.ts';
import { formatRemoveCommand } from '../../survey/leftover-databases.ts';

/** The components that a plan restores from dumps. */
export const listDumpComponents = ({ components }: RestorePlan): string[] =>
  components.filter(({ target }) => target.kind === 'database').map(({ component }) => component);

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

/** Records that the job's plan was applied or undone, by whoever has confirmed that the node is stopped. */
export const tryRecordJob = (
  { ctx, plan, options }: SetJob,
  act: 'restored' | 'undone',
  databases: RestoreEntry['databases'],
): Promise<void> => tryRecordRestore(ctx, options.vault, plan, { act, databases, by: options.fencedBy });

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
