import { CLOCK_STEP_HAZARDS } from '#core/restore/clock-step.ts';
import { addTransitiveReaders, listAffectedPartsReadersFirst } from '#core/restore/network-plan.ts';
import { addPointInTimeStates, expandLostComponents } from '#core/restore/points.ts';
import type { Context } from '#features/shared/context.ts';
import { UsageError, warnOfIgnoredOptions } from '#features/shared/usage-error.ts';
import { getProtocol } from '#protocols/registry.ts';
import { assertSupportedRequest, type RestorePlanRequest } from '../../contracts/request.ts';
import { mapPartIdsToWalArchiveServers, type Points, resolveRestorePoints } from '../../kinds/points.ts';
import { omitKeptParts } from '../../survey/kept.ts';
import {
  type ConfiguredPart,
  getSetAgeLimit,
  listConfiguredDatabasesWithInvariants,
  listInvariants,
  resolvePartIds,
} from '../../survey/parts.ts';
import type { PartWithoutSetStates } from '../../survey/stored-sets.ts';
import type { NetworkSurvey } from './survey.ts';

/** A loss that takes back a server whose log pgBackRest has archived. */
export interface ArchivedLoss {
  /** The ids of the parts that the user has named. */
  readonly named: ReadonlySet<string>;
  /** With their readers, and all that are on the same servers. */
  readonly affected: ReadonlySet<string>;
  /** Some of those have no archive. */
  readonly needsBackups: boolean;
}

/** Reads only the config. Undefined if it has no archive for any of the lost databases, or for their readers. */
export function findArchivedLoss(ctx: Context, request: RestorePlanRequest): ArchivedLoss | undefined {
  const all = listConfiguredDatabasesWithInvariants(ctx);
  const archived = mapPartIdsToWalArchiveServers(all);
  const named = archived.size === 0 ? undefined : selectLostParts(omitKeptParts(all, request), request);
  if (named === undefined) return undefined;

  const affected = expandLostComponents(named, archived, (ids) => addTransitiveReaders(all, listInvariants(all), ids));
  if (![...affected].some((id) => archived.has(id))) return undefined;

  const others = all.filter(({ id }) => affected.has(id) && !archived.has(id));
  const dumped = others.filter(({ id, config, component }) => named.has(id) && config.components[component]?.postgres);
  if (request.lost === undefined && dumped.length > 0)
    throw new UsageError(
      `${dumped.map(({ id }) => id).join(', ')} must go back too, but the config names no pgBackRest archive`,
      'Write postgres.pgbackrest into the component. Or name the node with --lost: then this component comes from a backup.',
    );
  return { named, affected, needsBackups: others.length > 0 };
}

/** The ids of the parts of `lost`, or of `node`. Undefined if that node has no databases. */
function selectLostParts(
  configuredParts: readonly ConfiguredPart[],
  { lost, node }: RestorePlanRequest,
): ReadonlySet<string> | undefined {
  if (lost !== undefined) return resolvePartIds(configuredParts, lost);
  if (node === undefined)
    throw new UsageError('no node is named', 'Name one with --node, or what is lost with --lost.');
  return configuredParts.some((part) => part.node === node) ? resolvePartIds(configuredParts, [node]) : undefined;
}

/**
 * Reads the states that the archived logs offer. It needs no backup and no key, because the vault may have been lost with
 * the servers. Undefined if the logs do not suffice.
 */
export async function surveyArchivedLogs(
  ctx: Context,
  request: RestorePlanRequest,
  { named, affected, needsBackups }: ArchivedLoss,
): Promise<NetworkSurvey | undefined> {
  if (needsBackups || (request.newerBackups ?? []).length > 0) return undefined;
  assertSupportedRequest(ctx, request, 'servers');

  const databases = listConfiguredDatabasesWithInvariants(ctx);
  const laws = listInvariants(databases);
  const mayGoBack = databases.filter(({ id }) => affected.has(id));
  const logs = await resolveRestorePoints(ctx, request, mayGoBack, laws, named);
  if (logs.unlogged.size > 0) return undefined;

  const { full, withRepairs } = request;
  const accept = request.accept?.find((hazard) => !CLOCK_STEP_HAZARDS.some((each) => each === hazard));
  warnOfIgnoredOptions(ctx, { accept, full, withRepairs }, 'pgBackRest restores from its own repository');

  const now = ctx.clock.now();
  const vault = await ctx.openVault();
  return {
    configured: ctx,
    databases,
    named,
    laws,
    logs,
    sourcesFirst: listAffectedPartsReadersFirst(databases, laws, affected).toReversed(),
    parts: listPresentStates(databases, logs, now),
    lost: new Set(logs.points.keys()),
    addPoints: (parts) => addPointInTimeStates(parts, logs.points, logs.at, logs.staying),
    isOfLogsOnly: true,
    backups: new Map(),
    options: { vault, now, publicKeys: [], accept: [], lookupProtocol: getProtocol },
    inspect: async (backup) => backup,
    getPoints: () => undefined,
  };
}

/** A server goes back as a whole, so only a database without a point can stay as it is. */
function listPresentStates(databases: readonly ConfiguredPart[], logs: Points, now: Date): PartWithoutSetStates[] {
  // The present is after every point, even if a server's clock is ahead of this machine's.
  const at = Math.max(now.getTime(), ...[...logs.points.values()].map((point) => point.at));

  return databases.map(({ config, ...part }) => ({
    ...part,
    ...getSetAgeLimit(config),
    states: logs.points.has(part.id) ? [] : [{ choice: { kind: 'stay' }, at }],
  }));
}
