import { isSetNode } from '#config/order.ts';
import { buildIsolatedRestoreTarget } from '#core/drills/copies.ts';
import { defineError } from '#core/errors.ts';
import { ComponentName, formatIsoSeconds, Instant } from '#core/names.ts';
import type { RdsLocation } from '#core/restore/other-region.ts';
import { LogMissing, OutsideLog } from '#core/restore/points.ts';
import type { RdsTarget } from '#core/restore/rds.ts';
import { type SnapshotReference } from '#core/snapshots/snapshots.ts';
import type { TransactionLog } from '#features/restore/contracts/logs.ts';
import { SnapshotGone } from '#features/restore/shared/errors.ts';
import { requireNamedOrOnlyNode } from '#features/shared/config.ts';
import type { Context } from '#features/shared/context.ts';
import { parseRequestTime } from '#features/shared/requests/request-time.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { findSnapshotsRestorableInLocation } from '#vault/copies/usable-copy.ts';
import type { StoredManifest } from '#vault/logs/manifests.ts';
import { findRdsComponent, listChoiceNames, parseRdsChoices } from '../choices.ts';
import { findRdsLog } from '../log.ts';

/** What one database of a copy is restored from. */
export interface CopySource {
  readonly components: readonly string[];
  readonly snapshot: SnapshotReference;
  readonly log?: RdsTarget['log'];
}

/** A backup's snapshots in this account and Region. Rejects with `SnapshotGone` if one is elsewhere. */
export async function listCopySources(ctx: Context, set: StoredManifest, place: RdsLocation): Promise<CopySource[]> {
  const { snapshots, uncopied } = await findSnapshotsRestorableInLocation(await ctx.openVault(), set, place);
  if (uncopied.length > 0)
    throw new SnapshotGone(`of ${uncopied.join(', ')}`, `it is not in ${place.region} of account ${place.account}`);

  const sources = new Map<string, CopySource>();
  for (const { component, snapshot } of snapshots) {
    const components = [...(sources.get(snapshot.id)?.components ?? []), component];
    sources.set(snapshot.id, { components, snapshot });
  }
  return [...sources.values()];
}

/**
 * Makes all sources transaction logs, to one time. Unlike in a recovery, no database goes back further than another,
 * because no node starts on a copy. Rejects with `LogMissing` or `OutsideLog`.
 */
export async function usePointInTime(ctx: Context, sources: readonly CopySource[], at: string): Promise<CopySource[]> {
  const asked = at === 'latest' ? at : parseRequestTime(at, ctx.config.timeZone).getTime();
  const logs = await Promise.all(sources.map(async (source) => ({ source, log: await readLog(ctx, source, asked) })));

  // RDS restores to whole seconds, and a log does not include its end.
  const ends = logs.flatMap(({ log }) => log.spans.map(({ to }) => to - 1));
  const time = Math.floor((asked === 'latest' ? Math.min(...ends) : asked) / 1000) * 1000;
  const to = Instant.parse(formatIsoSeconds(time));

  const result: CopySource[] = [];
  for (const { source, log } of logs) {
    assertLogReaches(source, log, time);
    const point = await log.planPoint(time, false);
    result.push({ ...source, log: { source: point.source, deleted: point.deleted, to } });
  }
  return result;
}

async function readLog(ctx: Context, { snapshot }: CopySource, time: number | 'latest'): Promise<TransactionLog> {
  const { node, component } = snapshot;
  const id = `${node}/${component}`;
  const config = requireNamedOrOnlyNode(ctx.config, node);
  const source = isSetNode(config) ? findRdsLog(config, component) : undefined;
  if (!isSetNode(config) || source === undefined) throw new LogMissing(id, 'the config has no such database in RDS');

  const role = config.components[component]?.role ?? component;
  const log = await source.read(
    ctx,
    { id, node, component: ComponentName.parse(component), role, config },
    time,
    undefined,
  );
  if (typeof log === 'string') throw new LogMissing(id, log);
  return log;
}

function assertLogReaches({ components }: CopySource, { spans }: TransactionLog, time: number): void {
  if (spans.some(({ from, to }) => from <= time && time < to)) return;

  const reach = spans.map(({ from, to }) => `from ${formatIsoSeconds(from)} to ${formatIsoSeconds(to)}`).join(' and ');
  throw new OutsideLog(
    `${components.join(' and ')} cannot be restored to ${formatIsoSeconds(time)}: its log reaches ${reach}`,
    'Give a time in that range, or name a backup with --set instead. `ledgerhold list` shows them.',
  );
}

