import type { RestorePlan } from '#core/restore/plan.ts';
import type { TargetState } from '#core/restore/state.ts';
import type { DatabasePreview } from '#features/restore/shared/outcomes.ts';
import { verifyCurrentSet } from '#features/restore/shared/planned-set.ts';
import { listUndumpedObjects } from '#io/postgres/restores/preflight.ts';
import { assertOwnership, queryNextRestoreStep, type TargetDatabase } from './destination.ts';
import { openDestinations } from './destinations.ts';
import { assertTargetNotForeignDatabase } from './other-node.ts';
import { listPendingRestores, requireRestoreReadiness } from './readiness.ts';
import type { ApplyOptions } from './restore.ts';

/** Does all checks of `restorePlannedDatabases`, and changes nothing. */
export async function previewDatabaseRestores(plan: RestorePlan, options: ApplyOptions): Promise<DatabasePreview[]> {
  const set = await verifyCurrentSet(plan, options);
  await using destinations = await openDestinations(plan, options);
  const states = new Map<TargetDatabase, TargetState>();
  for (const destination of destinations.all) {
    await assertOwnership(destination);
    await assertTargetNotForeignDatabase(destination, set, options);
    states.set(destination, await queryNextRestoreStep(destination));
  }
  const ready = await requireRestoreReadiness(listPendingRestores(states, set), options);
  const previews: DatabasePreview[] = [];
  for (const [destination, state] of states) {
    const { component } = destination.component;
    const { server, target } = destination;
    const clients = await server.listClients(target.database, { blocksRename: true });
    const { slots } = await server.listAttachments(target.database);
    const { leftOut, ...needs } = ready.get(component) ?? { leftOut: [], bytes: 0, doubts: [] };
    const absent =
      state.next === 'restore' ? listUndumpedObjects(set.proof.receipts.get(component)?.end?.value.notes) : [];
    previews.push({
      component,
      state,
      visitors: clients.map(({ text }) => text),
      ...needs,
      leftOut: leftOut === undefined ? null : [...leftOut, ...absent, ...(state.next === 'nothing' ? [] : slots)],
    });
  }
  return previews;
}
