import type { RestorePlan } from '../../../core/restore/plan.ts';
import { openPlaces, type PlacesOptions } from './places.ts';
import { stateOf } from './target.ts';

/** A database that an unfinished restore has left. */
export interface LeftByPlan {
  readonly component: string;
  readonly database: string;
  /** `part`: half restored. `whole`: restored into its staging database. `in-place`: in use. */
  readonly state: 'part' | 'whole' | 'in-place';
}

/** Lists what an unfinished restore of this plan has left. Rejects like `openPlaces`. */
export async function leftByPlan(plan: RestorePlan, options: PlacesOptions): Promise<LeftByPlan[]> {
  const places = await openPlaces(plan, options);
  try {
    const left: LeftByPlan[] = [];
    for (const place of places.all) {
      const { component } = place.component;
      const { names, ...state } = await stateOf(place);
      if (state.next === 'nothing') left.push({ component, database: names.database, state: 'in-place' });
      if (state.next === 'switch') left.push({ component, database: names.beside, state: 'whole' });
      if (state.next === 'restore' && state.beside === 'leftover') {
        left.push({ component, database: names.beside, state: 'part' });
      }
    }
    return left;
  } finally {
    await places.close();
  }
}
