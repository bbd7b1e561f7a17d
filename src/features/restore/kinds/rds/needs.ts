import type { RdsSourceFacts } from '../../../../aws/snapshots/describe.ts';
import { defineError, queryWithFallback } from '../../../../core/errors.ts';
import { deriveBackupRestrictions } from '../../../../core/restore/backup-guard.ts';
import { describeNeighbors } from '../../../../core/restore/neighbors.ts';
import { isInAccountAndRegion } from '../../../../core/restore/other-region.ts';
import { buildRestoredInstanceName, type RestorePlan } from '../../../../core/restore/plan.ts';
import {
  isAuroraClusterTarget,
  isBusyOrReady,
  listRdsTargets,
  MANAGED_PASSWORD,
  type RdsTarget,
  RESTORED_FROM_TAG,
  STACK_TAG,
} from '../../../../core/restore/rds.ts';
import { chooseGroups } from '../../../../core/restore/rds-groups.ts';
import { buildNewName, buildOldName, RenameBlocked } from '../../../../core/restore/rds-names.ts';
import { findOutcome } from '../../../../core/restore/run-record.ts';
import type { Manifest } from '../../../../core/sets/manifest.ts';
import { formatRdsAddress, type SourceSettings } from '../../../../core/snapshots/snapshots.ts';
import { mapConcurrent } from '../../../../io/async/map-concurrent.ts';
import { sha256 } from '../../../../io/crypto/digest.ts';
import { readRestoreLog } from '../../../../vault/sets/backup-guard.ts';
import type { Context } from '../../../shared/context.ts';
import { readMasterLogin, resolveLoginOrReason, selectLogin } from '../../../shared/databases/rds-database.ts';
import { UsageError } from '../../../shared/usage-error.ts';
import { openPlanVault } from '../../../shared/vaults.ts';
import { findSetNode } from '../../deployment/node.ts';
import { getDataStepId } from '../../shared/step-ids.ts';
import { listNeighborLosses, queryRdsNeighbors } from '../../survey/neighbors.ts';
import { listChoiceNames, listRdsComponents, parseRdsChoices, type RdsOptions } from './choices.ts';
import { openRdsClientInPlanRegion } from './plan.ts';
import { describeProxyMove, queryProxies } from './proxies.ts';

/** A restore in RDS cannot use a key or a secret. */
export const NeedUnusable = defineError('NeedUnusable', 'refused');

interface Planning {
  readonly ctx: Context;
  readonly plan: RestorePlan;
  readonly target: RdsTarget;
  readonly backup: Manifest;
  readonly notes: string[];
  readonly loses: string[];
}

/**
 * Checks and chooses the groups, the key, the secret and the final name of each database in RDS. Rejects with
 * `GroupsGone`, `NeedUnusable` or `RenameBlocked`.
 */
export async function planRdsNeeds(
  ctx: Context | undefined,
  plan: RestorePlan,
  options: RdsOptions,
  backup: Manifest,
): Promise<RestorePlan> {
  const configured = Object.values(findSetNode(ctx, plan.network, plan.node)?.components ?? {});
  if (ctx === undefined || !(ctx.config.aws ?? options.use ?? configured.some((each) => each.masterSecret)))
    return plan;
  let { components } = plan;
  const loses = [...plan.loses];
  for (const [first, same] of Map.groupBy(listRdsTargets(plan), ([, each]) => each)) {
    // An earlier plan of the same backup may have left a database with other choices.
    const isChosen = (ctx.stack ?? options.use) !== undefined;
    // `grantRestore` allows only these names for an app's databases, also if its config was fetched from the vault.
    const mayBeOfApp = ctx.config.aws !== undefined && configured.some((each) => each.masterSecret !== undefined);
    const beside =
      isChosen || mayBeOfApp ? buildNewName({ ...first.snapshot, source: first.beside }, plan, sha256) : first.beside;
    const target = { ...first, beside };
    const names = same.map(([component]) => component);
    const notes: string[] = [];
    const { settings, ...chosen } = await planDatabase({ ctx, plan, target, backup, notes, loses }, names, options);
    components = components.map((each) =>
      each.target.kind === 'rds' && names.includes(each.component)
        ? {
            ...each,
            target: { ...each.target, ...chosen, beside, snapshot: { ...each.target.snapshot, settings } },
            ...(notes.length > 0 && { notes: [...(each.notes ?? []), ...notes] }),
          }
        : each,
    );
  }
  return { ...plan, components, loses };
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
      `new-${plan.id?.slice(0, 6)}`,
      sha256,
    );
    return { ...part, target: { ...target, beside } };
  });
  return { ...plan, components };
}