export const CopyQuotaTight = defineError(
  'CopyQuotaTight',
  'refused',
  (quota: string, free: number, needed: number) => [
    `the account’s quota ${quota} has room for ${free} more, and this copy needs ${needed}, so that a recovery of the node still fits`,
    'Remove another copy with `ledgerhold restore remove`, or ask AWS for a higher quota.',
  ],
);

/** A Multi-AZ cluster always has three instances. */
const countInstances = ({ kind, engine }: SnapshotReference): number =>
  kind === 'cluster' && !engine.startsWith('aurora') ? 3 : 1;

/** A copy takes no snapshot, but it must not take the room that a recovery needs for the same databases. */
export async function assertRoomForRecovery(sources: readonly CopySource[], region: string): Promise<void> {
  const snapshots = sources.map(({ snapshot }) => snapshot);
  const sum = (measure: (snapshot: SnapshotReference) => number) =>
    snapshots.reduce((total, each) => total + measure(each), 0);
  const sizes: Readonly<Record<string, number>> = {
    DBInstances: sum(countInstances),
    DBClusters: sum(({ kind }) => (kind === 'cluster' ? 1 : 0)),
    AllocatedStorage: sum(({ engine, allocatedGibibytes }) => (engine.startsWith('aurora') ? 0 : allocatedGibibytes)),
  };

  const { fetchRdsQuotas } = await import('#aws/snapshots/open.ts');
  for (const { AccountQuotaName: name = '', Used = 0, Max = Number.POSITIVE_INFINITY } of await fetchRdsQuotas(
    region,
  )) {
    const needed = 2 * (sizes[name] ?? 0);
    if (needed > 0 && Max - Used < needed) throw new CopyQuotaTight(name, Math.max(0, Max - Used), needed);
  }
}

export interface CopyPlacement {
  readonly region: string;
  readonly securityGroups: readonly string[];
  readonly use: readonly string[];
  /** The tags of everything that the network creates. */
  readonly tags: Readonly<Record<string, string>>;
}

/**
 * Like the target of a restore test, but in the subnets of the node's database. It has none of that database's tags, by
 * which other tools may select it. Rejects with `UsageError`.
 */
export async function buildCopyTarget(
  ctx: Context,
  { components, snapshot, log }: CopySource,
  { region, securityGroups, use, tags }: CopyPlacement,
): Promise<Omit<RdsTarget, 'beside'>> {
  const choices = parseRdsChoices({ use }, ctx.config, listChoiceNames(snapshot.node, components));
  const {
    'subnet-group': chosenSubnets,
    'instance-class': instanceClass = snapshot.settings.instanceClass,
    ...others
  } = choices;
  const [unsupported] = Object.keys(others);
  if (unsupported !== undefined)
    throw new UsageError(`a copy takes no --use ${unsupported}`, 'It takes only instance-class and subnet-group.');

  const { kind, id } = findRdsComponent(ctx.config, snapshot.node, snapshot.component) ?? {
    kind: snapshot.kind,
    id: snapshot.source,
  };
  const { openRestoreNeeds } = await import('#aws/snapshots/open.ts');
  const { facts, describeGroup } = await openRestoreNeeds(region, kind, id);
  const liveGroups = facts?.settings.securityGroups ?? snapshot.settings.securityGroups;
  for (const group of securityGroups) {
    if (liveGroups.includes(group))
      throw new UsageError(
        `${group} is a security group of the live database ${id}, so the node could connect to the copy`,
        'Name a security group that admits only the machine from which you will read the copy.',
      );
    if ((await describeGroup('securityGroups', group)).exists === false)
      throw new UsageError(`${region} has no security group ${group}`, `Name one in the VPC of ${id}.`);
  }

  // An old backup may name a subnet group that is gone. Without any, RDS would use the default VPC.
  const subnetGroup = chosenSubnets ?? facts?.settings.subnetGroup ?? snapshot.settings.subnetGroup;
  if (subnetGroup === undefined)
    throw new UsageError(`the subnet group of ${id} is not known`, 'Name one with --use subnet-group=NAME.');

  const isolated = buildIsolatedRestoreTarget(snapshot, { subnetGroup, securityGroup: '' }, sha256).snapshot.settings;
  const port = snapshot.settings.port ?? isolated.port;
  const settings = { ...isolated, securityGroups: [...securityGroups], instanceClass, port, tags };
  return { kind: 'rds', snapshot: { ...snapshot, settings }, log };
}
