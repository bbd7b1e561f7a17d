import { LedgerholdError, readOrElse } from '#core/errors.ts';
import { quoteShellArg } from '#core/text/shell-quote.ts';
import { withSetProtectedFromRetention } from '#features/backup/hold-set.ts';
import type {
  DatabasesPreviewed,
  DatabasesRestored,
  DatabasesUndone,
  UndoPreviewed,
  VolumesRestored,
} from '../../contracts/results.ts';
import type { RestoreTarget, SetJob } from '../../contracts/target.ts';
import { unblockBackupsIfAllUndone } from '../../records/markers.ts';
import { recordAddressesReplacedByRestore } from '../../records/moves.ts';
import { formatExtractComponentCommand } from '../../shared/commands.ts';
import { listForksAfterUndo } from '../../survey/other-nodes.ts';
import {
  addFollowUpCommands,
  formatUndoCommand,
  getPreviewStatus,
  getRestoreStatus,
  listDumpComponents,
  toRestoredRecords,
  toUndoneRecords,
  tryRecordJob,
} from './dumps.ts';
import { queryNextRestoreStep } from './load/destination.ts';
import { openDestinations } from './load/destinations.ts';
import { previewDatabaseRestores } from './load/preview.ts';
import { restorePlannedDatabases } from './load/restore.ts';
import { previewDatabaseUndo, undoDatabaseRestores } from './load/undo.ts';
import { listDumpAddressChanges } from './moves.ts';

/** Restores dumps into staging databases on the node's servers, and then swaps the names. */
export const databasesTarget: RestoreTarget<SetJob> = {
  preview: previewDatabases,
  apply: applyDatabases,
  undo: { preview: previewUndo, apply: undoDatabases },
};

async function previewDatabases(job: SetJob): Promise<DatabasesPreviewed> {
  const { plan, options } = job;
  const databases = await previewDatabaseRestores(plan, options).catch((error: unknown) => {
    throw addStockToolsRemedy(error, job);
  });
  // Skip the fork check if every database is already restored, because the node may be running again by now.
  if (databases.some(({ state }) => state.next !== 'nothing')) await options.assertNoFork?.();
  return { kind: 'databases-previewed', status: getPreviewStatus(job, databases), plan, databases };
}

/** `others`: the databases that have come back with their server. They go into the same record. */
export async function applyDatabases(
  job: SetJob,
  others: VolumesRestored['databases'] = [],
): Promise<DatabasesRestored> {
  const { ctx, plan, options } = job;
  const progress = await job.request.openProgress?.(listDumpComponents(plan));
  try {
    const databases = await withSetProtectedFromRetention(ctx, options.vault, plan, 'restore', () =>
      restorePlannedDatabases(plan, { ...options, ...(progress && { onStep: progress.onStep }) }),
    );
    await tryRecordJob(job, 'restored', [...others, ...toRestoredRecords(databases)]);
    await recordAddressesReplacedByRestore(job.guard, plan, job.prepared, [listDumpAddressChanges]);
    const status = getRestoreStatus(databases);
    return { kind: 'databases-restored', status, plan, ...addFollowUpCommands(job, databases) };
  } catch (error) {
    // Progress bars would draw over the warnings.
    await progress?.close();
    await warnOfPartialRestore(job);
    throw addStockToolsRemedy(error, job);
  } finally {
    await progress?.close();
  }
}

/** Warns of the databases that a failed restore has left. Reports nothing if the server does not answer. */
async function warnOfPartialRestore(job: SetJob): Promise<void> {
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the restore's own error follows, and names the same server
  const leftovers = await readOrElse(
    () => describeLeftovers(job),
    () => [],
  );
  if (leftovers.length === 0) return;
  for (const message of [...leftovers, `apply the same plan again to continue, or undo it: ${formatUndoCommand(job)}`])
    job.ctx.report({ type: 'warning', message });
}

async function describeLeftovers({ plan, options }: SetJob): Promise<string[]> {
  await using destinations = await openDestinations(plan, options);
  const found: string[] = [];
  for (const destination of destinations.all) {
    const add = (name: string, how: string) =>
      found.push(`${destination.component.component}: database ${name} is ${how}`);
    const { names, ...state } = await queryNextRestoreStep(destination);
    if (state.next === 'nothing') add(names.database, 'in place');
    if (state.next === 'switch') add(names.beside, 'restored, next to the database in use');
    if (state.next === 'restore' && state.beside === 'leftover')
      add(names.beside, `${state.isLoaded ? 'restored' : 'half restored'}, next to the database in use`);
  }
  return found;
}

/** `copies`: the databases in RDS that go back together with the dumps. */
export async function previewUndo(job: SetJob, copies: UndoPreviewed['copies'] = []): Promise<UndoPreviewed> {
  const { plan, options } = job;
  const databases = await previewDatabaseUndo(plan, options);
  const isInUse = databases.some(({ visitors }) => visitors.length > 0);
  return { kind: 'undo-previewed', status: getPreviewStatus(job, [], isInUse), plan, copies, databases };
}

async function undoDatabases(job: SetJob): Promise<DatabasesUndone> {
  const { ctx, plan, request, options, guard } = job;
  const databases = await undoDatabaseRestores(plan, options);
  const hasChanged = databases.some(({ outcome }) => outcome !== 'untouched');
  if (hasChanged) await tryRecordJob(job, 'undone', toUndoneRecords(plan, databases));
  await unblockBackupsIfAllUndone(guard, plan, request.planFile);
  // Without an old database or an earlier undo, nothing shows whether the plan was ever applied.
  const isUndone = hasChanged || databases.some(({ takenBackAt }) => takenBackAt !== undefined);
  const forks = isUndone ? await listForksAfterUndo(ctx, plan) : [];
  return { kind: 'databases-undone', status: isUndone ? 'undone' : 'not-undone', plan, databases, forks };
}

/** The errors by which our loader gives up on a whole dump, and which `pg_restore` may get past. */
const LOADER_REFUSALS = [
  'ObjectRefused',
  'RowCountDiffers',
  'NotReadyToRestore',
  'UnsupportedDump',
  'PostgresToolFailed',
  'DatabaseNotReadable',
];

/** Adds to a refusal's remedy the commands that restore the plan's dumps with PostgreSQL's own programs. */
function addStockToolsRemedy(error: unknown, { ctx, plan, request, options }: SetJob): unknown {
  if (!(error instanceof LedgerholdError) || !LOADER_REFUSALS.includes(error.name)) return error;
  const commands = plan.components.flatMap(({ component, artifact, target }) => {
    if (target.kind !== 'database') return [];
    const file = `${component}.dump`;
    const name = quoteShellArg(target.database);
    const { identity } = request;
    return [
      formatExtractComponentCommand(ctx, {
        vault: options.vault,
        set: plan.set,
        component,
        file,
        encodings: artifact.encodings,
        identity,
      }),
      // `createdb` fails if the name is taken, where `pg_restore` would go on and write into that database.
      `createdb ${name} && dropdb ${name} && pg_restore --create --dbname=postgres ${file}`,
    ];
  });
  const byHand = `Or rename the old databases, and restore by hand as a superuser: ${commands.map((each) => `\`${each}\``).join(', then ')}`;
  const caution =
    'createdb only checks that the name is free. pg_restore skips what the server refuses, even a table’s rows, so read its errors before you start the node';
  return Object.assign(error, { remedy: `${error.remedy} ${byHand}. ${caution}.` });
}