async function planDatabase(planning: Planning, components: readonly string[], options: RdsOptions) {
  const { ctx, plan, target, notes } = planning;
  const { snapshot } = target;
  const [, , , region = '', account = ''] = snapshot.arn.split(':');
  const use = parseRdsChoices(options, ctx.config, listChoiceNames(plan.node, components));
  const config = findSetNode(ctx, plan.network, plan.node)?.components[snapshot.component] ?? {};
  const isHere = (arn = '') => isInAccountAndRegion({ account, region }, arn);
  const isCopy = !isHere(snapshot.sourceArn);
  const masterSecret = isCopy && !isHere(config.masterSecret) ? undefined : config.masterSecret;
  if (isCopy && (use.secret ?? masterSecret) === undefined)
    notes.push('its master password is that of the lost database: to set another, add --use secret=ARN');
  const id = config.rds ?? config.rdsCluster ?? snapshot.source;
  const { openRestoreNeeds } = await import('../../../../aws/snapshots/open.ts');
  const open = () => openRestoreNeeds(region, snapshot.kind, id);
  if (use.name !== undefined && ctx.stack === undefined)
    throw new UsageError('--use name=old is for the databases of a stack', 'Add --stack NAME, or leave it out.');
  const takesName =
    ctx.stack !== undefined &&
    options.newNames !== true &&
    !components.some((component) => options.keepsNewNames?.includes(`${plan.node}/${component}`)) &&
    (await chooseOldName(planning, id, components, use.name !== undefined));
  const { answer: needs, unasked } = await queryWithFallback(open, undefined);
  if (needs === undefined && !takesName && options.use === undefined) {
    notes.push(`its groups are not checked: ${unasked}`);
    const secret = await chooseSecret(planning, region, undefined, masterSecret);
    return { settings: snapshot.settings, ...(secret && { secret }) };
  }
  const { facts, ...found } = needs ?? (await open());
  const inStack = takesName ? facts : undefined;
  const groups = await chooseGroups(adoptSettings(planning, inStack), found, ctx.config.restore?.otherRegion, {
    subnetGroup: use['subnet-group'],
    securityGroups: use['security-groups']?.split(','),
    parameterGroup: use['parameter-group'],
    optionGroup: use['option-group'],
  });
  notes.push(...groups.notes);
  const ownKey = (target.log && facts ? facts.kmsKey : snapshot.kmsKey) ?? undefined;
  const key = await chooseKey(planning, ownKey, use.key ?? inStack?.kmsKey);
  const secret = await chooseSecret(planning, region, use.secret, masterSecret);
  const login = selectLogin(config, { secret });
  const hasProbe = findSetNode(ctx, plan.network, plan.node)?.probe !== undefined;
  if (hasProbe && login !== config.positions)
    notes.push('the probe does not have that secret, so only a machine in the VPC can check its positions');
  if (!hasProbe && typeof login?.url === 'object' && login.url.secretsManager !== undefined) {
    const reason = await resolveLoginOrReason(ctx, login);
    if (typeof reason === 'string') notes.push(`its positions will not be checked: ${reason}`);
  }
  const instanceClass = use['instance-class'];
  if (instanceClass !== undefined) notes.push(`it gets the class ${instanceClass}`);
  const replaces = takesName && (await describeReplaced(planning, id, facts, instanceClass));
  if (facts?.attached?.includes(MANAGED_PASSWORD) === true)
    notes.push(
      'the secret that RDS manages stays with the old database, and its next rotation will not reach this one',
    );
  if (replaces && replaces.members.length > 1)
    notes.push('its readers are created anew: check their custom endpoints, failover tiers and auto scaling');
  const { gibibytes = 0 } = inStack ?? {};
  return {
    settings: { ...groups.settings, ...(instanceClass && { instanceClass }) },
    ...(gibibytes > snapshot.allocatedGibibytes && { gibibytes }),
    ...(key && { key }),
    ...(secret && { secret }),
    ...(replaces && { replaces }),
  };
}

