import { findConfiguredContext, type VaultContext } from '../../shared/context.ts';
import { withRecording } from '../../shared/evidence/recording.ts';
import type { ChainPlanResult } from '../contracts/chain.ts';
import type { RestorePlanRequest } from '../contracts/request.ts';
import { assertOptions } from '../kinds/kinds.ts';
import { listChainNames } from '../ledgers/own-restore.ts';
import { applyDefaultNode, assertSetBelongsToNode } from '../survey/choose-set.ts';
import { addKeptParts } from '../survey/kept.ts';
import { suggestArchives } from './archive-advice.ts';
import { findArchivedLoss } from './network/log-survey.ts';
import { planNetworkRestore } from './network/plan.ts';
import type { NetworkPlanResult } from './network/plan-folder.ts';
import { planLostNodesWithoutConfig, type VaultPlansResult } from './node/lost-nodes.ts';
import { type NodePlanResult, planNodeRestore } from './node/plan.ts';

export type RestorePlanResult = NodePlanResult | ChainPlanResult | NetworkPlanResult | VaultPlansResult;

/**
 * Plans a restore, and writes the plan to a new file or folder. Reads the vault and the config, and queries the
 * deployment and the database servers if they are reachable. Changes no database. In the vault, only `full` leaves a record.
 */
export const planRestore = (base: VaultContext, request: RestorePlanRequest): Promise<RestorePlanResult> =>
  request.full === true
    ? withRecording(base, 'restore plan --full', (ctx) => planAndWrite(ctx, request))
    : planAndWrite(base, request);

async function planAndWrite(ctx: VaultContext, originalRequest: RestorePlanRequest): Promise<RestorePlanResult> {
  const named = await applyDefaultNode(ctx, await selectSingleLostNode(ctx, originalRequest));
  assertSetBelongsToNode(named.node, named.set);
  const request = await addKeptParts(ctx, named);
  const configured = findConfiguredContext(ctx);
  assertOptions(request, configured?.config);
  const archived = configured && request.at !== undefined ? findArchivedLoss(configured, request) : undefined;
  try {
    // Only a network's plan can describe the recovery of a server from its archived log.
    if (request.lost === undefined && archived === undefined) return await planNodeRestore(ctx, request);
    if (configured === undefined) return await planLostNodesWithoutConfig(ctx, request);
    return await planNetworkRestore(configured, request, archived);
  } catch (error) {
    throw suggestArchives(configured, request, error);
  }
}

/** A ledger's own plan always has the steps for a lost network, so its single lost node is the node to restore. */
async function selectSingleLostNode(ctx: VaultContext, request: RestorePlanRequest): Promise<RestorePlanRequest> {
  const { lost = [], ...rest } = request;
  const [node, another] = lost;
  if (node === undefined || another !== undefined) return request;
  return (await listChainNames(ctx)).includes(node) ? { ...rest, node } : request;
}
