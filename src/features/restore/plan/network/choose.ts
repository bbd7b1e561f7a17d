import type { Decision } from '../../../../core/restore/choose-states.ts';
import { expandLostComponents } from '../../../../core/restore/logged-servers.ts';
import { addTransitiveReaders } from '../../../../core/restore/network-plan.ts';
import { addPointInTimeStates } from '../../../../core/restore/points.ts';
import { getProtocol } from '../../../../protocols/registry.ts';
import type { Context } from '../../../shared/context.ts';
import type { RestorePlanRequest } from '../../contracts/request.ts';
import { mapPartIdsToWalArchiveServers, type Points, resolveRestorePoints } from '../../kinds/points.ts';
import {
  type ConfiguredPart,
  listConfiguredDatabasesWithInvariants,
  listInvariants,
  resolvePartIds,
} from '../../survey/parts.ts';
import type { SurveyOptions } from '../../survey/stored-sets.ts';
import { type PartSurvey, surveyAffectedParts } from '../../survey/survey-parts.ts';
import { chooseVerifiedStates } from './verified-states.ts';

/** The state that each database of the config is restored to. */
export interface NetworkChoice {
  readonly configured: readonly ConfiguredPart[];
  /** The ids of the lost parts. */
  readonly lost: ReadonlySet<string>;
  /** False if some part has no state that fits with the others. */
  readonly fits: boolean;
  /** In the order of `configured`. */
  readonly decisions: readonly Decision[];
  readonly surveyed: PartSurvey;
  /** How to rebuild a component that no set fits, by role. */
  readonly repairs: Readonly<Record<string, string>>;
  /** The points in time of a restore by transaction logs. */
  readonly logs: Points | undefined;
}

/** Chooses a state for each database, so that none is ahead of what it reads from. */
export async function chooseNetworkStates(
  ctx: Context,
  request: RestorePlanRequest,
  options: SurveyOptions,
): Promise<NetworkChoice> {
  const configured = listConfiguredDatabasesWithInvariants(ctx);
  const lost = resolvePartIds(configured, request.lost ?? []);
  const invariants = listInvariants(configured);
  const servers = request.at === undefined ? new Map<string, string>() : mapPartIdsToWalArchiveServers(configured);
  const moving = expandLostComponents(lost, servers, (ids) => addTransitiveReaders(configured, invariants, ids));
  const goingBack = configured.filter(({ id }) => moving.has(id));
  const logs =
    request.at === undefined ? undefined : await resolveRestorePoints(ctx, request, goingBack, invariants, lost);
  // A server is rolled back as a whole, so nothing on it can stay as it is.
  const replaced = new Set([...lost, ...[...moving].filter((id) => servers.has(id) && !logs?.staying.has(id))]);
  const found = await surveyAffectedParts(ctx, configured, replaced, { ...options, historyAt: logs?.at });
  const repairs = Object.assign({}, ...configured.map(({ config }) => getProtocol(config.protocol).restore.repairs));
  const { fits, decisions } = await chooseVerifiedStates(ctx, found, {
    verify: options,
    invariants: invariants,
    repairedFirst: Object.keys(repairs),
    withRepairs: request.withRepairs === true,
    readsOnce: request.readsOnce === true,
    addStates: (parts) =>
      logs === undefined
        ? parts
        : addPointInTimeStates(parts, logs.points, logs.at, logs.staying, request.newerBackups),
  });
  const surveyed = { ...found, parts: decisions.map(({ part }) => part) };
  return { configured, lost, fits, decisions, surveyed, repairs, logs };
}
