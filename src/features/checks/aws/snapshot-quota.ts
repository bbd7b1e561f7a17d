import { appendRefusalNote, decideRefusals, type RefusalPolicy } from '#config/aws/recovery-mark.ts';
import { getDeclaredQuotas } from '#config/aws/snapshots.ts';
import { ALARMS } from '#core/alarms/alarms.ts';
import { type CheckFinding, toFailFinding, toOkFinding, toWarnFinding } from '#core/checks/results.ts';
import { describeQuotaRequest, describeSnapshotBudget } from '#core/retention/snapshot-budget.ts';
import { describeOverstatedQuotas, getHighestQuotaPercent, type SnapshotQuotas } from '#core/snapshots/quota.ts';
import { type CheckedBudget, computeRdsSnapshotBudgets } from '../../backup/snapshot-budget.ts';
import type { AccountCheck } from '../check.ts';

/** Checks that the account's quota of manual snapshots has room for all sets that retention keeps. */
export const createSnapshotQuotaCheck = (fetchQuotas: (region?: string) => Promise<SnapshotQuotas>): AccountCheck => ({
  id: 'snapshot-quota',
  title: 'quota of snapshots',
  run: async ({ config, clock, isProbing = false }) => {
    if (computeRdsSnapshotBudgets(config).length === 0) return [];
    const { instance, cluster } = await fetchQuotas(config.aws?.region);
    const budgets = computeRdsSnapshotBudgets(config, { instance: instance.max, cluster: cluster.max });
    const used = getHighestQuotaPercent({ instance, cluster });
    const text = `${Math.round(used)} % of the account’s quota of manual snapshots is used`;
    const crowded = {
      ...toWarnFinding('SNAPSHOT_QUOTA_USED', text, 'Keep fewer backups, or ask for a higher quota.'),
      alarm: 'SNAPSHOT_QUOTA' as const,
    };
    const overstated = describeOverstatedQuotas(
      getDeclaredQuotas(config) ?? {},
      { instance, cluster },
      config.aws?.region,
    );
    const policy = isProbing ? decideRefusals(config, clock.now()) : { refuses: false };
    const findings = [
      ...budgets.map((budget) => toBudgetFinding(budget, policy)),
      ...overstated.map((each) => ({
        ...toWarnFinding('SNAPSHOT_QUOTA_CROWDED', each.text, each.remedy),
        alarm: crowded.alarm,
      })),
    ];
    return used > ALARMS.SNAPSHOT_QUOTA.aws.threshold ? [...findings, crowded] : findings;
  },
});

function toBudgetFinding({ overrun, request, ...budget }: CheckedBudget, policy: RefusalPolicy): CheckFinding {
  if (overrun !== undefined) {
    // No recovery excuses a quota at which the next backup fails.
    const applied = budget.failsOnDay === 1 ? { refuses: true } : policy;
    const toFinding = applied.refuses ? toFailFinding : toWarnFinding;
    return toFinding('SNAPSHOT_QUOTA_OVERRUN', overrun.text, appendRefusalNote(overrun.remedy, applied));
  }

  const text = describeSnapshotBudget(budget);
  const mayOverrun = request !== undefined && (budget.most ?? 0) > budget.limit;
  return mayOverrun ? toWarnFinding('SNAPSHOT_QUOTA_LOW', text, describeQuotaRequest(request)) : toOkFinding(text);
}

/** The check of the RDS snapshot quota. It imports the AWS SDK only if the config has a database in RDS. */
export const snapshotQuotaCheck = createSnapshotQuotaCheck(async (region) => {
  const [{ createRdsClient }, { fetchSnapshotQuotas }] = await Promise.all([
    import('#aws/snapshots/client.ts'),
    import('#aws/snapshots/quotas.ts'),
  ]);
  return fetchSnapshotQuotas(createRdsClient(region));
});
