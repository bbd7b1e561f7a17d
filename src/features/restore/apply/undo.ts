import type { Clock } from '../../../core/ports.ts';
import { type RestorePlan, toPlannedRestore } from '../../../core/restore/plan.ts';
import { parseRestoreMark, type TargetState } from '../../../core/restore/state.ts';
import type { DatabaseServer, Renaming } from '../../../io/postgres/servers/database-server.ts';
import { FenceMissing, PartialUndo } from './errors.ts';
import { openPlaces, type PlacesOptions } from './places.ts';
import { lastMark, type MarkOptions, type Place, refuseVisitors, stateOf, switchingBack } from './target.ts';

/** The result for one database. */
export interface Undone {
  readonly component: string;
  /**
   * `back`: the old one is in use again. `set-aside`: there was no old one, so now there is none again. `dropped`: the unused
   * copy is removed. `untouched`: there was nothing to undo.
   */
  readonly outcome: 'back' | 'set-aside' | 'dropped' | 'untouched';
  /** The new name of the restored database, which the node may have written to; null if there is none. */
  readonly keptAs: string | null;
  /** If `untouched`: when an earlier call undid the restore. Absent if nothing shows an earlier undo. */
  readonly takenBackAt?: string;
}

export interface UndoOptions extends PlacesOptions {
  readonly clock: Clock;
  readonly fencedBy?: string;
  readonly signal?: AbortSignal;
}

interface Found {
  readonly place: Place;
  readonly state: TargetState;
}

/**
 * Undoes a restore, finished or not: old databases get their names back, and unused copies are dropped. A database that was
 * in use is never dropped. Rejects with `PartialUndo`, `FenceMissing`, `TargetInUse`, `RestoreRunning`, `PlanOutdated`, or an
 * error of the databases.
 */
export async function undoPlan(plan: RestorePlan, options: UndoOptions): Promise<Undone[]> {
  const { fencedBy, clock } = options;
  if (fencedBy === undefined) throw new FenceMissing(plan.node);
  const places = await openPlaces(plan, options);
  try {
    await places.lock();
    const all: Found[] = [];
    for (const place of places.all) all.push({ place, state: await stateOf(place) });
    await refusePartial(all);
    for (const { place, state } of all) if (state.next === 'nothing') await refuseVisitors(place, state.names);
    const undone: Undone[] = [];
    for (const [server, ours] of Map.groupBy(all, ({ place }) => place.server)) {
      options.signal?.throwIfAborted();
      undone.push(...(await undoOn(server, ours, { fencedBy, clock })));
    }
    return undone;
  } finally {
    await places.close();
  }
}

/** Rejects with `PartialUndo` if some databases would go back while another one of the restore stays: the node would fork. */
async function refusePartial(all: readonly Found[]): Promise<void> {
  const back = all.filter(({ state }) => state.next === 'nothing').map(({ place }) => place);
  const [first] = back;
  if (first === undefined) return;
  const since: string[] = [];
  for (const place of back) since.push((await lastMark(place, ['replaced', 'in-place'])) ?? '');
  for (const { place, state } of all) {
    const wasInPlace = state.next === 'stop' || (state.next === 'restore' && state.beside !== 'leftover');
    // An interrupted undo may have reverted this database already.
    const takenBack = wasInPlace ? await lastMark(place, ['taken-back']) : undefined;
    if (wasInPlace && (takenBack === undefined || since.some((at) => at > takenBack))) {
      throw new PartialUndo(first.component.component, place.target.database);
    }
  }
  for (const place of back) {
    const other = await alsoReplaced(place);
    if (other !== undefined) throw new PartialUndo(place.component.component, other);
  }
}

/** Finds a database that the same restore replaced, but that this plan omits: a later plan added it with `--only`. */
async function alsoReplaced({ plan, component, server }: Place): Promise<string | undefined> {
  const artifacts = plan.components.map(({ artifact }) => artifact.sha256);
  const restore = toPlannedRestore(plan, component).plan;
  const databases = await server.listDatabases();
  const marks = databases.flatMap(({ comment }) => parseRestoreMark(comment) ?? []);
  const others = marks.filter((mark) => mark.plan === restore && !artifacts.includes(mark.artifact));
  return databases.find(({ oid }) => others.some(({ by }) => by === oid))?.name;
}

/** Renames in one transaction, and drops only afterwards. */
async function undoOn(server: DatabaseServer, ours: readonly Found[], options: MarkOptions): Promise<Undone[]> {
  const renamings: Renaming[] = [];
  for (const { place, state } of ours) {
    if (state.next === 'nothing') renamings.push(...(await switchingBack(place, state, options)));
  }
  if (renamings.length > 0) await server.rename(renamings);
  const undone: Undone[] = [];
  for (const { place, state } of ours) undone.push(await rest(place, state));
  return undone;
}

async function rest(place: Place, state: TargetState): Promise<Undone> {
  const {
    server,
    component: { component },
  } = place;
  const { beside } = state.names;
  if (state.next === 'nothing') return { component, outcome: state.old ? 'back' : 'set-aside', keptAs: beside };
  const ours = state.next === 'switch' || (state.next === 'restore' && state.beside === 'leftover');
  if (!ours) {
    const takenBackAt = await lastMark(place, ['taken-back']);
    return { component, outcome: 'untouched', keptAs: null, ...(takenBackAt !== undefined && { takenBackAt }) };
  }
  await server.drop(beside);
  return { component, outcome: 'dropped', keptAs: null };
}
