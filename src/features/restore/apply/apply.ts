import { isDeepStrictEqual } from 'node:util';
import { formatSetId } from '../../../core/names.ts';
import type { ByteFilter, Clock } from '../../../core/ports.ts';
import type { LeftOut } from '../../../core/restore/left-out.ts';
import type { RestorePlan } from '../../../core/restore/plan.ts';
import type { Reading } from '../../../core/sets/positions.ts';
import type { Vault } from '../../../core/vault.ts';
import type { PostgresSource } from '../../../io/postgres/connection.ts';
import { queryDatabaseFacts } from '../../../io/postgres/restore.ts';
import { listUndumpedObjects } from '../../../io/postgres/restores/preflight.ts';
import type { Renaming } from '../../../io/postgres/servers/database-server.ts';
import type { ToolOptions } from '../../../io/postgres/tools.ts';
import { openArtifact } from '../../../vault/artifact.ts';
import { NotADocument } from '../../../vault/documents.ts';
import { listManifestSeqs, readManifest, toAttestedPosition } from '../../../vault/manifests.ts';
import { type VerifiedSet, type VerifySetOptions, verifySingleSet } from '../../../vault/verify/verified-set.ts';
import { refuseOld } from './age.ts';
import { FenceMissing, PlanOutdated } from './errors.ts';
import { type Watch, type WatchOptions, watchWriters } from './fence/watch.ts';
import { refuseOtherNode } from './other-node.ts';
import { openPlaces, type Places } from './places.ts';
import { refuseUnready, wantedIn } from './readiness.ts';
import { checkMeaning, type Meaning, type Restored, readingOf } from './reading.ts';
import { meaningOf } from './soundness.ts';
import {
  type BesideOptions,
  lastMark,
  leftOutOf,
  markChecked,
  type Place,
  refuseForeign,
  refuseVisitors,
  restoreBeside,
  switching,
  type UsableState,
  usableState,
} from './target.ts';

export interface ApplyOptions extends VerifySetOptions, ToolOptions {
  /** Absent if nothing is encrypted. */
  readonly decrypt?: ByteFilter;
  /** The config's database for a component, with its password. */
  readonly source: (component: string) => PostgresSource;
  /** Who confirmed that the node is stopped; absent if nobody did. */
  readonly fencedBy?: string;
  readonly clock: Clock;
  readonly onStep?: (step: RestoreStep) => void;
  /** Called before the first restore, with each reason why it could fail. */
  readonly onWarning?: (component: string, doubt: LeftOut) => void;
  /** Called when a client that may write connects to a database that is being replaced. That blocks the switch. */
  readonly onWriter?: WatchOptions['onWriter'];
  /** Called before the first restore, unless all is in place. Rejects if the node would conflict with other nodes. */
  readonly refuseMisfits?: () => Promise<void>;
  /** Called once all checks have passed, before anything is changed. Not called if all is in place. */
  readonly onBegin?: () => Promise<void>;
  /** Readings of components that were restored elsewhere, by name. */
  readonly readings?: ReadonlyMap<string, Reading>;
}

/** The progress of a restore. `bytes` of the dump are done, `of` is its total size. */
export type RestoreStep =
  | { readonly kind: 'restoring'; readonly component: string; readonly bytes: number; readonly of: number }
  | { readonly kind: 'checked' | 'found-checked' | 'found-in-place' | 'in-place'; readonly component: string };

/** A restored database. */
export interface Applied {
  readonly component: string;
  readonly database: string;
  /** The new name of the old database; null if there was none. */
  readonly keptAs: string | null;
  /** Settings of the old database that were not copied, because they need another user, such as a superuser. */
  readonly lost: readonly string[];
  /** What differs from the captured database, and the statement that corrects it. */
  readonly leftOut: readonly LeftOut[];
  /** Since when it has been in place, if an earlier call of `applyPlan` put it there. */
  readonly inPlaceSince?: string;
}

/**
 * Restores each database of the plan into a staging database, and checks that it matches the capture. Swaps the names
 * only if all of them do. After an interruption, call it again: it continues from the databases' names and comments.
 * Rejects with a class of `errors.ts`, `NoSafeSet`, `ArtifactDamaged`, `IdentityNeeded`, or an error of the databases.
 */
