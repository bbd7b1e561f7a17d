import { LedgerholdError } from '#core/errors.ts';
import type { ByteFilter, Clock } from '#core/ports.ts';
import { isExtension } from '#core/restore/left-out.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import type { LoadProgress } from '#core/restore/progress.ts';
import type { Comparison, RowCounts } from '#core/sets/comparison.ts';
import { getReadingIfKnown, matchesRecordedReading, type Reading } from '#core/sets/positions.ts';
import { FenceMissing, PlanOutdated } from '#features/restore/shared/errors.ts';
import { openArtifactForRestore } from '#features/restore/shared/open-artifact.ts';
import type { RestoredDatabase } from '#features/restore/shared/outcomes.ts';
import {
  acceptsUnproven,
  assertNotTooOld,
  type RestorableSet,
  verifyPlannedSet,
} from '#features/restore/shared/planned-set.ts';
import {
  assertRestoredPositions,
  getAttestedPositions,
  parseReadingOrThrow,
  type RestoredReading,
} from '#features/restore/shared/reading.ts';
import { DatabaseUnavailable, RowCountDiffers } from '#io/postgres/errors.ts';
import {
  openDumpForRestore,
  queryDatabaseFacts,
  type RestoreOptions,
  restoreOpenedDump,
} from '#io/postgres/restore.ts';
import { listUndumpedObjects } from '#io/postgres/restores/preflight.ts';
import type { Renaming } from '#io/postgres/servers/database-server.ts';
import { toRecordedPosition } from '#vault/logs/manifests.ts';
import type { VerifiedSet, VerifySetOptions } from '#vault/verify/verified-set.ts';
import {
  assertNoClients,
  assertOwnership,
  findLastMarkTime,
  finishStagingDatabase,
  formatMark,
  planSwapRenames,
  queryNextStepOrThrow,
  readMark,
  restoreStagingDatabase,
  type StagingOptions,
  type TargetDatabase,
  type UsableState,
} from './destination.ts';
import { type DestinationOptions, type Destinations, openDestinations } from './destinations.ts';
import { type JobOptions, runSideBySide } from './jobs.ts';
import { assertNodeKeepsPermissions, type LockoutOptions } from './lockout.ts';
import { assertTargetNotForeignDatabase, type SetAsideOptions } from './other-node.ts';
import { listPendingRestores, requireRestoreReadiness } from './readiness.ts';
import { type WriterWatch, watchWriters } from './watch-writers.ts';

export interface ApplyOptions
  extends VerifySetOptions,
    DestinationOptions,
    JobOptions,
    SetAsideOptions,
    LockoutOptions {
  /** Decrypts the set's artifacts. Absent if none is encrypted. */
  readonly decrypt?: ByteFilter;
  /** The user knows that the databases are smaller than estimated. */
  readonly acceptsLowDisk?: boolean | undefined;
  /** Who confirmed that the node is stopped; absent if nobody did. */
  readonly fencedBy?: string;
  readonly clock: Clock;
  readonly onStep?: (step: RestoreStep) => void;
  /** Called before the first restore, unless all is in place. Rejects if the node would conflict with other nodes. */
  readonly assertNoFork?: () => Promise<void>;
  /** Called once all checks have passed, before anything is changed. Not called if all is in place. */
  readonly onBegin?: () => Promise<void>;
  /** The ledger positions read from components that were restored by other means, keyed by component name. */
  readonly readings?: ReadonlyMap<string, Reading>;
}

/** The progress of a restore. `of` is the size of the dump. */
export type RestoreStep =
  | ({ readonly kind: 'restoring'; readonly component: string; readonly of: number } & LoadProgress)
  | { readonly kind: 'checked' | 'found-checked' | 'found-in-place' | 'in-place'; readonly component: string };

/**
 * Restores each database of the plan into a staging database, and checks that it matches the capture. Swaps the names
 * only if all of them do. After an interruption, call it again: it continues from the databases' names and comments.
 * Rejects with a class of `errors.ts`, `NoSafeSet`, `ArtifactDamaged`, `IdentityNeeded`, or an error of the databases.
 */
export async function restorePlannedDatabases(plan: RestorePlan, options: ApplyOptions): Promise<RestoredDatabase[]> {
  const set = await verifyPlannedSet(plan, options);
  return restoreDatabasesOfSet(plan, set, options);
}

