import * as z from 'zod';
import { Assessment } from '#core/checks/findings.ts';
import { PLAIN_SETUP, renderRemedy } from '#core/checks/remedy.ts';
import type { CheckFinding } from '#core/checks/results.ts';
import { getErrorMessage, tryRead } from '#core/errors.ts';
import { parseSetSeq } from '#core/names.ts';
import { listPlannedChoices } from '#core/restore/fitting-sets.ts';
import { memoize } from '#io/async/memoize.ts';
import { withTimeLimit } from '#io/async/time-limit.ts';
import { filterConcurrent } from '#vault/access/concurrency.ts';
import { withSharedManifestListings } from '#vault/access/shared-listings.ts';
import { KEYS_CHECK } from '#vault/checks/keys.ts';
import { findNewestSetSeq } from '#vault/logs/manifests.ts';
import type { RestorePlanRequest } from '../restore/contracts/request.ts';
import { resolveFormerNames } from '../restore/plan/former-names.ts';
import { RestorePlanJson } from '../restore/plan/json.ts';
import { chooseSavedRoute } from '../restore/plan/log-route.ts';
import type { RestorePlanResult } from '../restore/plan/plan.ts';
import { planRestore } from '../restore/plan/plan.ts';
import type { PlanRequest } from '../restore/run/choose-plan.ts';
import { assertNewestSignerKnown } from '../restore/shared/unknown-signer.ts';
import type { VaultContext } from '../shared/context.ts';
import { type AssessOptions, assessNetwork, findContextOfVault, findNewLocation } from './assess.ts';
import { checkKeysOfSets } from './aws/kms-keys.ts';
import { ALL_CHECKS } from './registry.ts';

export interface AssessedRestorePlan {
  readonly result: RestorePlanResult;
  readonly assessment: Assessment;
}

export const AssessedPlanJson = z.union(RestorePlanJson.options.map((plan) => plan.extend({ assessment: Assessment })));

/** Their findings are what a plan is made for, or are in the plan itself. */
const CHECKS_COVERED_BY_PLAN = [
  'restorable',
  'last-run',
  'schedule',
  'machine-reports',
  'backup-identities',
  'old-nodes',
  'members',
  'rds',
];

/** On the day of a loss, the second vault or a whole Region may be silent. */
const DEADLINE_SECONDS = 10;

/** Plans a restore after the checks. Their warnings come first, because the plan may be refused. */
export async function planAssessedRestore(
  given: VaultContext,
  requested: RestorePlanRequest,
): Promise<AssessedRestorePlan> {
  const [base, request] = await resolveFormerNames(given, requested);
  const shareListings = memoize(withSharedManifestListings);
  const ctx = { ...base, openVault: async () => shareListings(await base.openVault()) };

  const assessment = await assessBeforeRestore(ctx, request, SAMPLED);
  await assertNewestSignerKnown(ctx, request);
  const result = await planRestore(ctx, await chooseSavedRoute(ctx, request));

  const endangered = await warnOfUncheckedKeys(ctx, listChosenSets(result));
  const isComplete = endangered.every((key) => assessment.findings.some((each) => each.occurrence === key.occurrence));
  return { result, assessment: isComplete ? assessment : await assessQuietly(ctx, request) };
}

function listChosenSets(result: RestorePlanResult): string[] {
  if (result.kind === 'chain') return [];
  if (result.kind === 'nodes') return result.plans.flatMap(listChosenSets);
  return [...listPlannedChoices(result.plan).values()].flatMap(({ set }) => set ?? []);
}

/** The same checks for `restore run`, before and after it makes a plan. */
export const createPlanChecks = (
  ctx: VaultContext,
  request: RestorePlanRequest,
): Pick<PlanRequest, 'onPlan' | 'onPlanned'> => ({
  onPlan: () => assessBeforeRestore(ctx, request, SAMPLED).then(() => assertNewestSignerKnown(ctx, request)),
  onPlanned: (sets) => warnOfUncheckedKeys(ctx, sets),
});