export async function applyPlan(plan: RestorePlan, options: ApplyOptions): Promise<Applied[]> {
  const set = await soundSet(plan, options);
  await refuseNewer(plan, options);
  const { fencedBy, ...rest } = options;
  if (fencedBy === undefined) throw new FenceMissing(plan.node);
  const places = await openPlaces(plan, options);
  try {
    await places.lock();
    const open = await unfinished(places);
    for (const [place, { names }] of open) {
      await refuseForeign(place);
      await refuseOtherNode(place, set);
      await refuseVisitors(place, names);
    }
    for (const [component, { doubts }] of await refuseUnready(wantedIn(open, set), options)) {
      for (const doubt of doubts) options.onWarning?.(component, doubt);
    }
    // If everything is in place the node may run already, so its databases may have changed.
    if (open.length === 0) return await switchOver(places, { ...rest, fencedBy });
    refuseOld(plan, set, options.clock.now());
    await options.refuseMisfits?.();
    await options.onBegin?.();
    const watch = await watchWriters(places.all, options);
    try {
      await prepare(places, set, { ...rest, fencedBy });
      const applied = await switchOver(places, { ...rest, fencedBy }, watch);
      await watch.look();
      return applied;
    } finally {
      await watch.end();
    }
  } finally {
    await places.close();
  }
}

async function unfinished({ all }: Places): Promise<[Place, UsableState][]> {
  const states: [Place, UsableState][] = [];
  for (const place of all) states.push([place, await usableState(place)]);
  return states.filter(([, { next }]) => next !== 'nothing');
}

type Fenced = ApplyOptions & { readonly fencedBy: string };

/** Verifies the set again, and checks that it has the plan's artifacts. */
export async function soundSet(
  plan: RestorePlan,
  options: VerifySetOptions,
): Promise<VerifiedSet & { meaning: Meaning }> {
  const set = await verifySingleSet(plan.node, plan.seq, options);
  if (set.manifest.sha256 !== plan.manifest) throw new PlanOutdated(`${plan.set} has changed`);
  const meaning = meaningOf(set, acceptsDoubt(plan));
  for (const { component, artifact } of plan.components) {
    const cited = set.proof.artifacts.find((each) => each.component === component)?.artifact;
    if (!isDeepStrictEqual(cited, artifact)) throw new PlanOutdated(`${component} of ${plan.set} has changed`);
  }
  return { ...set, meaning };
}

const acceptsDoubt = ({ accepted }: RestorePlan): boolean => accepted.some(({ hazard }) => hazard === 'unproven');

/** Rejects if a set was sealed after the plan was made: then the node has continued to work. */
export async function refuseNewer(plan: RestorePlan, { vault }: VerifySetOptions): Promise<void> {
  const newer = (await listManifestSeqs(vault, plan.node)).filter((seq) => seq > plan.seq);
  for (const seq of newer.toReversed()) {
    const sealedAt = await sealedAtOf(vault, plan.node, seq);
    if (sealedAt === undefined) continue;
    if (Date.parse(sealedAt) <= Date.parse(plan.createdAt)) return;
    throw new PlanOutdated(
      `set ${formatSetId(plan.node, seq)} was sealed after it, at ${sealedAt}: a newer state exists`,
      'Stop `ledgerhold serve` and every other backup of this node. Then make a new plan with `ledgerhold restore plan`.',
    );
  }
}

/** Undefined for a damaged manifest: plans skip those. */
async function sealedAtOf(vault: Vault, node: string, seq: number): Promise<string | undefined> {
  try {
    return (await readManifest(vault, node, seq))?.value.sealedAt;
  } catch (error) {
    if (error instanceof NotADocument) return undefined;
    throw error;
  }
}

