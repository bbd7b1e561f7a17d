import { findMoveReplacingAddress, type Move } from '../../../../core/restore/backup-guard.ts';
import type { RestorePlan } from '../../../../core/restore/plan.ts';
import { listRdsTargets } from '../../../../core/restore/rds.ts';
import { formatRdsAddress } from '../../../../core/snapshots/snapshots.ts';
import type { PreviousAddresses } from '../../records/moves.ts';
import { listOtherAddresses } from '../dump/moves.ts';

/**
 * Lists the RDS instances that a restore replaces, the one in use first. The set may be older than that instance, so
 * the set's source is only one of them.
 */
export function listRdsAddressChanges(plan: RestorePlan, { guard, configured, captured }: PreviousAddresses): Move[] {
  return listRdsTargets(plan).map(([component, { snapshot, log, beside }]) => {
    const at = formatRdsAddress({ kind: snapshot.kind, id: beside });
    const source = formatRdsAddress({ kind: snapshot.kind, id: log?.source ?? snapshot.source });
    const earlier = guard.moves.findLast((move) => move.component === component)?.at;
    const named = configured.get(component);
    const isNamedInUse = named !== undefined && findMoveReplacingAddress(guard, component, named) === undefined;
    const replaced = [isNamedInUse ? named : undefined, earlier, captured.get(component), source];
    return { component, at, replaces: listOtherAddresses(replaced, at) };
  });
}
