import { getBackupNodes } from '../../config/backup-nodes.ts';
import { getCaptureSources } from '../../config/capture-sources.ts';
import type { SetNode } from '../../config/nodes.ts';
import type { Config } from '../../config/schema.ts';
import {
  chooseDefaultRetention,
  computeSnapshotBudgets,
  describeBudgetOverrun,
  type Keep,
  LIMITS,
  listSnapshotNodes,
  type SnapshotBudget,
  type SnapshotLimits,
} from '../../core/snapshots/budget.ts';
import { snapshotSources } from './snapshot-sources.ts';

/** A budget, and what to change if it is exceeded. */
export interface ToldBudget extends SnapshotBudget {
  readonly overrun?: { readonly text: string; readonly remedy: string };
}

const inRds = (config: Config) => listSnapshotNodes(getBackupNodes(config), getCaptureSources(config));

/** The retention of a node's sets. Without one in the config, only nodes with snapshots have any: these have a quota. */
export function keepOf(config: Config, node: SetNode): Keep {
  return (
    config.retention ?? (snapshotSources(node).length > 0 ? chooseDefaultRetention(inRds(config)) : undefined) ?? {}
  );
}

/** The snapshots that the deployed network needs. Empty if none of its nodes has a database in RDS. */
export function snapshotBudgetsOf(config: Config, limits: SnapshotLimits = LIMITS): ToldBudget[] {
  const nodes = inRds(config);
  return computeSnapshotBudgets(nodes, config.retention ?? chooseDefaultRetention(nodes), limits).map((budget) =>
    budget.failsOnDay === undefined ? budget : { ...budget, overrun: describeBudgetOverrun(budget, nodes) },
  );
}
