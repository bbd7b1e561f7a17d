import { isDeepStrictEqual } from 'node:util';
import { tryRead } from '#core/errors.ts';
import { mergeChoices, splitChoice } from '#core/restore/corrections.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import { isAuroraClusterTarget, listRdsTargets, type RdsTarget } from '#core/restore/rds.ts';
import { assertGroupsUsable, type RestoreNeeds } from '#core/restore/rds-groups.ts';
import { isSameMajorVersion } from '#core/restore/rds-versions.ts';
import { CHOOSE_ANOTHER_CLASS } from '#core/snapshots/rds.ts';
import type { Context } from '#features/shared/context.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import type { Corrections } from '../../contracts/kind.ts';
import { type Inspection, PERMISSIONS_CHECK, type RunState } from '../../contracts/recovery.ts';
import { ConditionFailed, RecoveryConflict } from '../../shared/run-errors.ts';
import { correctTarget, findRdsComponent, parseTargetChoices } from './choices.ts';
import { chooseKey } from './key-and-secret.ts';
import { openRdsClientInPlanRegion } from './plan.ts';
import { getTargetRegion, queryRestoredVersion, queryVersionOffer, type VersionOffer } from './version.ts';

// Checks the settings of the databases that a recovery has yet to create.

interface PlannedDatabase {
  readonly plan: RestorePlan;
  readonly target: RdsTarget;
  /** What RDS has yet to create. Aurora's instances follow their cluster. */
  readonly missing: 'database' | 'instances' | 'nothing';
}

type Checker = Pick<RunState, 'ctx' | 'done'>;

async function listDatabases(plans: readonly RestorePlan[]): Promise<PlannedDatabase[]> {
  const planByTarget = new Map(
    plans.flatMap((plan) => listRdsTargets(plan).map(([, target]) => [target, plan] as const)),
  );

  return mapConcurrent(planByTarget, async ([target, plan]): Promise<PlannedDatabase> => {
    const found = await (await openRdsClientInPlanRegion(plan)).find(target);
    if (found === undefined) return { plan, target, missing: 'database' };

    const lacksInstances = isAuroraClusterTarget(target) && found.members.length <= listReaders(target).length;
    return { plan, target, missing: lacksInstances ? 'instances' : 'nothing' };
  });
}

const listReaders = ({ replaces }: RdsTarget) => replaces?.members.slice(1) ?? [];

const correct = ({ config }: Context, { plan, target }: PlannedDatabase, use: readonly string[]): RdsTarget =>
  correctTarget(target, parseTargetChoices(plan, target, config, use));

/** A plan may be older than an upgrade or a deployment. Rejects if RDS would refuse its version, groups, class or time. */
export async function inspectSettings(
  checker: Checker,
  plans: readonly RestorePlan[],
  corrections: readonly string[] = [],
): Promise<Inspection> {
  const pending = (await listDatabases(plans)).filter(({ missing }) => missing !== 'nothing');
  const results = await mapConcurrent(pending, async (each) => {
    const offer = await queryPendingOffer(each);
    const uncheckedVersion = checkVersionOffer(checker, each.target, offer);
    return {
      changed: offer.state === 'replaced' ? [`Version of ${each.target.snapshot.component}: ${offer.note}`] : [],
      unchecked: [...uncheckedVersion, ...(await checkDatabase(checker, each, corrections, offer))],
    };
  });

  const unchecked = [...new Set(results.flatMap((each) => each.unchecked))];
  return { summary: [...results.flatMap(({ changed }) => changed), ...unchecked], unchecked, checks: [] };
}

/** A cluster that exists has its version already. */
const queryPendingOffer = async ({ target, missing }: PlannedDatabase): Promise<VersionOffer> =>
  missing === 'database' ? queryVersionOffer(target) : { state: 'offered' };

/** Returns what could not be checked. Throws `ConditionFailed` if no version can restore the snapshot. */
function checkVersionOffer({ done }: Checker, { snapshot }: RdsTarget, offer: VersionOffer): string[] {
  const title = `RDS offers ${snapshot.engine} ${snapshot.engineVersion} or a later minor version`;
  if (offer.state === 'unknown') return [`Version: not checked whether ${title} (${offer.why})`];
  if (offer.state !== 'retired' || done?.includes(PERMISSIONS_CHECK) === true) return [];

  const remedy = `Choose a backup of a later major version with --set, or restore the snapshot ${snapshot.id} in RDS yourself, with a version that RDS offers for it. To try this one anyway, add --done ${PERMISSIONS_CHECK}.`;
  throw new ConditionFailed({ title, remedy }, 'it lists none');
}

/** Resolves to what could not be checked. */
async function checkDatabase(
  { ctx, done }: Checker,
  database: PlannedDatabase,
  use: readonly string[],
  offer: VersionOffer,
): Promise<string[]> {
  const target = correct(ctx, database, use);
  const { component, engine, settings } = target.snapshot;
  const read = await tryRead(() => queryNeeds(ctx, target));
  if (read.failure !== undefined) return [`Settings of ${component}: not checked (${read.failure.message})`];

  const needs = read.value;
  const restored = await queryRestoredVersion(target);
  const groups = database.missing === 'database' ? settings : { writerParameterGroup: settings.writerParameterGroup };
  await assertGroupsUsable(groups, needs, engine, restored);

  if (restored.version === undefined || done?.includes(PERMISSIONS_CHECK) === true) return [];
  const version = offer.state === 'replaced' ? offer.version : restored.version;
  const classes = listUntriedClasses(target, needs, version);
  return (await mapConcurrent(classes, (instanceClass) => checkClass(target, version, instanceClass))).flat();
}