/** Whether the restored database takes the name `id`. `isDemanded`: the user has asked for that. */
async function chooseOldName(
  planning: Planning,
  id: string,
  components: readonly string[],
  isDemanded: boolean,
): Promise<boolean> {
  const { ctx, plan, backup, notes, loses } = planning;
  if (!mayTakeName(planning, id, components)) return false;
  if (!isDemanded && !(await isOwnedByStack(planning, id))) return false;

  const node = findSetNode(ctx, plan.network, plan.node);
  const neighbors = await queryRdsNeighbors(ctx, { node, components, backup });
  if (isDemanded || neighbors.names.length === 0) {
    loses.push(...listNeighborLosses(id, neighbors, true));
    return true;
  }

  const reason = `keeps its new name, because ${describeNeighbors(id, neighbors.names)}. Keep ${id}, and any RDS Proxy that leads to it. To take the whole server back instead, add --use name=old`;
  notes.push(`it ${reason}`);
  ctx.report({ type: 'warning', message: `the restored server of ${plan.node} ${reason}` });
  return false;
}

/** A rename moves every component that has the name, so all of them must come from this one restore. */
function mayTakeName({ ctx, plan, target, notes }: Planning, id: string, components: readonly string[]): boolean {
  const fits = listRdsComponents(ctx.config).every(
    (each) =>
      (each.id === id && each.kind === target.snapshot.kind) ===
      (each.node === plan.node && components.includes(each.component)),
  );
  if (!fits) notes.push(`it keeps its new name, because ${id} has other components or is another kind of database`);
  return fits;
}

/** CloudFormation follows a database's name. Terraform follows its resource id, so it would go on managing the old one. */
async function isOwnedByStack({ ctx, plan, target, notes }: Planning, id: string): Promise<boolean> {
  const found = await (await openRdsClientInPlanRegion(plan)).find({ ...target, beside: id });
  // A database that was deleted is not renamed, and its name is free.
  if (found === undefined || STACK_TAG in found.tags) return true;
  // One that an earlier recovery gave the name has no such tag. Only that rename is logged as replacing nothing.
  const address = formatRdsAddress({ kind: target.snapshot.kind, id });
  const { moves } = deriveBackupRestrictions(await readRestoreLog(await openPlanVault(ctx, plan), plan.node));
  if (RESTORED_FROM_TAG in found.tags && moves.some(({ at, replaces }) => at === address && replaces.length === 0))
    return true;
  notes.push(
    `it keeps its new name, because ${id} has no tag of a CloudFormation stack. To swap the names anyway, add --use name=old`,
  );
  return false;
}

/** CloudFormation compares only templates, so it would never correct a setting that the backup has from an older one. */
function adoptSettings({ target: { snapshot }, notes }: Planning, present: RdsSourceFacts | undefined): SourceSettings {
  if (present === undefined) return snapshot.settings;
  if (Number.parseInt(present.engineVersion, 10) === Number.parseInt(snapshot.engineVersion, 10))
    return present.settings;
  notes.push(
    `its backup is of version ${snapshot.engineVersion}, and the stack has ${present.engineVersion}: upgrade it afterwards`,
  );
  const { subnetGroup, securityGroups, port } = present.settings;
  return {
    ...snapshot.settings,
    securityGroups,
    ...(subnetGroup && { subnetGroup }),
    ...(port !== undefined && { port }),
  };
}

