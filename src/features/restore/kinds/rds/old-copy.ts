import type { RestorePlan } from '../../../../core/restore/plan.ts';
import type { RdsTarget } from '../../../../core/restore/rds.ts';
import { DONE, notDone } from '../../../../core/restore/steps.ts';
import { queryWithFallback } from '../../../backup/in-progress.ts';
import { withEndpoint } from '../../../shared/rds-database.ts';
import type { RunCondition, RunState } from '../../contracts/recovery.ts';
import { isInUse } from '../../deployment/clients.ts';
import { type RecoveredNode, reachDatabases } from '../../deployment/node.ts';
import { findRdsComponent } from './choices.ts';
import { openRdsClientInPlanRegion } from './plan.ts';

export interface Copy {
  readonly plan: RestorePlan;
  readonly component: string;
  readonly target: RdsTarget;
}

/** A database that keeps its name still serves a copy with the old settings. One that does not answer shows no sign. */
export const requireNoOldCopy = (node: RecoveredNode, copies: readonly Copy[]): RunCondition => ({
  id: `no-old-copy-${node.name}`,
  title: `no copy of ${node.name} runs on its old databases`,
  read: async (run) => {
    for (const copy of copies)
      if ((await queryWithFallback(() => isOldInUse(run, node, copy), false)).answer)
        return notDone(`the old database of ${copy.component} is in use`);
    return DONE;
  },
  remedy: `Stop every copy of ${node.name} that has the old endpoints, and run this again.`,
});

/** Asks RDS for the address, because that in the config may lead to the restored database by now. */
async function isOldInUse(run: RunState, node: RecoveredNode, { plan, component, target }: Copy): Promise<boolean> {
  const { source } = (await reachDatabases(run.ctx, node)).find((each) => each.component === component) ?? {};
  if (source === undefined) return false;
  const named = findRdsComponent(run.ctx.config, node.name, component)?.id;
  const id = named === undefined || named === target.beside ? target.snapshot.source : named;
  const old = await (await openRdsClientInPlanRegion(plan)).find({ beside: id, snapshot: target.snapshot });
  const url = old?.endpoint && withEndpoint(source.url, old.endpoint);
  return url !== undefined && url !== source.url && isInUse(run, { source: { ...source, url } });
}
