import type { LeftOut } from '../../../core/restore/left-out.ts';
import type { RestorePlan } from '../../../core/restore/plan.ts';
import type { TargetState } from '../../../core/restore/state.ts';
import { listUndumpedObjects } from '../../../io/postgres/restores/preflight.ts';
import { refuseOld } from './age.ts';
import { type ApplyOptions, refuseNewer, soundSet } from './apply.ts';
import { refuseOtherNode } from './other-node.ts';
import { openPlaces } from './places.ts';
import { refuseUnready, wantedIn } from './readiness.ts';
import { type Place, refuseForeign, stateOf } from './target.ts';

/** The state of a database of a plan, and its connections. */
export interface Preview {
  readonly component: string;
  readonly state: TargetState;
  readonly visitors: readonly string[];
  /** What would differ from the captured database; null if there is no identity to open the dump. */
  readonly leftOut: readonly LeftOut[] | null;
  /** The most disk space that the restore needs. */
  readonly bytes: number;
  /** Why the restore could fail. */
  readonly doubts: readonly LeftOut[];
}

/** Does all checks of `applyPlan`, and changes nothing. */
export async function previewPlan(plan: RestorePlan, options: ApplyOptions): Promise<Preview[]> {
  const set = await soundSet(plan, options);
  refuseOld(plan, set, options.clock.now());
  await refuseNewer(plan, options);
  const places = await openPlaces(plan, options);
  try {
    const states = new Map<Place, TargetState>();
    for (const place of places.all) {
      await refuseForeign(place);
      await refuseOtherNode(place, set);
      states.set(place, await stateOf(place));
    }
    const ready = await refuseUnready(wantedIn(states, set), options);
    const previews: Preview[] = [];
    for (const [place, state] of states) {
      const { component } = place.component;
      const visitors = (await place.server.listClients(place.target.database)).map(({ text }) => text);
      const { leftOut, ...needs } = ready.get(component) ?? { leftOut: [], bytes: 0, doubts: [] };
      const absent =
        state.next === 'restore' ? listUndumpedObjects(set.proof.receipts.get(component)?.end?.value.notes) : [];
      previews.push({
        component,
        state,
        visitors,
        ...needs,
        leftOut: leftOut === undefined ? null : [...leftOut, ...absent],
      });
    }
    return previews;
  } finally {
    await places.close();
  }
}