/** Restores and checks the databases that are missing. Does not touch the databases in use. */
async function prepare(places: Places, set: VerifiedSet & { meaning: Meaning }, options: Fenced): Promise<void> {
  const restored: Restored[] = [];
  for (const { component, role, artifact, target } of places.plan.components) {
    options.signal?.throwIfAborted();
    const captured = set.proof.receipts.get(component)?.end?.value.reading;
    const place = places.of(component);
    if (target.kind !== 'database' || place === undefined) {
      restored.push({
        component,
        role,
        attested: captured,
        reading: options.readings?.get(component) ?? captured,
      });
      continue;
    }
    const absent = listUndumpedObjects(set.proof.receipts.get(component)?.end?.value.notes);
    const dump = openArtifact(options.vault, artifact, options.decrypt);
    const { next, names } = await restoreOne(place, dump, { ...options, absent });
    const where = next === 'nothing' ? names.database : names.beside;
    const facts = await queryDatabaseFacts(place.source, where, set.meaning.positions.queries, options);
    const reading = readingOf(component, role, facts, set.meaning);
    if (next === 'nothing' && !isDeepStrictEqual(reading, captured)) {
      throw new PlanOutdated(`an earlier attempt put ${component} in place, and it was changed since`);
    }
    restored.push({ component, role, attested: captured, reading });
  }
  checkMeaning(places.plan.set, [...restored, ...notIn(places.plan, set)], set.meaning, acceptsDoubt(places.plan));
  for (const place of places.all) {
    const { next, names } = await usableState(place);
    // Only a database that this call has restored is still marked as unfinished.
    if (next !== 'restore') continue;
    await markChecked(place, names, options);
    options.onStep?.({ kind: 'checked', component: place.component.component });
  }
}

/** The set's components that the plan omits, with their captured readings: the invariants may need them. */
const notIn = ({ components }: RestorePlan, { manifest, proof }: VerifiedSet): Restored[] =>
  manifest.value.components
    .filter(({ component }) => !components.some((planned) => planned.component === component))
    .map((part) => {
      const found = toAttestedPosition(part, proof.receipts.get(part.component)?.end?.value);
      return { ...found, attested: found.reading };
    });

type OneOptions = Fenced & Pick<BesideOptions, 'absent'>;

async function restoreOne(place: Place, dump: AsyncIterable<Uint8Array>, options: OneOptions) {
  const state = await usableState(place);
  const { component } = place.component;
  if (state.next === 'restore') await restoreBeside(place, state, dump, besideOptions(place, options));
  else options.onStep?.({ kind: state.next === 'switch' ? 'found-checked' : 'found-in-place', component });
  return state;
}

function besideOptions({ component: { component, artifact } }: Place, options: OneOptions): BesideOptions {
  const onBytes = (bytes: number) => options.onStep?.({ kind: 'restoring', component, bytes, of: artifact.plain.size });
  return { ...options, onBytes };
}

/** Puts the restored databases in place, with one transaction for all renames on a server. */
async function switchOver(places: Places, options: Fenced, watch?: Watch): Promise<Applied[]> {
  const applied: Applied[] = [];
  for (const [server, ours] of places.byServer()) {
    options.signal?.throwIfAborted();
    await watch?.refuse(ours);
    const renamings: Renaming[] = [];
    const earlier: Place[] = [];
    for (const place of ours) {
      const state = await usableState(place);
      const { component } = place.component;
      if (state.next === 'restore') throw new TypeError(`${component} was not checked before it is put in place`);
      if (state.next === 'switch') renamings.push(...(await switching(place, state, options)));
      else earlier.push(place);
    }
    if (renamings.length > 0) await server.rename(renamings);
    for (const place of ours) {
      options.onStep?.({ kind: 'in-place', component: place.component.component });
      applied.push(await appliedAt(place, earlier.includes(place)));
    }
  }
  return applied;
}

/** Reads the result from the server, so that a second run reports the same. `earlier`: an earlier run put it in place. */
async function appliedAt(place: Place, earlier: boolean): Promise<Applied> {
  const { component, target, server } = place;
  const state = await usableState(place);
  const keptAs = state.next === 'nothing' && state.old ? state.names.keptAs : null;
  const lost = keptAs === null ? [] : await server.listLostSettings(keptAs, target.database);
  const leftOut = await leftOutOf(place, keptAs ?? target.database);
  const applied = { component: component.component, database: target.database, keptAs, lost, leftOut };
  const since = earlier ? await lastMark(place, ['replaced', 'in-place']) : undefined;
  return since === undefined ? applied : { ...applied, inPlaceSince: since };
}
