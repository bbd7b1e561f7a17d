import { MIN_COPY_AGE_SECONDS } from '#core/copies/copy-retention.ts';
import { getOwnRetentions, getPruningWindows } from '#core/retention/node-settings.ts';
import {
  computeSnapshotBudgets,
  countMaxSnapshots,
  DEFAULT_RETENTION,
  LIMITS,
  listSnapshotNodes,
  type SnapshotBudget,
  type SnapshotLimits,
  type SnapshotNode,
} from '#core/retention/snapshot-budget.ts';
import type { RetentionPolicy } from '#core/sets/retention-policy.ts';
import type { DeclaredQuotas } from '#core/snapshots/quota.ts';
import { isSecondVaultCopiedOnAws, usesIntermediateCopies } from '../from-aws.ts';
import type { Config, SnapshotQuota } from '../schema.ts';
import { getBackupNodes } from '../sets/backup-nodes.ts';
import { getCaptureSources } from './capture-sources.ts';
import { estimateQueueSeconds } from './shared-servers.ts';

/** The enabled nodes with databases in RDS. */
export function listRdsNodes(config: Config): SnapshotNode[] {
  const windows = getPruningWindows(config.nodes);
  const own = getOwnRetentions(config.nodes);
  const queues = estimateQueueSeconds(config);
  const nodes = getBackupNodes(config).map((each) => ({
    ...each,
    keep: own.get(each.run.node),
    maxGapHours: windows[each.run.node],
    testEveryDays: config.aws?.drills?.every,
    queueSeconds: queues.get(each.run.node),
  }));
  const hasIntermediateCopies = usesIntermediateCopies(config);
  return listSnapshotNodes(nodes, getCaptureSources(config)).map((node) => ({ ...node, hasIntermediateCopies }));
}

/** The retention of RDS snapshots, for nodes without their own. Undefined if the config neither has nor needs one. */
export function getSnapshotRetention(config: Config): RetentionPolicy | undefined {
  if (config.retention !== undefined) return config.retention;
  return listRdsNodes(config).some(({ keep }) => keep === undefined) ? DEFAULT_RETENTION : undefined;
}

/** The quotas by a `snapshotQuota`, or else AWS's defaults. */
export function toSnapshotLimits(quota: SnapshotQuota = {}): SnapshotLimits {
  if (typeof quota === 'number') return { instance: quota, cluster: quota };
  return { instance: quota.instances ?? LIMITS.instance, cluster: quota.clusters ?? LIMITS.cluster };
}

/** Undefined if the config has no `aws.snapshotQuota`. */
export function getDeclaredQuotas(config: Config): DeclaredQuotas | undefined {
  if (config.aws?.snapshotQuota === undefined) return undefined;

  const { instance, cluster } = toSnapshotLimits(config.aws.snapshotQuota);
  const nodes = listRdsNodes(config);
  return {
    ...(nodes.some((node) => node.instance > 0) && { instance }),
    ...(nodes.some((node) => node.cluster > 0) && { cluster }),
  };
}

const sharesQuota = ({ aws, secondVault }: Config): boolean =>
  secondVault?.s3?.account === aws?.account && secondVault?.s3?.region === aws?.region;

/** The quotas of the second vault's account and Region. */
export function getCopyLimits(config: Config): SnapshotLimits {
  const inherited = sharesQuota(config) ? config.aws?.snapshotQuota : undefined;
  return toSnapshotLimits(config.secondVault?.snapshotQuota ?? inherited);
}

/** Holds the copies of snapshots against the quota of the second vault's account. Empty if none are made. */
export function computeCopyBudgets(config: Config, own = config.secondVault?.retention): SnapshotBudget[] {
  const nodes = listRdsNodes(config);
  const keep = getSnapshotRetention(config) ?? {};
  if (!isSecondVaultCopiedOnAws(config) || nodes.length === 0) return [];
  const limits = getCopyLimits(config);
  const getLimit = (kind: SnapshotBudget['kind']) =>
    Math.max(0, limits[kind] - (sharesQuota(config) ? countMaxSnapshots(nodes, keep, kind) : 0));
  const tooYoung = Math.ceil(MIN_COPY_AGE_SECONDS / Math.min(...nodes.map(({ everySeconds }) => everySeconds)));
  // A node's own policy does not apply in the second account, and `history` keeps no snapshots.
  const copied = nodes.map((node) => ({ ...node, keep: undefined, hasIntermediateCopies: false }));
  return computeSnapshotBudgets(
    copied,
    own && { ...own, history: undefined, keepLast: Math.max(own.keepLast ?? 0, tooYoung) },
    {
      instance: getLimit('instance'),
      cluster: getLimit('cluster'),
    },
  );
}
