import { getRestoreMarkIdentity, type RestorePlan } from '#core/restore/plan.ts';
import { parseRestoreMark, type TargetState } from '#core/restore/state.ts';
import { FenceMissing, PartialUndo } from '#features/restore/shared/errors.ts';
import type { UndoneDatabase } from '#features/restore/shared/outcomes.ts';
import type { DatabaseServer, Renaming } from '#io/postgres/servers/database-server.ts';
import {
  assertNoClients,
  findLastMarkTime,
  type MarkOptions,
  planUndoRenames,
  queryNextRestoreStep,
  type TargetDatabase,
} from './destination.ts';
import { type DestinationOptions, openDestinations } from './destinations.ts';
import type { ApplyOptions } from './restore.ts';

export interface UndoPreview extends UndoneDatabase {
  /** The connections that would block the undo. */
  readonly visitors: readonly string[];
}

type UndoOptions = DestinationOptions & Pick<ApplyOptions, 'clock' | 'fencedBy' | 'signal'>;

interface DestinationState {
  readonly destination: TargetDatabase;
  readonly state: TargetState;
}

/**
 * Undoes a restore, finished or not: old databases get their names back, and unused copies are dropped. A database that was
 * in use is never dropped. Rejects with `PartialUndo`, `FenceMissing`, `TargetInUse`, `RestoreRunning`, `PlanOutdated`, or an
 * error of the databases.
 */
export async function undoDatabaseRestores(plan: RestorePlan, options: UndoOptions): Promise<UndoneDatabase[]> {
  const { fencedBy, clock } = options;
  if (fencedBy === undefined) throw new FenceMissing(plan.node);
  await using destinations = await openDestinations(plan, options);
  await destinations.lock();
  const all = await requireUndoableStates(destinations.all);
  for (const { destination, state } of all)
    if (state.next === 'nothing') await assertNoClients(destination, state.names);
  const undone: UndoneDatabase[] = [];
  for (const [server, ours] of Map.groupBy(all, ({ destination }) => destination.server)) {
    options.signal?.throwIfAborted();
    undone.push(...(await undoServerDatabases(server, ours, { fencedBy, clock })));
  }
  return undone;
}

/** What `undoDatabaseRestores` would do. Changes nothing, and lists the connections instead of rejecting for them. */
export async function previewDatabaseUndo(plan: RestorePlan, options: DestinationOptions): Promise<UndoPreview[]> {
  await using destinations = await openDestinations(plan, options);
  const previews: UndoPreview[] = [];
  for (const { destination, state } of await requireUndoableStates(destinations.all)) {
    const visitors: string[] = [];
    for (const name of state.next === 'nothing' ? [state.names.database, state.names.beside] : [])
      visitors.push(...(await destination.server.listClients(name, { blocksRename: true })).map(({ text }) => text));
    previews.push({ ...(await queryUndoOutcome(destination, state)), visitors });
  }
  return previews;
}

async function requireUndoableStates(destinations: readonly TargetDatabase[]): Promise<DestinationState[]> {
  const all: DestinationState[] = [];
  for (const destination of destinations) all.push({ destination, state: await queryNextRestoreStep(destination) });
  await assertUndoCoversAllDatabases(all);
  return all;
}

/** Rejects with `PartialUndo` if some databases would go back while another one of the restore stays: the node would fork. */
async function assertUndoCoversAllDatabases(databaseStates: readonly DestinationState[]): Promise<void> {
  const back = databaseStates.filter(({ state }) => state.next === 'nothing').map(({ destination }) => destination);
  const [first] = back;
  if (first === undefined) return;
  const since: string[] = [];
  for (const destination of back) since.push((await findLastMarkTime(destination, ['replaced', 'in-place'])) ?? '');
  for (const { destination, state } of databaseStates) {
    const wasInPlace = state.next === 'stop' || (state.next === 'restore' && state.beside !== 'leftover');
    // An interrupted undo may have reverted this database already.
    const takenBack = wasInPlace ? await findLastMarkTime(destination, ['taken-back']) : undefined;
    if (wasInPlace && (takenBack === undefined || since.some((at) => at > takenBack))) {
      throw new PartialUndo(first.component.component, destination.target.database);
    }
  }
  for (const destination of back) {
    const other = await findRestoredDatabaseOutsidePlan(destination);
    if (other !== undefined) throw new PartialUndo(destination.component.component, other);
  }
}

/** Finds a database that the same restore replaced, but that this plan omits: a later plan added it with `--only`. */
async function findRestoredDatabaseOutsidePlan({
  plan,
  component,
  server,
}: TargetDatabase): Promise<string | undefined> {
  const artifacts = plan.components.map(({ artifact }) => artifact.sha256);
  const restore = getRestoreMarkIdentity(plan, component).plan;
  const databases = await server.listDatabases();
  const marks = databases.flatMap(({ comment }) => parseRestoreMark(comment) ?? []);
  const others = marks.filter((mark) => mark.plan === restore && !artifacts.includes(mark.artifact));
  return databases.find(({ oid }) => others.some(({ by }) => by === oid))?.name;
}

/** Undoes the restore on one server: renames its databases in one transaction, then drops the unused copies. */
async function undoServerDatabases(
  server: DatabaseServer,
  databasesOnServer: readonly DestinationState[],
  options: MarkOptions,
): Promise<UndoneDatabase[]> {
  const renamings: Renaming[] = [];
  for (const { destination, state } of databasesOnServer) {
    if (state.next === 'nothing') renamings.push(...(await planUndoRenames(destination, state, options)));
  }
  if (renamings.length > 0) await server.rename(renamings);
  const undone: UndoneDatabase[] = [];
  for (const { destination, state } of databasesOnServer) {
    const result = await queryUndoOutcome(destination, state);
    if (result.outcome === 'dropped') await server.drop(state.names.beside);
    undone.push(result);
  }
  return undone;
}

async function queryUndoOutcome(destination: TargetDatabase, state: TargetState): Promise<UndoneDatabase> {
  const { component } = destination.component;
  const { beside } = state.names;
  if (state.next === 'nothing') return { component, outcome: state.old ? 'back' : 'set-aside', keptAs: beside };
  const ours = state.next === 'switch' || (state.next === 'restore' && state.beside === 'leftover');
  if (!ours) {
    const takenBackAt = await findLastMarkTime(destination, ['taken-back']);
    return { component, outcome: 'untouched', keptAs: null, ...(takenBackAt !== undefined && { takenBackAt }) };
  }
  return { component, outcome: 'dropped', keptAs: null };
}
