import { type DatabasePlan } from '#core/restore/database-plan.ts';
import { cannotTell, DONE, notDone } from '#core/restore/steps.ts';
import { listPlacedComponents } from '#core/restore/targets.ts';
import { openPlanVault } from '#features/shared/vaults.ts';
import { PERMISSIONS_CHECK, type PlannedSet, type RunState, type Step } from '../../contracts/recovery.ts';
import { isWaived } from '../../shared/confirmations.ts';
import { toSqlDirection } from '../../shared/foreseen.ts';
import { loadSetOfPlan } from '../../shared/planned-set.ts';
import { listDumpComponents } from './dumps.ts';
import { predictMissingObjects } from './preflight.ts';

/** The servers, roles and permissions that the plan has found missing. */
export function buildSqlSteps({ foreseen }: Pick<DatabasePlan, 'foreseen'>, sets: readonly PlannedSet[]): Step[] {
  const needs = foreseen.filter(({ when }) => when === 'before');
  if (needs.length === 0) return [];
  const check = async (run: RunState) => {
    const { ctx } = run;
    const acceptsOtherLocale = isWaived(run, PERMISSIONS_CHECK);
    const missing: string[] = [];
    for (const { plan } of sets) {
      const set = await loadSetOfPlan(ctx, await openPlanVault(ctx, plan), plan);
      const found = await predictMissingObjects(ctx, plan, set, { acceptsOtherLocale });
      // Nothing is known about the server of a dump that is restored by hand.
      const loaded = listDumpComponents(plan);
      const seen = found.filter(({ when, component }) => when === 'before' && loaded.includes(component));
      missing.push(...seen.map(({ what, why }) => `${what} is missing: ${why}`));
    }
    if (missing.length > 0) return notDone(missing[0]);
    const isByHand = sets.some(({ plan }) => listPlacedComponents(plan).length === 0);
    return isByHand ? cannotTell('the config does not name the server') : DONE;
  };
  const directions = needs.map((each) => toSqlDirection(each, 'Run this on the server first, as a superuser'));
  return [
    {
      id: 'prepare-postgres',
      title: 'Prepare PostgreSQL',
      phase: 'check',
      action: 'person',
      directions,
      check,
      isSkippable: true,
    },
  ];
}
