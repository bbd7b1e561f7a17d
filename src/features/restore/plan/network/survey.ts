import { addTransitiveReaders, listIdsSourcesFirst } from '#core/restore/network-plan.ts';
import { addPointInTimeStates, expandLostComponents } from '#core/restore/points.ts';
import { VaultUnavailable } from '#core/vault.ts';
import { createViolation } from '#core/verify/proof.ts';
import type { Context } from '#features/shared/context.ts';
import { getProtocol } from '#protocols/registry.ts';
import type { Backup } from '#vault/sets/catalogue.ts';
import { toVerifiedSet } from '#vault/verify/verified-set.ts';
import type { RestorePlanRequest } from '../../contracts/request.ts';
import { mapPartIdsToWalArchiveServers, mapPointsByComponent, resolveRestorePoints } from '../../kinds/points.ts';
import { readEveryByte } from '../../survey/candidates.ts';
import { loadGroupRules } from '../../survey/group-rules.ts';
import { omitKeptParts } from '../../survey/kept.ts';
import { listConfiguredDatabasesWithInvariants, listInvariants, resolvePartIds } from '../../survey/parts.ts';
import { selectStartedParts } from '../../survey/started-parts.ts';
import type { SurveyOptions } from '../../survey/stored-sets.ts';
import { surveyAffectedParts } from '../../survey/survey-parts.ts';
import type { PlanSurvey, SurveyedDatabases } from '../plan-survey.ts';

export type NetworkSurvey = PlanSurvey & SurveyedDatabases;

/** Reads the states that each database of the config can have: its present one, its sets, and its log. */
export async function surveyNetwork(
  ctx: Context,
  request: RestorePlanRequest,
  options: SurveyOptions,
): Promise<NetworkSurvey> {
  const all = listConfiguredDatabasesWithInvariants(ctx, request.lost);
  const named = resolvePartIds(omitKeptParts(all, request), request.lost ?? []);
  const started = await selectStartedParts(ctx, all, named);
  // If only a successor is named, the planner reports that it has no backup.
  const configured = started.some(({ id }) => named.has(id)) ? started : all;
  const lost = new Set([...named].filter((id) => configured.some((part) => part.id === id)));
  const invariants = listInvariants(configured);
  const servers = request.at === undefined ? new Map<string, string>() : mapPartIdsToWalArchiveServers(configured);
  const moving = expandLostComponents(lost, servers, (ids) => addTransitiveReaders(configured, invariants, ids));
  const goingBack = configured.filter(({ id }) => moving.has(id));
  const logs =
    request.at === undefined ? undefined : await resolveRestorePoints(ctx, request, goingBack, invariants, lost);
  // A server is rolled back as a whole, so nothing on it can stay as it is.
  const replaced = new Set([...lost, ...[...moving].filter((id) => servers.has(id) && !logs?.staying.has(id))]);
  // A surviving member of a group may have to go back with its peers.
  const groups = await loadGroupRules(ctx);
  const members = (await groups?.listMembers(ctx, options.vault, replaced)) ?? [];
  const peers = members.flatMap(({ database, companion }) => [...new Set([database, companion])]);
  const survey = await surveyAffectedParts(ctx, configured, replaced, { ...options, historyAt: logs?.at }, peers);

  // A companion is a part of its member's process, so one that does not answer is lost with it.
  const companions = members
    .filter(({ database, companion }) => lost.has(database) && survey.unread.has(companion))
    .map(({ companion }) => companion);
  if (companions.length > 0) return surveyNetwork(ctx, { ...request, lost: [...named, ...companions] }, options);

  return {
    ...survey,
    configured: ctx,
    databases: configured,
    named: lost,
    sourcesFirst: listIdsSourcesFirst(configured, invariants),
    logs,
    repairs: Object.assign({}, ...configured.map(({ config }) => getProtocol(config.protocol).restore.repairs)),
    withRepairs: request.withRepairs === true,
    ...(logs && {
      addPoints: (parts) => addPointInTimeStates(parts, logs.points, logs.at, logs.staying, request.newerBackups),
    }),
    getPoints: ({ backup, byLog, fitting = [] }) => {
      const own = configured.filter(
        ({ node, component }) => backup.id.startsWith(`${node}/`) && fitting.includes(component),
      );
      return byLog ? mapPointsByComponent(own, logs?.points) : undefined;
    },
    async inspect(backup, { id, component }) {
      if (request.readsOnce === true) return backup;
      ctx.report({ type: 'progress', message: `reading every byte of ${id} in ${backup.id}` });
      return readBytesOrAddFinding(backup, options, component);
    },
  };
}

/** A file that cannot be read twice rules its set out. Rejects with `VaultUnavailable` if the whole vault is unreadable. */
async function readBytesOrAddFinding(backup: Backup, options: SurveyOptions, component?: string): Promise<Backup> {
  for (let isRetry = false; ; isRetry = true) {
    try {
      return await readEveryByte(backup, options, component);
    } catch (error) {
      if (!(error instanceof VaultUnavailable)) throw error;
      // Read the manifest too: a short outage of the whole vault must not make the plan use an older set.
      await Array.fromAsync(options.vault.read(toVerifiedSet(backup.id, backup.status).manifest.key));
      const finding = createViolation('ARTIFACT_UNREADABLE', backup.id, `cannot be read: ${error.message}`);
      if (isRetry) return { ...backup, findings: [...backup.findings, finding] };
    }
  }
}
