import type { RdsSourceFacts } from '#aws/snapshots/describe.ts';
import type { PresentState } from '#aws/snapshots/groups.ts';
import { tryRead } from '#core/errors.ts';
import type { ComponentName } from '#core/names.ts';
import { addNotices, buildRestoredInstanceName, type RestorePlan, replaceLosses } from '#core/restore/plan.ts';
import { type ComponentNotice, type Loss, toNotices } from '#core/restore/plan-notices.ts';
import { listRdsTargets, type RdsTarget } from '#core/restore/rds.ts';
import { chooseGroups, type RestoreNeeds } from '#core/restore/rds-groups.ts';
import { buildNewName } from '#core/restore/rds-names.ts';
import type { Tie } from '#core/restore/rds-ties.ts';
import { isSameMajorVersion, type RestoredVersion } from '#core/restore/rds-versions.ts';
import { findOutcome } from '#core/restore/run-record.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { SourceSettings } from '#core/snapshots/snapshots.ts';
import type { Context } from '#features/shared/context.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { readRestoreLog } from '#vault/sets/backup-guard.ts';
import { findSetNode } from '../../deployment/node.ts';
import { getDataStepId } from '../../shared/step-ids.ts';
import { listChoiceNames, parseRdsChoices, type RdsOptions, selectGroups } from './choices.ts';
import { checkPositionsLogin, chooseKey, chooseSecret, findOwnSecret } from './key-and-secret.ts';
import { chooseOldName, describeReplaced } from './old-name.ts';
import type { Planning } from './planning.ts';
import { planTiesOfTarget, queryTies } from './ties.ts';
import { describeVersionChange, queryRestoredVersion, queryVersionOffer } from './version.ts';

/** The fields that planning adds to a database's target, and the settings that replace those of its snapshot. */
interface PlannedDatabase extends Pick<RdsTarget, 'gibibytes' | 'key' | 'secret' | 'replaces'> {
  readonly settings: SourceSettings;
  readonly changesVersion?: boolean;
}

/**
 * Checks and chooses the groups, the key, the secret and the final name of each database in RDS. Rejects with
 * `GroupsGone`, `GroupsIncompatible`, `OutsideLog`, `NeedUnusable` or `RenameBlocked`.
 */
export async function planRdsNeeds(
  ctx: Context | undefined,
  plan: RestorePlan,
  options: RdsOptions,
  backup: Manifest,
  lookUpTies: typeof queryTies = queryTies,
): Promise<RestorePlan> {
  const configured = Object.values(findSetNode(ctx, plan.network, plan.node)?.components ?? {});
  if (ctx === undefined) return plan;
  // A config with none of these keeps the settings of the backup.
  const hasNeeds = (ctx.config.aws ?? options.use) !== undefined || configured.some((each) => each.masterSecret);

  // The look-ups run at once, and the rest in order, because the order of the notices is part of the plan.
  const databases = await mapConcurrent(
    Map.groupBy(listRdsTargets(plan), ([, each]) => each),
    async ([first, same]) => ({ first, same, tied: await lookUpTies(plan, first, findSource(ctx, plan, first).id) }),
  );

  let { components } = plan;
  const losses: Loss[] = [];
  for (const { first, same, tied } of databases) {
    // An earlier plan of the same backup may have left a database with other choices.
    const isChosen = (ctx.stack ?? options.use) !== undefined;
    // `grantRestore` allows only these names for an app's databases, also if its config was fetched from the vault.
    const mayBeOfApp = ctx.config.aws !== undefined && configured.some((each) => each.masterSecret !== undefined);
    const beside =
      isChosen || mayBeOfApp ? buildNewName({ ...first.snapshot, source: first.beside }, plan, sha256) : first.beside;
    const target = { ...first, beside };
    const names = same.map(([component]) => component);
    const notices: ComponentNotice[] = [];
    const planning = startPlanning({ ctx, plan, backup, target, components: names, notices, losses }, options);
    const planned: PlannedDatabase = hasNeeds
      ? await planNeeds(planning, options, tied.ties)
      : { settings: target.snapshot.settings };
    const { settings, changesVersion, ...chosen } = planned;
    const ties = planTiesOfTarget(tied, planning.id, { ...target, replaces: chosen.replaces });

    components = components.map((each) => {
      if (each.target.kind !== 'rds' || !names.includes(each.component)) return each;

      const snapshot = { ...each.target.snapshot, settings };
      const part = addNotices({ ...each, target: { ...each.target, ...chosen, beside, snapshot } }, [
        ...notices,
        ...ties.notices,
      ]);
      if (changesVersion === true) part.changesVersion = true;
      if (ties.tasks.length > 0) part.tasks = ties.tasks;
      return part;
    });
  }
  return replaceLosses({ ...plan, components }, [...plan.losses, ...losses]);
}

