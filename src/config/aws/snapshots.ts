import {
  chooseDefaultRetention,
  computeSnapshotBudgets,
  countMaxSnapshots,
  LIMITS,
  listSnapshotNodes,
  type RetentionCounts,
  type SnapshotBudget,
  type SnapshotNode,
} from '../../core/snapshots/budget.ts';
import { MIN_COPY_AGE_SECONDS } from '../../core/snapshots/copy-retention.ts';
import { getBackupNodes } from '../backup-nodes.ts';
import { getCaptureSources } from '../capture-sources.ts';
import { isSecondVaultCopiedOnAws } from '../from-aws.ts';
import type { Config } from '../schema.ts';

/** The enabled nodes with databases in RDS. */
export const listRdsNodes = (config: Config): SnapshotNode[] =>
  listSnapshotNodes(getBackupNodes(config), getCaptureSources(config));

/** The retention of RDS snapshots. Undefined if the config has neither snapshots nor `retention`. */
export const getSnapshotRetention = (config: Config): RetentionCounts | undefined =>
  config.retention ?? chooseDefaultRetention(listRdsNodes(config));

/** Holds the copies of snapshots against the default quota of the second vault's account. Empty if none are made. */
export function computeCopyBudgets(config: Config): SnapshotBudget[] {
  const nodes = listRdsNodes(config);
  const keep = getSnapshotRetention(config);
  if (!isSecondVaultCopiedOnAws(config) || keep === undefined || nodes.length === 0) return [];
  const { account, region } = config.secondVault?.s3 ?? {};
  const sharesQuota = account === config.aws?.account && region === config.aws?.region;
  const getLimit = (kind: SnapshotBudget['kind']) =>
    Math.max(0, LIMITS[kind] - (sharesQuota ? countMaxSnapshots(nodes, keep, kind) : 0));
  const own = config.secondVault?.retention;
  const tooYoung = Math.ceil(MIN_COPY_AGE_SECONDS / Math.min(...nodes.map(({ everySeconds }) => everySeconds)));
  return computeSnapshotBudgets(nodes, own && { ...own, keepLast: Math.max(own.keepLast ?? 0, tooYoung) }, {
    instance: getLimit('instance'),
    cluster: getLimit('cluster'),
  });
}
