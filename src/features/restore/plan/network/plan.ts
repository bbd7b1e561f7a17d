import { join } from 'node:path';
import type { CommandOptions, Context } from '#features/shared/context.ts';
import { parseRequestTime } from '#features/shared/requests/request-time.ts';
import { refuseOptions } from '#features/shared/usage-error.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { withReadCache } from '#vault/verify/read-cache.ts';
import { assertSupportedRequest, type RestorePlanRequest } from '../../contracts/request.ts';
import { resolveSurveyOptions } from '../../survey/choose-set.ts';
import { readOutsideMembers } from '../../survey/members.ts';
import { planRecovery } from '../planner.ts';
import { finishPlan } from '../set-plan.ts';
import { listNetworkCautions } from './cautions.ts';
import { type ArchivedLoss, surveyArchivedLogs } from './log-survey.ts';
import {
  assertFolderAbsent,
  getDefaultPlanFolder,
  NETWORK_PLAN_FILE,
  type NetworkPlanResult,
  writeNetworkPlan,
} from './plan-folder.ts';
import { type NetworkSurvey, surveyNetwork } from './survey.ts';

/** Plans the restore of all nodes of the config after some of their databases were lost. */
export async function planNetworkRestore(
  ctx: Context,
  given: RestorePlanRequest,
  archived: ArchivedLoss | undefined,
): Promise<NetworkPlanResult> {
  const { request, survey } = await surveyLoss(ctx, given, archived);
  const { vault, now } = survey.options;
  const folder = request.out ?? getDefaultPlanFolder(ctx, now);

  const recovery = await planRecovery(ctx, request, survey);
  const restores = await mapConcurrent(recovery.plans, (draft) => {
    const { backup, byLog } = draft.chosen;
    const file = join(folder, `${backup.id.replace('/', '-')}${byLog ? '-log' : ''}.json`);
    return finishPlan(ctx, request, survey, { ...draft, plan: { ...draft.plan, partOf: NETWORK_PLAN_FILE } }, file);
  });

  // A restore by archived logs needs no public key, but a named vault is where its run keeps its records.
  const needsAccess = survey.isOfLogsOnly !== true || ctx.access.vault !== undefined;
  const access: CommandOptions = needsAccess ? ctx.access : {};
  return writeNetworkPlan(ctx, {
    now,
    vault,
    folder,
    parts: recovery.components,
    restores: survey.isOfLogsOnly === true ? undefined : restores,
    servers: recovery.servers.length === 0 ? undefined : recovery.servers,
    outside: await readOutsideMembers(vault, recovery.components, survey.laws),
    cautions: await listNetworkCautions(ctx, request, survey, recovery),
    checkOptions: request.identity === undefined ? access : { ...access, identity: request.identity },
  });
}

/** Reads the vault's backups only if the archived logs do not suffice. */
async function surveyLoss(
  ctx: Context,
  given: RestorePlanRequest,
  archived: ArchivedLoss | undefined,
): Promise<{ request: RestorePlanRequest; survey: NetworkSurvey }> {
  if (archived === undefined) return { request: given, survey: await surveyWithBackups(ctx, given) };

  const ofLogs = await surveyArchivedLogs(ctx, given, archived);
  if (ofLogs !== undefined) return { request: given, survey: ofLogs };

  const { node: _, ...rest } = given;
  const request = { ...rest, lost: [...archived.named] };
  return { request, survey: await surveyWithBackups(ctx, request) };
}

async function surveyWithBackups(ctx: Context, request: RestorePlanRequest): Promise<NetworkSurvey> {
  assertSupportedRequest(ctx, request, 'network');
  if (request.at !== undefined) refuseOptions({ to: request.to }, 'cannot be used with --at', 'Leave one of them out.');
  const now = ctx.clock.now();
  // Fail now, not after hours of reading.
  await assertFolderAbsent(ctx, request.out ?? getDefaultPlanFolder(ctx, now));

  const vault = withReadCache(await ctx.openVault());
  const to = request.to === undefined ? undefined : parseRequestTime(request.to, ctx.config.timeZone);
  return surveyNetwork(ctx, request, { ...(await resolveSurveyOptions(ctx, request, { vault, now })), to });
}