/** The checks have read each node's newest backup, but only a sample of the others. Resolves to the keys in danger. */
async function warnOfUncheckedKeys(ctx: VaultContext, sets: readonly string[]): Promise<CheckFinding[]> {
  const check = async () => {
    const vault = await ctx.openVault();
    const isOlder = async (id: string) => parseSetSeq(id) < (await findNewestSetSeq(vault, id.split('/')[0] ?? ''));
    const movedTo = findNewLocation(findContextOfVault(ctx));
    return checkKeysOfSets(vault, await filterConcurrent([...new Set(sets)], isOlder), movedTo);
  };
  const reportUnchecked = (reason: string) =>
    ctx.report({ type: 'progress', message: `not checked: ${KEYS_CHECK.title} (${reason})` });

  const read = await tryRead(() => withTimeLimit(DEADLINE_SECONDS, ctx.signal, check));
  if (read.failure !== undefined) {
    reportUnchecked(read.failure.message);
    return [];
  }

  for (const { level, text, remedy = '' } of read.value) {
    const advice = renderRemedy(remedy, PLAIN_SETUP).remedy;
    if (level === 'fail') ctx.report({ type: 'warning', message: `${text}. ${advice}` });
    else reportUnchecked(text);
  }
  return read.value.filter(({ level }) => level === 'fail');
}

type AssessedRequest = Pick<RestorePlanRequest, 'node' | 'lost'>;
type KeySampling = Pick<AssessOptions, 'samplesKeys'>;

/** Only for callers of `warnOfUncheckedKeys`. */
const SAMPLED: KeySampling = { samplesKeys: true };

/** Running nodes are not checked: on the day of a loss they do not answer. */
function assessQuietly(ctx: VaultContext, request: AssessedRequest, sampling: KeySampling = {}): Promise<Assessment> {
  const named = request.lost ?? (request.node === undefined ? undefined : [request.node]);
  return assessNetwork(ctx, {
    ...sampling,
    reach: ['vault', 'config', 'aws'],
    nodes: named?.map((name) => name.split('/')[0] ?? name),
    // The schedule is often turned off before a restore.
    includesDisabled: true,
    deadlineSeconds: DEADLINE_SECONDS,
  }).catch((error: unknown) => {
    ctx.signal.throwIfAborted();
    return toEmptyAssessment(ctx.clock.now(), getErrorMessage(error));
  });
}

/** Warns of what the checks find, such as newer backups in the second vault. */
export async function assessBeforeRestore(
  ctx: VaultContext,
  request: AssessedRequest,
  sampling?: KeySampling,
): Promise<Assessment> {
  const assessment = await assessQuietly(ctx, request, sampling);
  const isShown = ({ id }: { readonly id: string }) => !CHECKS_COVERED_BY_PLAN.includes(id);
  for (const { alarm, severity, message, remedy = '' } of assessment.findings.filter(isShown)) {
    if (alarm !== undefined && severity !== 'unknown')
      ctx.report({ type: 'warning', message: `${message}. ${remedy}` });
  }
  // Only checks that were tried have a subject.
  const unanswered = assessment.notChecked.filter((check) => isShown(check) && check.subject !== undefined);
  for (const message of new Set(unanswered.map(({ title, reason }) => `not checked: ${title} (${reason})`)))
    ctx.report({ type: 'progress', message });
  return assessment;
}

/** No check may stand in the way of a restore. */
const toEmptyAssessment = (now: Date, reason: string): Assessment => ({
  checkedAt: now.toISOString(),
  needsAttention: true,
  state: 'unknown',
  nodes: [],
  recovery: [],
  findings: [],
  notChecked: ALL_CHECKS.map(({ id, title }) => ({ id, title, reason, problem: 'CHECKS_FAILED', nodes: [] })),
});
