import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { defineError } from '#core/errors.ts';
import type { Context } from '../../shared/context.ts';
import type { RestorePlanRequest } from '../contracts/request.ts';
import { findLog } from '../kinds/kinds.ts';
import { mapPartIdsToWalArchiveServers } from '../kinds/points.ts';
import { suggestArchives } from '../plan/archive-advice.ts';
import { chooseRoute, listChosenParts } from '../plan/log-route.ts';
import { getDefaultPlanFolder, NETWORK_PLAN_FILE } from '../plan/network/plan-folder.ts';
import { markOwnVault } from '../plan/own-vault.ts';
import type { RestorePlanResult } from '../plan/plan.ts';
import { planRestore } from '../plan/plan.ts';
import { formatPartId } from '../shared/wording.ts';
import { addKeptParts } from '../survey/kept.ts';

/** Plans the route that loses least, and resolves to the plan's file: the archived log, unless a backup is named. */
export async function planBestRoute(ctx: Context, given: RestorePlanRequest): Promise<string> {
  const choice = await addKeptParts(ctx, given);
  const parts = listChosenParts(ctx, choice);
  // Downloading every dump twice would double the outage. A folder is read fast.
  const isLocal = ctx.filledView === undefined && (await ctx.openVault()).url.startsWith('file:');
  const readsOnce = choice.full !== true && !isLocal;
  const plan = async ({ vault: _, ...request }: RestorePlanRequest) => {
    const isFolder =
      request.lost !== undefined || (request.at !== undefined && mapPartIdsToWalArchiveServers(parts).size > 0);
    const out =
      choice.out ??
      `${getDefaultPlanFolder(ctx, ctx.clock.now())}-${randomUUID().slice(0, 4)}${isFolder ? '' : '.json'}`;
    return requirePlanFile(ctx, request, await planRestore(ctx, { ...request, out, readsOnce }));
  };
  return plan(await chooseRoute(ctx, await markOwnVault(ctx, choice, parts), parts));
}

/** A new server needs its stanza before a plan can read its repository. */
export async function addMissingStanzas(ctx: Context, choice: RestorePlanRequest): Promise<void> {
  for (const part of listChosenParts(ctx, choice)) await findLog(part)?.prepare?.(ctx, choice.identity, part);
}

export const RepairNeeded = defineError('RepairNeeded', 'refused');

function requirePlanFile(ctx: Context, request: RestorePlanRequest, result: RestorePlanResult): string {
  if (result.kind === 'node' || result.kind === 'chain') return result.file;
  if (result.kind === 'nodes') throw new TypeError('a plan without a config');
  if (result.folder !== null) return join(result.folder, NETWORK_PLAN_FILE);
  const repairs = result.plan.parts.flatMap((part) =>
    part.choice.kind === 'repair' ? `${formatPartId(part)}: ${part.choice.how}` : [],
  );
  const error = new RepairNeeded(
    `no backups of ${ctx.config.network} fit together`,
    `What you can do instead: ${repairs.join('; ')}. To restore the others anyway, add --with-repairs.`,
  );
  throw suggestArchives(ctx, request, error);
}