/**
 * A restore takes a database with its planned name for its own. That of an earlier recovery may have been used or lost
 * again, so the plan gets other names. In a stack, every plan has its own.
 */
export async function avoidUsedNames(ctx: Context | undefined, plan: RestorePlan): Promise<RestorePlan> {
  if (ctx === undefined || ctx.stack !== undefined || listRdsTargets(plan).length === 0) return plan;
  const vault = await ctx.openVault();
  // A run of several nodes is in the log of the first.
  const entries = await mapConcurrent(ctx.config.nodes, ({ name }) => readRestoreLog(vault, name));
  if (!entries.flat().some(({ run }) => run && findOutcome(run, getDataStepId(plan)))) return plan;
  const components = plan.components.map(({ target, ...part }) => {
    if (target.kind !== 'rds') return { ...part, target };
    const beside = buildRestoredInstanceName(
      { ...target.snapshot, source: target.beside },
      `new-${plan.id.slice(0, 6)}`,
      sha256,
    );
    return { ...part, target: { ...target, beside } };
  });
  return { ...plan, components };
}

/** Adds what the config and the options say about the database. Throws `UsageError`. */
function startPlanning(given: Omit<Planning, 'config' | 'id' | 'location' | 'use'>, options: RdsOptions): Planning {
  const { ctx, plan, components } = given;
  const { snapshot } = given.target;
  const [, , , region = '', account = ''] = snapshot.arn.split(':');
  const use = parseRdsChoices(options, ctx.config, listChoiceNames(plan.node, components));

  return { ...given, ...findSource(ctx, plan, given.target), location: { account, region }, use };
}

function findSource(ctx: Context, plan: RestorePlan, { snapshot }: RdsTarget): Pick<Planning, 'config' | 'id'> {
  // A shared snapshot is named after one component, which may have moved to another server since, and be kept.
  const restored = listRdsTargets(plan).flatMap(([name, each]) => (each.snapshot.arn === snapshot.arn ? name : []));
  const component = restored.includes(snapshot.component) ? snapshot.component : (restored[0] ?? snapshot.component);
  const config = findSetNode(ctx, plan.network, plan.node)?.components[component as ComponentName] ?? {};
  return { config, id: config.rds ?? config.rdsCluster ?? snapshot.source };
}

async function planNeeds(planning: Planning, options: RdsOptions, ties: readonly Tie[]): Promise<PlannedDatabase> {
  const { snapshot } = planning.target;
  const ownSecret = findOwnSecret(planning);
  const takesName = await chooseOldName(planning, options, ties);

  const isAnswerRequired = takesName || options.use !== undefined;
  const present = await queryPresentState(planning, isAnswerRequired);
  if (present === undefined) {
    const secret = await chooseSecret(planning, ownSecret);
    return { settings: snapshot.settings, ...(secret && { secret }) };
  }

  const restored = await queryRestoredVersion(planning.target, options.at === 'latest');
  if (restored.note !== undefined) planning.notices.push({ code: 'VERSION', message: restored.note });
  const offer = await queryVersionOffer(planning.target);
  if (offer.state === 'replaced') planning.notices.push({ code: 'VERSION_RETIRED', message: offer.note });

  // A database that takes the name of a stack's database also takes its settings and key.
  const { facts } = present;
  const inStack = takesName ? facts : undefined;
  const { version } = restored;
  const changesVersion =
    inStack !== undefined && (version === undefined || !isSameMajorVersion(inStack.engineVersion, version));
  if (changesVersion)
    planning.notices.push({ code: 'VERSION_CHANGE', message: describeVersionChange(version, inStack.engineVersion) });

  const adopted = adoptSettings(planning, inStack, changesVersion);
  const withGroups = await planGroups(planning, present, adopted, restored);
  const key = await chooseKey(planning, findOwnKey(planning, facts), planning.use.key ?? inStack?.kmsKey);
  const secret = await chooseSecret(planning, ownSecret);
  await checkPositionsLogin(planning, secret);
  const settings = applyInstanceClass(planning, withGroups);

  const replaces = takesName ? await describeReplaced(planning) : undefined;

  return {
    ...adoptGrownStorage(snapshot.allocatedGibibytes, settings, facts),
    changesVersion,
    ...(key && { key }),
    ...(secret && { secret }),
    ...(replaces && { replaces }),
  };
}

