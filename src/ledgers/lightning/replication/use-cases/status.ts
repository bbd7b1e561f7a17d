import type { BaseContext } from '#features/shared/context.ts';
import { tryReadDatabaseVars } from '../database-vars.ts';
import type { ReplicaStatus } from '../ports.ts';
import { findMissingSpoolFault, findStatusFault, type ReplicaFault } from './faults.ts';
import { findHeldNodeFault } from './held-node.ts';
import { loadConfiguredNode, type NodeRequest } from './local-node.ts';
import { reportVersionAndReadStatus } from './local-version.ts';
import { listPluginWarnings } from './plugin-warnings.ts';

export type ReplicaHealth = {
  readonly replica: ReplicaStatus;
  /** How the node could still commit without the plugin, with the remedy. */
  readonly warnings?: readonly string[];
} & (
  | { readonly status: 'IN_STEP' | 'NODE_AWAY' | 'NOTHING_YET' }
  | { readonly status: 'FAULT'; readonly fault: ReplicaFault }
);

/** Queries the replica of this machine's node. Rejects with `TargetAway` if the replica does not answer. */
export async function queryReplicaHealth(ctx: BaseContext, { args }: NodeRequest): Promise<ReplicaHealth> {
  const node = await loadConfiguredNode(ctx, args);
  const local = tryReadDatabaseVars(node.database);
  const status = await reportVersionAndReadStatus(await node.connect(), node, local);

  const findings = await listPluginWarnings(node.folder, node.options);
  const warnings = findings.map(({ text, remedy }) => `${text}. ${remedy}`);
  const localFault = findMissingSpoolFault(node.folder, status) ?? (await findHeldNodeFault(node, status));
  return { ...evaluateReplicaStatus(status, localFault), warnings };
}

export function evaluateReplicaStatus(replica: ReplicaStatus, localFault?: ReplicaFault): ReplicaHealth {
  const fault = findStatusFault(replica) ?? localFault;
  if (fault !== undefined) return { status: 'FAULT', fault, replica };
  if (replica.version === undefined) return { status: 'NOTHING_YET', replica };
  return { status: replica.connected ? 'IN_STEP' : 'NODE_AWAY', replica };
}