/** Like `restorePlannedDatabases`, for a caller that has verified the set. */
export async function restoreDatabasesOfSet(
  plan: RestorePlan,
  set: RestorableSet,
  options: ApplyOptions,
): Promise<RestoredDatabase[]> {
  const { fencedBy } = options;
  if (fencedBy === undefined) throw new FenceMissing(plan.node);
  const fenced = { ...options, fencedBy };
  await using destinations = await openDestinations(plan, options);
  await destinations.lock();
  const open = await listUnfinishedTargets(destinations);
  for (const [destination, { names }] of open) {
    await assertOwnership(destination);
    const onOwnerUnread = ({ message }: Error) =>
      options.onWarning?.(`not checked: which node the old ${destination.target.database} belongs to (${message})`);
    await assertTargetNotForeignDatabase(destination, set, { ...options, onOwnerUnread });
    await assertNoClients(destination, names);
  }
  const readiness = await requireRestoreReadiness(listPendingRestores(open, set), options);
  for (const [component, { doubts }] of readiness)
    for (const { what, why } of doubts) options.onWarning?.(`the restore of ${component} could fail: ${what}: ${why}`);
  // With no database left to restore, skips the content checks: the node may already run and have changed them.
  if (open.length === 0) return await swapInRestoredDatabases(destinations, fenced);
  assertNotTooOld(plan, set, options.clock.now());
  await options.assertNoFork?.();
  await options.onBegin?.();
  await using watch = await watchWriters(destinations.all, options);
  const comparisons = await prepareStagingDatabases(destinations, set, fenced);
  await assertNodeKeepsPermissions(destinations.all, set, options);
  const applied = await swapInRestoredDatabases(destinations, fenced, watch);
  await watch.poll();
  return applied.map((database) => {
    const compared = comparisons.get(database.component);
    return compared === undefined ? database : { ...database, compared };
  });
}

async function listUnfinishedTargets({ all }: Destinations): Promise<[TargetDatabase, UsableState][]> {
  const states: [TargetDatabase, UsableState][] = [];
  for (const destination of all) states.push([destination, await queryNextStepOrThrow(destination)]);
  return states.filter(([, { next }]) => next !== 'nothing');
}

type FencedOptions = ApplyOptions & { readonly fencedBy: string };

/** Restores and checks the missing databases, and resolves to what it has compared. Does not touch those in use. */
async function prepareStagingDatabases(
  destinations: Destinations,
  set: RestorableSet,
  options: FencedOptions,
): Promise<ReadonlyMap<string, Comparison>> {
  const readings = new Map(options.readings);
  const comparisons = new Map<string, Comparison>();
  await runSideBySide(destinations.all, options, async (destination, jobLimit, signal) => {
    const { component } = destination.component;
    let counts: RowCounts = {};
    const onCounted = (counted: RowCounts): void => void (counts = counted);
    const reading = await prepareStagingDatabase(destination, set, { ...options, jobLimit, signal, onCounted });

    const attested = set.proof.receipts.get(component)?.end?.value.reading;
    readings.set(component, reading);
    comparisons.set(component, { positions: getReadingIfKnown(attested) !== undefined, ...counts });
  });
  const restored = destinations.plan.components.map(({ component, role }): RestoredReading => {
    const captured = getAttestedPositions(set.proof.receipts.get(component)?.end?.value);
    return { component, role, ...captured, reading: readings.get(component) ?? captured.attested };
  });
  await distrustLoadsOnFailure(destinations.all, options, () =>
    assertRestoredPositions(
      destinations.plan.set,
      [...restored, ...listReadingsOfOmittedComponents(destinations.plan, set)],
      set.protocol,
      acceptsUnproven(destinations.plan),
    ),
  );
  for (const destination of destinations.all) {
    const state = await queryNextStepOrThrow(destination);
    // Skips databases that an earlier run has finished: only those restored just now still need finalizing.
    if (state.next !== 'restore') continue;
    if (!state.isLoaded)
      throw new DatabaseUnavailable(
        `the server has lost the end of the load of ${state.names.beside}`,
        'Look for a crash in its log, then run again.',
      );
    await finishStagingDatabase(destination, state.names, options);
    options.onStep?.({ kind: 'checked', component: destination.component.component });
  }
  return comparisons;
}

/** Runs a check of loaded databases. If it fails, the next attempt loads them again: somebody may have changed them. */
async function distrustLoadsOnFailure<T>(
  destinations: readonly TargetDatabase[],
  options: FencedOptions,
  check: () => T,
): Promise<T> {
  try {
    return check();
  } catch (error) {
    for (const destination of destinations) {
      const { next, names } = await queryNextStepOrThrow(destination);
      if (next === 'restore')
        await destination.server.comment(names.beside, formatMark(destination, 'restoring', options));
    }
    throw error;
  }
}

/** The set's components that the plan omits, with their captured readings: the invariants may need them. */
const listReadingsOfOmittedComponents = (
  { components }: RestorePlan,
  { manifest, proof }: VerifiedSet,
): RestoredReading[] =>
  manifest.value.components
    .filter(({ component }) => !components.some((planned) => planned.component === component))
    .map((part) => {
      const found = toRecordedPosition(part, proof.receipts.get(part.component)?.end?.value);
      return { ...found, attested: found.reading };
    });

