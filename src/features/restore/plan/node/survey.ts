import { LogMissing, orderForSettings, type Point } from '#core/restore/points.ts';
import { type Context, findConfiguredContext, type VaultContext } from '#features/shared/context.ts';
import { parseRequestTime } from '#features/shared/requests/request-time.ts';
import { requireSetBySelector } from '#vault/logs/manifests.ts';
import type { RestorePlanRequest } from '../../contracts/request.ts';
import { mapPointsByComponent, resolveRestorePoints } from '../../kinds/points.ts';
import { resolveBackedUpNode, resolveSurveyOptions, surveyWholeNode } from '../../survey/choose-set.ts';
import { omitKeptParts } from '../../survey/kept.ts';
import { listConfiguredDatabasesWithInvariants, listInvariants } from '../../survey/parts.ts';
import type { SurveyOptions } from '../../survey/stored-sets.ts';
import { mapCrossNodeConflictsBySet, readSetsOfAffectedNodes, type VaultNetwork } from '../network/vault-nodes.ts';
import type { PlanSurvey } from '../plan-survey.ts';
import { getRestoreSettings } from '../set-warnings.ts';

export interface NodeSurvey extends PlanSurvey {
  readonly node: string;
  /** How to read other nodes: without the wishes for this one. */
  readonly verify: SurveyOptions;
  /** Undefined if the node's protocol does not compare nodes. */
  readonly network: VaultNetwork | undefined;
}

interface NodeSurveyOptions extends Pick<SurveyOptions, 'vault' | 'now'> {
  /** The sets that were just planned for other nodes. */
  readonly earlier: readonly string[];
}

/** Reads the sets of one node, how they fit with those of other nodes, and any points in time. */
export async function surveyNode(
  ctx: VaultContext,
  request: RestorePlanRequest,
  { vault, now, earlier }: NodeSurveyOptions,
): Promise<NodeSurvey> {
  const { only } = request;
  const verify = await resolveSurveyOptions(ctx, request, { vault, now });
  const set = request.set === undefined ? undefined : (await requireSetBySelector(vault, request.set, request.node)).id;
  const node = set?.split('/')[0] ?? (await resolveBackedUpNode(vault, request.node));
  const found = findConfiguredContext(ctx);
  // If the caller named the vault, a node that is not in the config is planned as on a new machine.
  const configured =
    ctx.access.vault === undefined || found?.config.nodes.some(({ name }) => name === node) ? found : undefined;
  const points = request.at === undefined ? undefined : await chooseNodePointsInTime(configured, request, node);
  const to = request.to === undefined ? undefined : parseRequestTime(request.to, found?.config.timeZone ?? 'UTC');
  const earliestPoint = points && Math.min(...[...points.values()].map(({ at }) => at));
  // A restore to a point in time takes only its settings from a set.
  const isFromSet = points === undefined;
  const lost = only === undefined ? node : `${node}/${only}`;
  const network = await readSetsOfAffectedNodes([lost], configured, { ...verify, to }, earlier);
  const survey = await surveyWholeNode(node, {
    ...verify,
    to,
    historyAt: earliestPoint,
    set,
    ...getRestoreSettings(configured, node),
    ...(network &&
      isFromSet && { compare: (sets, chosen) => mapCrossNodeConflictsBySet(network, node, only, sets, chosen) }),
    full: request.full === true,
    note: (message) => ctx.report({ type: 'progress', message }),
  });

  const addPoints: NodeSurvey['addPoints'] = (parts) =>
    earliestPoint === undefined
      ? parts
      : parts.map((part) => ({ ...part, states: orderForSettings(part.states, earliestPoint) }));
  return { ...survey, node, configured, verify, network, addPoints, getPoints: () => points };
}

/** Chooses the points in time of a node's components, by name. Rejects with `LogMissing` if one has no log. */
async function chooseNodePointsInTime(
  ctx: Context | undefined,
  request: RestorePlanRequest,
  node: string,
): Promise<ReadonlyMap<string, Point>> {
  const all = ctx === undefined ? [] : listConfiguredDatabasesWithInvariants(ctx);
  const parts = omitKeptParts(all, request).filter((part) => part.node === node);
  if (ctx === undefined || parts.length === 0) throw new LogMissing(node, 'the config has no databases of it');
  const { points, unlogged } = await resolveRestorePoints(ctx, request, parts, listInvariants(parts));
  const [first] = unlogged;
  if (first !== undefined) throw new LogMissing(...first);
  return mapPointsByComponent(parts, points);
}
