import { ignoreError, LedgerholdError } from '#core/errors.ts';
import { formatIsoSeconds } from '#core/names.ts';
import { listReaderSourcePairs } from '#core/restore/network-plan.ts';
import { NoSafeSet } from '#core/restore/objections.ts';
import { LogMissing, ServersCrossed } from '#core/restore/points.ts';
import { getStateTime } from '#core/sets/ledger-time.ts';
import { withReadCache } from '#vault/verify/read-cache.ts';
import { readNodeBackupStatus } from '../../backup/node-status.ts';
import { type Context, findConfiguredContext, type VaultContext } from '../../shared/context.ts';
import type { RestorePlanRequest } from '../contracts/request.ts';
import { findLog } from '../kinds/kinds.ts';
import { getLogKey, type Points, resolveRestorePoints } from '../kinds/points.ts';
import { applyDefaultNode, resolveSurveyOptions, surveyWholeNode } from '../survey/choose-set.ts';
import { loadGroupRules } from '../survey/group-rules.ts';
import { addKeptParts, omitKeptParts } from '../survey/kept.ts';
import { type ConfiguredPart, listConfiguredDatabasesWithInvariants, listInvariants } from '../survey/parts.ts';
import { chooseRecovery } from './choose.ts';
import { markOwnVault } from './own-vault.ts';
import { getRestoreSettings } from './set-warnings.ts';

/** A plan that a second person must approve stays as it is. */
export const mayReviewPoints = ({ config }: Context): boolean => (config.restore?.people ?? 1) === 1;

export function listChosenParts(ctx: Context, request: RestorePlanRequest): ConfiguredPart[] {
  const { lost, node, set } = request;
  const names = lost ?? [node ?? set?.split('/')[0]];
  return omitKeptParts(listConfiguredDatabasesWithInvariants(ctx), request).filter(
    (part) => names.includes(part.id) || names.includes(part.node),
  );
}

function namesRoute({ access }: VaultContext, { set, to, at, only, isOwnVault }: RestorePlanRequest): boolean {
  const otherVault = isOwnVault === true ? undefined : access.vault;
  return [set, to, at, only, otherVault].some((each) => each !== undefined);
}

/** The route of a run, for a plan that is saved. */
export async function chooseSavedRoute(base: VaultContext, given: RestorePlanRequest): Promise<RestorePlanRequest> {
  const { vault } = base.access;
  const mayUseLogs = vault === undefined ? !namesRoute(base, given) : (given.set ?? given.to) === undefined;
  const ctx = mayUseLogs ? findConfiguredContext(base) : undefined;
  if (ctx === undefined) return given;

  const named = await addKeptParts(ctx, await applyDefaultNode(ctx, vault === undefined ? given : { ...given, vault }));
  const parts = listChosenParts(ctx, named);
  const request = await markOwnVault(ctx, named, parts);
  if (namesRoute(ctx, request)) return request;

  // No run reviews the points of a saved plan after the stop.
  const { stage: _, ...route } = await chooseRoute(ctx, request, parts);
  return route;
}

/** The request with which a run loses least of these parts: their logs, unless a backup is named or newer. */
export async function chooseRoute(
  ctx: Context,
  given: RestorePlanRequest,
  parts: readonly ConfiguredPart[],
): Promise<RestorePlanRequest> {
  const choice = { ...(mayReviewPoints(ctx) && { stage: 'running' as const }), ...given };
  const logged = parts.filter(
    ({ config, component }) => config.components[component]?.postgres === undefined || findLog({ config, component }),
  );
  if (namesRoute(ctx, choice) || logged.length === 0) return choice;
  // A point in time would take the members back, whereas the peers have every block.
  const groups = await loadGroupRules(ctx);
  if (await groups?.canCatchUpFromPeers(ctx, new Set(parts.map(({ id }) => id)))) return choice;
  const logs = await resolvePointsOrReason(ctx, choice, logged);
  const reasons = new Map<string, string | undefined>();
  for (const part of logged)
    reasons.set(part.id, typeof logs === 'string' ? logs : await explainWhyBackupIsBetter(ctx, choice, part, logs));
  // Only the sources decide: a reader gets from them what it lacks.
  const readers = listReaderSourcePairs(logged, listInvariants(logged)).map(([reader]) => reader);
  const ofSources = [...reasons].filter(([id]) => !readers.includes(id)).map(([, why]) => why);
  if (!ofSources.includes(undefined)) {
    const message = `the recovery takes a backup, and not the transaction log: ${ofSources[0]}`;
    ctx.report({ type: 'warning', message });
    return choice;
  }
  // Only a network's plan can take some databases from their logs, and others from backups.
  const isMixed = logged.length < parts.length || [...reasons.values()].some((why) => why !== undefined);
  const { node: _, ...rest } = choice;
  const stale = logged.filter(({ id }) => reasons.get(id) !== undefined);
  const newerBackups = stale.flatMap((source) => {
    if (readers.includes(source.id)) return [];
    const together = listPartsOfSameLog(ctx, source);
    const other = together.find((id) => reasons.get(id) === undefined);
    const route = other === undefined ? 'a backup' : `the log that it shares with ${other}`;
    ctx.report({ type: 'warning', message: `${source.id} comes from ${route}: ${reasons.get(source.id)}` });
    return other === undefined ? together : [];
  });
  return { ...(isMixed ? { ...rest, lost: parts.map(({ id }) => id), newerBackups } : choice), at: 'latest' };
}