/** Undefined if the database keeps the key of its backup. RDS needs that one in any case. */
async function chooseKey(
  { target, notes }: Planning,
  own: string | undefined,
  wanted = own,
): Promise<string | undefined> {
  const { component, kind } = target.snapshot;
  if (wanted !== own && !/^arn:[\w-]+:kms:[\w-]+:\d{12}:key\//.test(wanted ?? ''))
    throw new NeedUnusable(
      `${wanted} is not the ARN of a KMS key`,
      'Give --use key=arn:aws:kms:REGION:ACCOUNT:key/ID.',
    );
  const inspect = (await import('../../../../aws/open.ts')).openKeyInspector();
  for (const key of new Set([own ?? [], wanted ?? []].flat())) {
    const { fault, unseen = fault } = await inspect(key);
    if (/^(Disabled|Pending|Unavailable|NotFound)/.test(fault ?? ''))
      throw new NeedUnusable(
        `RDS cannot restore ${component} without the key ${key}: ${fault}`,
        `Enable it as docs/runbooks/key-endangered.md says, or choose another ${key === own ? 'backup with --set' : 'with --use key=ARN'}.`,
      );
    if (unseen !== undefined) notes.push(`not checked: whether the key ${key} is enabled`);
  }
  if (wanted === own) return undefined;
  if (kind === 'instance' && target.log !== undefined)
    throw new NeedUnusable(
      `RDS cannot change the key of ${component} in a restore from its log`,
      'Restore a backup with --set, or keep the key.',
    );
  const copy = kind === 'instance' ? `, through the snapshot ${target.beside}, which you may delete afterwards` : '';
  notes.push(`it gets the key ${wanted}${copy}`);
  return wanted;
}

/** A backup has the passwords of its time, and a secret may have been rotated or created again since. */
async function chooseSecret(
  { ctx, target, notes }: Planning,
  region: string,
  chosen: string | undefined,
  own: string | undefined,
): Promise<string | undefined> {
  const secret = chosen ?? own ?? 'none';
  if (secret === 'none') {
    if (ctx.stack !== undefined) notes.push('it has the passwords of the backup');
    return undefined;
  }
  const { inspectSecret } = await import('../../../../aws/secrets/secret-states.ts');
  const { answer } = await queryWithFallback(() => inspectSecret(secret, region), undefined);
  const fault = answer?.fault ?? (await readMasterLogin(ctx, secret));
  // Whoever only plans may not read the stack's secret.
  if (typeof fault === 'string' && (answer?.fault ?? chosen) !== undefined)
    throw new NeedUnusable(
      `${target.snapshot.component} cannot get its password from ${secret}: ${fault}`,
      'Restore that secret, name another with --use secret=ARN, or keep the password of the backup with --use secret=none.',
    );
  notes.push(`its master user gets the password in ${secret}${typeof fault === 'string' ? `, but ${fault}` : ''}`);
  return secret;
}

async function describeReplaced(
  { ctx, plan, target, notes }: Planning,
  id: string,
  facts: RdsSourceFacts | undefined,
  chosenClass: string | undefined,
): Promise<NonNullable<RdsTarget['replaces']>> {
  const found = await (await openRdsClientInPlanRegion(plan)).find({ ...target, beside: id });
  if (found !== undefined && !isBusyOrReady(found.status)) throw new RenameBlocked(id, `it is ${found.status}`);
  const describe = (source: string, resourceId: string | undefined) => ({
    id: source,
    keptAs: buildOldName({ ...target.snapshot, source }, plan, sha256),
    ...(resourceId !== undefined && { resourceId }),
  });
  // Only Aurora's instances are resources of a stack, and not those that autoscaling adds.
  const isAurora = isAuroraClusterTarget(target);
  const members = (found?.members ?? []).filter((each) => isAurora && !each.id.startsWith('application-autoscaling-'));
  const replaced = describe(id, found?.resourceId);
  const { kind } = target.snapshot;
  const { answer: proxies, unasked } = await queryProxies(ctx, kind, id);
  if (unasked !== undefined)
    notes.push(
      `not checked: whether an RDS Proxy leads to ${id}. If one does, deregister its target now, and register it again before the node starts`,
    );
  for (const proxy of proxies)
    notes.push(
      `you must move the RDS Proxy ${proxy} before the node starts, with permissions that \`grantRestore\` lacks: rds:DeregisterDBProxyTargets and rds:RegisterDBProxyTargets`,
    );
  return {
    ...replaced,
    members: members.map(({ id: name, resourceId, instanceClass }) => ({
      ...describe(name, resourceId),
      ...(instanceClass && { instanceClass: chosenClass ?? instanceClass }),
    })),
    attached: [
      ...(facts?.attached ?? []),
      ...proxies.map((proxy) => describeProxyMove(proxy, kind, replaced)),
      ...(isAurora && members.length === 0 ? ['instances with the names that the stack has for them'] : []),
    ],
  };
}