/** Restores a database into its staging database, unless an earlier attempt has, and reads its ledger position. */
async function prepareStagingDatabase(
  destination: TargetDatabase,
  { proof, protocol }: RestorableSet,
  options: FencedOptions & Pick<StagingOptions, 'jobLimit' | 'onCounted'>,
): Promise<Reading> {
  const { component, role, artifact } = destination.component;
  const receipt = proof.receipts.get(component)?.end?.value;
  const dump = openArtifactForRestore(options, artifact);
  const state = await queryNextStepOrThrow(destination);
  if (state.next === 'restore' && !state.isLoaded) {
    await restoreStagingDatabase(destination, state, dump, {
      ...options,
      absent: listUndumpedObjects(receipt?.notes),
      onProgress: (progress) =>
        options.onStep?.({ kind: 'restoring', component, of: artifact.plain.size, ...progress }),
    });
  } else options.onStep?.({ kind: state.next === 'nothing' ? 'found-in-place' : 'found-checked', component });
  const where = state.next === 'nothing' ? state.names.database : state.names.beside;
  const facts = await queryDatabaseFacts(destination.source, where, protocol.positions.queries, options);
  const reading = await distrustLoadsOnFailure([destination], options, () =>
    parseReadingOrThrow(component, role, facts, protocol),
  );
  if (state.next === 'nothing' && !(receipt?.reading && matchesRecordedReading(receipt.reading, reading)))
    throw new PlanOutdated(`an earlier attempt put ${component} in place, and it was changed since`);
  return reading;
}

/** Puts the restored databases in place, with one transaction for all renames on a server. */
async function swapInRestoredDatabases(
  destinations: Destinations,
  options: FencedOptions,
  watch?: WriterWatch,
): Promise<RestoredDatabase[]> {
  const applied: RestoredDatabase[] = [];
  for (const [server, onServer] of destinations.groupByServer()) {
    options.signal?.throwIfAborted();
    await watch?.assertNoWriters(onServer);
    const renamings: Renaming[] = [];
    const earlier: TargetDatabase[] = [];
    for (const destination of onServer) {
      const state = await queryNextStepOrThrow(destination);
      const { component } = destination.component;
      if (state.next === 'restore') throw new TypeError(`${component} was not checked before it is put in place`);
      if (state.next === 'switch') renamings.push(...(await planSwapRenames(destination, state, options)));
      else earlier.push(destination);
    }
    const rename = () => server.rename(renamings);
    if (renamings.length > 0) await (watch?.whilePaused(rename) ?? rename());
    for (const destination of onServer) {
      options.onStep?.({ kind: 'in-place', component: destination.component.component });
      applied.push(await finishRestore(destination, earlier.includes(destination), options));
    }
  }
  return applied;
}

/** Finishes a swapped database. Reads the result from the server, so that a repeated run reports the same as the first. */
async function finishRestore(
  destination: TargetDatabase,
  wasSwappedByEarlierRun: boolean,
  options: ApplyOptions,
): Promise<RestoredDatabase> {
  const { component, target, server } = destination;
  const state = await queryNextStepOrThrow(destination);
  const keptAs = state.next === 'nothing' && state.old ? state.names.keptAs : null;
  const lost = keptAs === null ? [] : await server.listLostSettings(keptAs, target.database);
  const { slots = [] } = keptAs === null ? {} : await server.listAttachments(keptAs);
  for (const { what, why, make } of slots)
    options.onWarning?.(`${target.database} lacks ${what}: ${why}. Run in ${target.database}: ${make}`);

  const openDump = () => openArtifactForRestore(options, component.artifact);
  if (!wasSwappedByEarlierRun) await retryRefusedExtensions(destination, keptAs ?? target.database, openDump, options);
  const { leftOut = [] } = (await readMark(destination, keptAs ?? target.database)) ?? {};
  const applied = { component: component.component, database: target.database, keptAs, lost, leftOut };
  const since = wasSwappedByEarlierRun ? await findLastMarkTime(destination, ['replaced', 'in-place']) : undefined;
  return since === undefined ? applied : { ...applied, inPlaceSince: since };
}

/**
 * Some extensions, such as pg_cron, can be created only under the database's real name. So after the swap, tries once
 * more what was left out with them. `marked` is the database whose comment lists that. After a failure the list stays.
 */
async function retryRefusedExtensions(
  destination: TargetDatabase,
  marked: string,
  openDump: () => AsyncIterable<Uint8Array>,
  options: RestoreOptions & Pick<ApplyOptions, 'onWarning'>,
): Promise<void> {
  const { component, target, source, server } = destination;
  const mark = await readMark(destination, marked);
  const before = mark?.leftOut ?? [];
  if (!before.some((each) => each.required === true && isExtension(each))) return;
  try {
    const dump = await openDumpForRestore(component.artifact.content, openDump());
    try {
      const leftOut = await restoreOpenedDump(source, target.database, dump, { ...options, retry: before });
      await server.comment(marked, JSON.stringify({ ...mark, leftOut }));
    } finally {
      await dump.close();
    }
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    if (error instanceof RowCountDiffers) options.onWarning?.(`${error.message}. ${error.remedy}`);
  }
}
