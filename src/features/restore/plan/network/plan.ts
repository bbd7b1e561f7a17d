import type { AcceptableHazard } from '../../../../core/restore/choose-set.ts';
import type { Decision } from '../../../../core/restore/choose-states.ts';
import type { PlannedChoices } from '../../../../core/restore/fitting-sets.ts';
import { groupPointsByServer } from '../../../../core/restore/points.ts';
import type { Vault } from '../../../../core/vault.ts';
import { getProtocol } from '../../../../protocols/registry.ts';
import { withReadCache } from '../../../../vault/verify/read-cache.ts';
import type { Context } from '../../../shared/context.ts';
import { createSnapshotExistenceVerifier } from '../../../verify/snapshots.ts';
import { createMissingPublicKeyError } from '../choose-set.ts';
import { type NodeSteps, planUnrestoredNodeSteps } from '../deployment-steps.ts';
import { type ConfiguredPart, listIdsSourcesFirst, listInvariants } from '../parts.ts';
import { assertSupportedRequest, type RestorePlanRequest } from '../request.ts';
import { formatNetworkRunbook } from '../runbooks/network.ts';
import { listCautions } from './cautions.ts';
import { chooseNetworkStates, type NetworkChoice } from './choose.ts';
import { readOutsideMembers } from './members.ts';
import { planNodeRestores } from './node-restores.ts';
import {
  assertFolderAbsent,
  buildNetworkPlan,
  getDefaultPlanFolder,
  type NetworkPlanResult,
  type PlannedComponent,
  writePlanFolder,
} from './plan-folder.ts';
import { listOtherNodeCautions } from './vault-nodes.ts';

/** Plans the restore of all nodes of the config after some of their databases were lost. */
export async function planNetworkRestore(ctx: Context, request: RestorePlanRequest): Promise<NetworkPlanResult> {
  assertSupportedRequest(ctx, request, 'network');
  const { accept = [], identity } = request;
  const now = ctx.clock.now();
  const folder = request.out ?? getDefaultPlanFolder(ctx, now);
  // Fail now, not after hours of reading.
  await assertFolderAbsent(ctx, folder);
  const vault = withReadCache(await ctx.openVault());
  const publicKeys = await ctx.readTrustedKeys();
  if (publicKeys.length === 0 && !accept.includes('unproven')) throw createMissingPublicKeyError();
  const options = {
    vault,
    publicKeys,
    lookupProtocol: getProtocol,
    signal: ctx.signal,
    accept,
    now,
    // A restore by transaction logs uses no snapshot.
    ...(request.at === undefined && { verifySnapshots: createSnapshotExistenceVerifier(ctx) }),
  };
  const chosen = await chooseNetworkStates(ctx, request, options);
  const { configured, decisions, fits } = chosen;

  const isPlanned = fits || request.withRepairs === true;
  const restores = isPlanned ? await planNodeRestores(ctx, chosen, { ...options, folder, identity }) : [];
  const archived = isPlanned ? await planWalServerRestores(ctx, chosen, vault) : undefined;
  const plan = buildNetworkPlan(ctx, {
    now,
    vault,
    folder,
    parts: listPlannedComponents(chosen),
    restores,
    servers: archived?.servers,
    nodes: sortByStartOrder(configured, [...restores.map((each) => each.plan), ...(archived?.nodes ?? [])]),
    outside: await readOutsideMembers(vault, decisions.map(toPartWithRollbackState), listInvariants(configured)),
    cautions: [
      ...listCautions(chosen),
      ...restores.flatMap(({ warnings }) => warnings),
      ...(await listOtherNodeCautions(ctx, identity, mapRollbackChoicesByPartId(decisions), options)),
    ],
    checkOptions: { ...ctx.access, ...(identity !== undefined && { identity }) },
  });

  const isWritten = restores.length > 0 || archived !== undefined;
  if (isWritten) await writePlanFolder(ctx.resolvePath(folder), plan, formatNetworkRunbook(plan), restores);
  // With `withRepairs`, the caller has accepted that some components are not restored.
  const status = fits || isWritten ? 'planned' : 'repair-needed';
  return { kind: 'network', status, plan, folder: isWritten ? folder : null, now };
}

const listPlannedComponents = ({ configured, decisions, lost, repairs, surveyed }: NetworkChoice): PlannedComponent[] =>
  configured.map((part, index) => {
    const { choice = { kind: 'stay' }, rejected = [] } = decisions[index] ?? {};
    const how = describeRepair(repairs[part.role], surveyed.acceptable.get(part.id));
    return {
      ...part,
      lost: lost.has(part.id),
      choice: choice.kind === 'repair' ? { ...choice, how } : choice,
      rejected,
    };
  });

/** Suggests accepting a set's hazards first, because restoring a set is better than any repair. */
function describeRepair(repair = 'create it again', acceptable: readonly AcceptableHazard[] = []): string {
  if (acceptable.length === 0) return repair;
  return `plan again with \`--accept ${acceptable.join(' ')}\`, if the problems of its backups do not matter here; otherwise ${repair}`;
}

function toPartWithRollbackState({ part, choice }: Decision) {
  const backTo = choice.kind === 'stay' ? undefined : part.states.find((state) => state.choice === choice);
  return { id: part.id, node: part.node, role: part.role, backTo };
}

const mapRollbackChoicesByPartId = (decisions: readonly Decision[]): PlannedChoices =>
  new Map(
    decisions.flatMap(({ part, choice }) =>
      choice.kind === 'set' || choice.kind === 'time' ? [[part.id, choice] as const] : [],
    ),
  );

function sortByStartOrder(configured: readonly ConfiguredPart[], nodes: readonly NodeSteps[]): NodeSteps[] {
  const names: string[] = listIdsSourcesFirst(configured).map(
    (id) => configured.find((part) => part.id === id)?.node ?? '',
  );
  return nodes.toSorted((a, b) => names.indexOf(a.node) - names.indexOf(b.node));
}

/**
 * Lists the self-hosted servers that are restored from archived WAL, and the steps of their nodes that have no restore
 * plan. Undefined if there is no such server.
 */
async function planWalServerRestores(ctx: Context, { configured, decisions, logs }: NetworkChoice, vault: Vault) {
  const byLog = new Set(
    decisions.flatMap(({ part, choice }) => (choice.kind === 'time' && choice.set === undefined ? [part.id] : [])),
  );
  if (logs === undefined || byLog.size === 0) return undefined;
  const servers = groupPointsByServer(
    logs.points,
    listIdsSourcesFirst(configured).filter((id) => byLog.has(id)),
  );
  const restored = new Set(decisions.flatMap(({ part, choice }) => ('set' in choice ? [part.node] : [])));
  const withoutPlan = new Set(
    configured.flatMap(({ id, node, config }) => (byLog.has(id) && !restored.has(node) ? config : [])),
  );
  const nodes: NodeSteps[] = [];
  for (const node of withoutPlan) nodes.push(await planUnrestoredNodeSteps(ctx, vault, node));
  return { servers, nodes };
}
