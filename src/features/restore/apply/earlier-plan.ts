import type { RestorePlan } from '../../../core/restore/plan.ts';
import { parseRestoreMark } from '../../../core/restore/state.ts';
import { openPlaces, type PlacesOptions } from './places.ts';
import { stateOf } from './target.ts';

/**
 * Looks for an earlier plan that put all databases in place except that of `only`, and returns `plan` with its id. So
 * `apply` continues from there, and refuses the plan if those databases have changed since. Undefined: there is none.
 */
export async function goingOn(
  plan: RestorePlan,
  only: string,
  options: PlacesOptions,
): Promise<RestorePlan | undefined> {
  const places = await openPlaces(plan, options);
  try {
    const ids = new Set<string>();
    for (const server of places.byServer().keys()) {
      for (const { comment } of await server.listDatabases()) {
        const mark = parseRestoreMark(comment);
        if (mark?.manifest === plan.manifest && mark.plan !== undefined) ids.add(mark.plan);
      }
    }
    for (const id of ids) {
      const missing: string[] = [];
      for (const place of places.all) {
        const { next } = await stateOf({ ...place, plan: { ...plan, id } });
        if (next !== 'nothing') missing.push(place.component.component);
      }
      if (missing.join() === only) return { ...plan, id };
    }
    return undefined;
  } finally {
    await places.close();
  }
}