async function queryNeeds({ config }: Context, target: RdsTarget) {
  const { node, component, kind, source } = target.snapshot;
  const { openRestoreNeeds } = await import('#aws/snapshots/open.ts');
  return openRestoreNeeds(getTargetRegion(target), kind, findRdsComponent(config, node, component)?.id ?? source);
}

/** The classes on which the present database does not run this major version. */
function listUntriedClasses(target: RdsTarget, { facts }: RestoreNeeds, version: string): string[] {
  const { instanceClass } = target.snapshot.settings;
  const isSameVersion = facts !== undefined && isSameMajorVersion(facts.engineVersion, version);
  if (isSameVersion && instanceClass === facts.settings.instanceClass) return [];

  return [...new Set([{ instanceClass }, ...listReaders(target)].flatMap((each) => each.instanceClass ?? []))];
}

async function checkClass(target: RdsTarget, version: string, instanceClass: string): Promise<string[]> {
  const { engine } = target.snapshot;
  const region = getTargetRegion(target);
  const { isClassOffered } = await import('#aws/snapshots/versions.ts');
  const query = () => isClassOffered(region, { engine, version, instanceClass });

  const offered = await tryRead(query);
  const title = `RDS offers ${instanceClass} for ${engine} ${version}`;
  if (offered.failure !== undefined || offered.value === undefined)
    return [
      `Class: not checked whether ${title} (${offered.failure?.message ?? 'it lists no class for that version'})`,
    ];
  if (offered.value) return [];

  const remedy = `${CHOOSE_ANOTHER_CLASS} To try this one anyway, add --done ${PERMISSIONS_CHECK}.`;
  throw new ConditionFailed({ title, remedy }, `it does not list that class in ${region}`);
}

/** Rejects unless the corrections can still apply, and RDS would accept them. */
export async function assertRdsCorrections(
  checker: Checker,
  plans: readonly RestorePlan[],
  { earlier, given }: Corrections,
): Promise<void> {
  const { ctx } = checker;
  const databases = await listDatabases(plans);
  const merged = mergeChoices(earlier, given);

  for (const choice of given) {
    const { need } = splitChoice(choice);
    const ofNeed = (use: readonly string[]) => use.filter((each) => splitChoice(each).need === need);
    const changed = databases.filter((each) => {
      const [before, after] = [earlier, merged].map((use) => correct(ctx, each, ofNeed(use)));
      return !isDeepStrictEqual(before, after);
    });
    if (changed.length > 0) assertChangeAllowed(ctx, choice, changed);
  }

  for (const database of databases.filter(({ missing }) => missing !== 'nothing')) {
    await assertKeyUsable(ctx, database, given);
    await checkDatabase(checker, database, merged, await queryPendingOffer(database));
  }
}

/** `changed`: the databases to which the choice makes a difference. Warns of those for which it comes too late. */
function assertChangeAllowed({ config, report }: Context, choice: string, changed: readonly PlannedDatabase[]): void {
  const { need } = splitChoice(choice);
  const isClass = need === 'instance-class';
  const needsApproval = (config.restore?.people ?? 1) > 1;
  if (needsApproval && !isClass)
    throw new RecoveryConflict(`--use ${choice} would change a plan that needs approval`, 'leave that option out');

  const isForInstances = isClass || need === 'instance-parameter-group';
  const created = changed.filter(
    ({ missing }) => missing === 'nothing' || (missing === 'instances' && !isForInstances),
  );
  if (created.length === 0) return;

  const message = `--use ${choice} does not apply to ${created.map(({ target }) => target.beside).join(', ')}, which RDS has already created`;
  if (created.length === changed.length && !isClass) throw new RecoveryConflict(message, 'leave that option out');
  report({ type: 'warning', message });
}

async function assertKeyUsable(
  ctx: Context,
  { plan, target, missing }: PlannedDatabase,
  use: readonly string[],
): Promise<void> {
  const { key } = parseTargetChoices(plan, target, ctx.config, use);
  if (key === undefined || missing !== 'database') return;

  const { snapshot, log, beside } = target;
  const present = log && (await queryNeeds(ctx, target)).facts;
  await chooseKey({ target, notices: [] }, (present ?? snapshot).kmsKey ?? undefined, key);
  if (snapshot.kind === 'cluster' || key === snapshot.kmsKey) return;

  const copy = await (await openRdsClientInPlanRegion(plan)).snapshot({
    ...target,
    snapshot: { ...snapshot, id: beside },
  });
  if (copy !== undefined && copy.kmsKey !== key)
    throw new RecoveryConflict(
      `the snapshot ${beside} already has the key ${copy.kmsKey}`,
      'delete that snapshot first',
    );
}