/** Undefined if RDS does not answer. If the answer is required, a second failure rejects instead. */
async function queryPresentState(
  { target, id, location, notices }: Planning,
  isAnswerRequired: boolean,
): Promise<PresentState | undefined> {
  const { openRestoreNeeds } = await import('#aws/snapshots/open.ts');
  const query = () => openRestoreNeeds(location.region, target.snapshot.kind, id);

  const read = await tryRead(query);
  if (read.failure === undefined) return read.value;
  if (isAnswerRequired) return query();

  notices.push({ code: 'GROUPS_NOT_CHECKED', message: `its groups are not checked: ${read.failure.message}` });
  return undefined;
}

/** The settings, with groups that exist and fit the restored version. Rejects like `chooseGroups`. */
async function planGroups(
  { ctx, plan, target, use, notices }: Planning,
  present: RestoreNeeds,
  settings: SourceSettings,
  restored: RestoredVersion,
): Promise<SourceSettings> {
  const { snapshot } = target;
  const request = { restored, names: ctx.config.restore?.otherRegion, wanted: selectGroups(target, use) };
  const groups = await chooseGroups({ ...snapshot, settings }, present, request);

  notices.push(...toNotices('GROUP_CHANGE', groups.notes));
  for (const text of groups.warnings) {
    notices.push({ code: 'GROUP_DEFAULT', message: `it ${text}` });
    ctx.report({ type: 'warning', message: `${plan.node}/${snapshot.component} ${text}` });
  }
  return groups.settings;
}

/** CloudFormation compares only templates, so it would never correct a setting that the backup has from an older one. */
function adoptSettings(
  { target: { snapshot } }: Planning,
  present: RdsSourceFacts | undefined,
  changesVersion: boolean,
): SourceSettings {
  if (present === undefined) return snapshot.settings;
  if (!changesVersion) return present.settings;

  const { subnetGroup, securityGroups, port, serverless } = present.settings;
  return {
    // A serverless reader that was added after the backup needs a range.
    ...(serverless && { serverless }),
    ...snapshot.settings,
    securityGroups,
    ...(subnetGroup && { subnetGroup }),
    ...(port !== undefined && { port }),
  };
}

/** A node that catches up needs its present size again. The IOPS go with it, because RDS limits their ratio. */
function adoptGrownStorage(
  backedUp: number,
  settings: SourceSettings,
  present: RdsSourceFacts | undefined,
): Pick<PlannedDatabase, 'settings' | 'gibibytes'> {
  if (present?.gibibytes === undefined || present.gibibytes <= backedUp) return { settings };

  const { storageType, iops, storageThroughput, maxStorageGibibytes } = present.settings;
  return {
    gibibytes: present.gibibytes,
    settings: { ...settings, storageType, iops, storageThroughput, maxStorageGibibytes },
  };
}

/** The key of the data that is restored. A transaction log has that of the present database. */
function findOwnKey({ target }: Planning, facts: RdsSourceFacts | undefined): string | undefined {
  const source = target.log !== undefined && facts !== undefined ? facts : target.snapshot;
  return source.kmsKey ?? undefined;
}

function applyInstanceClass({ use, notices }: Planning, settings: SourceSettings): SourceSettings {
  const instanceClass = use['instance-class'];
  if (instanceClass === undefined) return settings;

  notices.push({ code: 'CLASS_CHANGE', message: `it gets the class ${instanceClass}` });
  return { ...settings, instanceClass };
}
