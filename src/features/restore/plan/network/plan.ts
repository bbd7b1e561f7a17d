import type { AcceptableHazard } from '../../../../core/restore/choose-set.ts';
import type { Decision } from '../../../../core/restore/choose-states.ts';
import type { PlannedChoices } from '../../../../core/restore/fitting-sets.ts';
import { groupPointsByServer } from '../../../../core/restore/points.ts';
import { withReadCache } from '../../../../vault/verify/read-cache.ts';
import type { Context } from '../../../shared/context.ts';
import { assertSupportedRequest, type RestorePlanRequest } from '../../contracts/request.ts';
import { resolveSurveyOptions } from '../../survey/choose-set.ts';
import { readOutsideMembers } from '../../survey/members.ts';
import { listIdsSourcesFirst, listInvariants } from '../../survey/parts.ts';
import { listCautions } from './cautions.ts';
import { chooseNetworkStates, type NetworkChoice } from './choose.ts';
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
  const { identity } = request;
  const now = ctx.clock.now();
  const folder = request.out ?? getDefaultPlanFolder(ctx, now);
  // Fail now, not after hours of reading.
  await assertFolderAbsent(ctx, folder);
  const vault = withReadCache(await ctx.openVault());
  const options = await resolveSurveyOptions(ctx, request, { vault, now });
  const chosen = await chooseNetworkStates(ctx, request, options);
  const { configured, decisions, fits } = chosen;

  const isPlanned = fits || request.withRepairs === true;
  const restores = isPlanned ? await planNodeRestores(ctx, request, chosen, { vault, now, folder }) : [];
  const servers = isPlanned ? listLoggedServers(chosen) : undefined;
  const listed = await buildNetworkPlan(ctx, {
    now,
    vault,
    folder,
    parts: listPlannedComponents(chosen),
    restores,
    servers,
    outside: await readOutsideMembers(vault, decisions.map(toPartWithRollbackState), listInvariants(configured)),
    cautions: [
      ...listCautions(chosen),
      ...restores.flatMap(({ warnings }) => warnings),
      ...(await listOtherNodeCautions(ctx, identity, mapRollbackChoicesByPartId(decisions), options)),
    ],
    checkOptions: { ...ctx.access, ...(identity !== undefined && { identity }) },
  });

  const isWritten = restores.length > 0 || servers !== undefined;
  if (isWritten) await writePlanFolder(ctx.resolvePath(folder), listed, restores);
  // With `withRepairs`, the caller has accepted that some components are not restored.
  const status = fits || isWritten ? 'planned' : 'repair-needed';
  return { kind: 'network', status, ...listed, folder: isWritten ? folder : null, now };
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

/** The self-hosted servers that are restored from archived WAL. Undefined if there is none. */
function listLoggedServers({ configured, decisions, logs }: NetworkChoice) {
  const byLog = new Set(
    decisions.flatMap(({ part, choice }) => (choice.kind === 'time' && choice.set === undefined ? [part.id] : [])),
  );
  if (logs === undefined || byLog.size === 0) return undefined;
  return groupPointsByServer(
    logs.points,
    listIdsSourcesFirst(configured).filter((id) => byLog.has(id)),
  );
}