/** A log takes all of these back together. */
const listPartsOfSameLog = (ctx: Context, part: ConfiguredPart): string[] =>
  listConfiguredDatabasesWithInvariants(ctx).flatMap((each) => (getLogKey(each) === getLogKey(part) ? each.id : []));

/** Rejects if a log does not answer: taking the backup instead could lose commits that are only out of reach. */
async function resolvePointsOrReason(
  ctx: Context,
  choice: RestorePlanRequest,
  parts: readonly ConfiguredPart[],
): Promise<Points | string> {
  try {
    return await resolveRestorePoints({ ...ctx, report: () => {} }, choice, parts, listInvariants(parts));
  } catch (error) {
    if (error instanceof LogMissing || error instanceof ServersCrossed) return error.message;
    ctx.signal.throwIfAborted();
    // Whoever names a vault must get its backup, even if the logs were lost with the site.
    if (error instanceof LedgerholdError && choice.vault !== undefined) return error.message;
    if (error instanceof LedgerholdError) {
      const option = choice.lost === undefined ? '--set latest' : `--to ${formatIsoSeconds(ctx.clock.now().getTime())}`;
      const message = `to recover from the newest backup instead, without the transaction log, add ${option}`;
      ctx.report({ type: 'warning', message });
    }
    throw error;
  }
}

async function explainWhyBackupIsBetter(
  ctx: Context,
  request: RestorePlanRequest,
  part: ConfiguredPart,
  { points, unlogged }: Points,
): Promise<string | undefined> {
  const point = points.get(part.id);
  if (point === undefined) return unlogged.get(part.id);
  // Points are whole seconds.
  const newer = await findBackupTimeAfter(ctx, request, part, point.at + 999);
  return newer === undefined ? undefined : `the newest backup of ${part.id} is newer than its log`;
}

/** When a part was captured in the backup that the planner chooses for its node, if that was after `time`. */
export async function findBackupTimeAfter(
  ctx: Context,
  { accept = [] }: RestorePlanRequest,
  { id, node, component }: ConfiguredPart,
  time: number,
): Promise<number | undefined> {
  const now = ctx.clock.now();
  const vault = withReadCache(await ctx.openVault());
  // A restore by the log needs no backup and no key, so the planner is asked only if a backup could be newer.
  const newest = (await readNodeBackupStatus(vault, node, now)).capturedAt[component];
  if (newest === undefined || Date.parse(newest) <= time) return undefined;
  const options = {
    ...(await resolveSurveyOptions(ctx, { accept }, { vault, now })),
    ...getRestoreSettings(ctx, node),
  };
  const choice = await chooseRecovery(await surveyWholeNode(node, options)).catch(ignoreError(NoSafeSet));
  const receipts = choice?.sets[0]?.backup.status.receipts;
  const end = receipts?.get(component);
  const captured = end && Date.parse(getStateTime(end, receipts?.values() ?? []));
  if (captured !== undefined && captured > time) return captured;
  ctx.report({
    type: 'warning',
    message: `the newest backup of ${id} is newer than its log, but no plan would use it`,
  });
  return undefined;
}
