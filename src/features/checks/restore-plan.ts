import * as z from 'zod';
import { Assessment } from '../../core/findings.ts';
import { RestorePlanJson } from '../restore/plan/json.ts';
import type { RestorePlanRequest } from '../restore/plan/request.ts';
import type { RestorePlanResult } from '../restore/plan.ts';
import { planRestore } from '../restore/plan.ts';
import type { VaultContext } from '../shared/context.ts';
import { assessNetwork } from './assess.ts';

export interface AssessedRestorePlan {
  readonly result: RestorePlanResult;
  readonly assessment: Assessment;
}

export const AssessedPlanJson = z.union(RestorePlanJson.options.map((plan) => plan.extend({ assessment: Assessment })));

/** Their findings are what a plan is made for, or are in the plan itself. */
const CHECKS_COVERED_BY_PLAN = ['restorable', 'last-run', 'schedule', 'backup-identities', 'old-nodes', 'members'];

/**
 * Plans a restore, and warns of what the checks find, such as newer backups in the second vault. Running nodes are not
 * checked: on the day of a loss they do not answer. The warnings come first, because the plan may be refused.
 */
export async function planRestoreAndAssess(
  ctx: VaultContext,
  request: RestorePlanRequest,
): Promise<AssessedRestorePlan> {
  const named = request.lost ?? (request.node === undefined ? undefined : [request.node]);
  const nodes = named?.map((name) => name.split('/')[0] ?? name);
  const assessment = await assessNetwork(ctx, { reach: ['vault', 'config', 'aws'], nodes, timeoutSeconds: 5 });
  for (const { id, alarm, severity, message, remedy = '' } of assessment.findings) {
    if (alarm === undefined || severity === 'unknown' || CHECKS_COVERED_BY_PLAN.includes(id)) continue;
    ctx.report({ type: 'warning', message: `${message}. ${remedy}` });
  }
  return { result: await planRestore(ctx, request), assessment };
}
