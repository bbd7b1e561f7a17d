import type { RestorePlan } from '../../../core/restore/plan.ts';
import type { VerifiedSet } from '../../../vault/verify/verified-set.ts';
import { refuseOtherNode } from './other-node.ts';
import { openPlaces, type PlacesOptions } from './places.ts';
import { stateOf } from './target.ts';

/** The names that a restore would use now. `keptAs` is null if there is no old database. */
export interface NamesNow {
  readonly beside: string;
  readonly keptAs: string | null;
}

/** The names for each component. Rejects like `openPlaces`, and with `ForeignDatabase`. */
export async function namesNow(
  plan: RestorePlan,
  set: VerifiedSet,
  options: PlacesOptions,
): Promise<ReadonlyMap<string, NamesNow>> {
  const places = await openPlaces(plan, options);
  try {
    const all = new Map<string, NamesNow>();
    for (const place of places.all) {
      await refuseOtherNode(place, set);
      const { beside, keptAs, database } = (await stateOf(place)).names;
      const isOld = (await place.server.queryOwnership(database)) !== undefined;
      all.set(place.component.component, { beside, keptAs: isOld ? keptAs : null });
    }
    return all;
  } finally {
    await places.close();
  }
}
