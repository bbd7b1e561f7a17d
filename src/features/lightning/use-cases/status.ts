import type { BaseContext } from '../../shared/context.ts';
import type { ReplicaStatus } from '../ports.ts';
import { findMissingSpoolFault, findStatusFault, type ReplicaFault } from './faults.ts';
import { loadConfiguredNode, type NodeRequest } from './local-node.ts';

export type ReplicaHealth = { readonly replica: ReplicaStatus } & (
  | { readonly status: 'IN_STEP' | 'NODE_AWAY' | 'NOTHING_YET' }
  | { readonly status: 'FAULT'; readonly fault: ReplicaFault }
);

/** Queries the replica of this machine's node. Rejects with `TargetAway` if the replica does not answer. */
export async function queryReplicaHealth(ctx: BaseContext, { args }: NodeRequest): Promise<ReplicaHealth> {
  const { connect, folder } = await loadConfiguredNode(ctx, args);
  await using replica = await connect();
  const status = await replica.status();
  return evaluateReplicaStatus(status, findMissingSpoolFault(folder, status));
}

export function evaluateReplicaStatus(replica: ReplicaStatus, localFault?: ReplicaFault): ReplicaHealth {
  const fault = findStatusFault(replica) ?? localFault;
  if (fault !== undefined) return { status: 'FAULT', fault, replica };
  if (replica.version === undefined) return { status: 'NOTHING_YET', replica };
  return { status: replica.connected ? 'IN_STEP' : 'NODE_AWAY', replica };
}
