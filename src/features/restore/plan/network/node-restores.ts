import { join } from 'node:path';
import { findEarliestRestorePoint } from '../../../../core/restore/points.ts';
import { mapConcurrent } from '../../../../io/async/map-concurrent.ts';
import { NoSuchSet } from '../../../../vault/manifests.ts';
import type { Context } from '../../../shared/context.ts';
import type { RestorePlanRequest } from '../../contracts/request.ts';
import { mapPointsByComponent } from '../../kinds/points.ts';
import { listIdsSourcesFirst } from '../../survey/parts.ts';
import type { SurveyOptions } from '../../survey/stored-sets.ts';
import { type ChosenSet, planSet } from '../set-plan.ts';
import type { NetworkChoice } from './choose.ts';
import { NETWORK_PLAN_FILE, type NodeRestore } from './plan-folder.ts';

/** Builds one plan for each set of each node, and one for its points in time. Sources come first. */
export function planNodeRestores(
  ctx: Context,
  request: RestorePlanRequest,
  choice: NetworkChoice,
  { vault, now, folder }: Pick<SurveyOptions, 'vault' | 'now'> & { readonly folder: string },
): Promise<NodeRestore[]> {
  // Plan concurrently, because the servers of each node may hang until the connection times out.
  return mapConcurrent(listChosenSets(ctx, choice), async (chosen) => {
    const file = `${chosen.backup.id.replace('/', '-')}${chosen.points === undefined ? '' : '-log'}.json`;
    const warnings: NodeRestore['warnings'] = [];
    const options = { vault, now, file: join(folder, file) };
    const { plan, until, approve, apply } = await planSet(ctx, request, chosen, options, async (built, texts) => {
      warnings.push(...texts.map((text) => ({ kind: 'set' as const, about: built.set, text })));
      return { ...built, partOf: NETWORK_PLAN_FILE };
    });
    const to = findEarliestRestorePoint(plan);
    const entry = {
      file,
      node: plan.node,
      set: plan.set,
      sealedAt: plan.sealedAt,
      ...(to && { to }),
      components: plan.components.map(({ component }) => component),
      usableUntil: until,
      ...(approve !== undefined && { approve }),
      apply,
    };
    return { plan, entry, warnings };
  });
}

/** Groups the databases by the set that they are restored from, or that supplies the settings of their restore by log. */
function listChosenSets(ctx: Context, { configured, decisions, surveyed, logs }: NetworkChoice): ChosenSet[] {
  const restored = listIdsSourcesFirst(configured).flatMap((id) => {
    const { choice, rejected = [] } = decisions.find(({ part }) => part.id === id) ?? {};
    const part = configured.find((each) => each.id === id);
    if (choice === undefined || !('set' in choice) || choice.set === undefined || part === undefined) return [];
    return [{ ...part, set: choice.set, byLog: choice.kind === 'time', rejected }];
  });
  return [...Map.groupBy(restored, ({ set, byLog }) => `${set} ${byLog}`).values()].map((parts) => {
    const [{ set, byLog, rejected } = { set: '', byLog: false, rejected: [] }] = parts;
    const backup = surveyed.backups.get(set);
    if (backup === undefined) throw new NoSuchSet(set, []);
    return {
      backup,
      accepted: [...(surveyed.accepted.get(set) ?? [])],
      passedOver: rejected.flatMap(({ choice, why }) =>
        choice.kind === 'set' && surveyed.backups.get(choice.set)?.expired === false
          ? { id: choice.set, why: [why] }
          : [],
      ),
      points: byLog ? mapPointsByComponent(parts, logs?.points) : undefined,
      fitting: parts.map(({ component }) => component),
      configured: ctx,
    };
  });
}
