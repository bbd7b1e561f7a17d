import { describeSnapshotBudget } from '../../core/snapshots/budget.ts';
import type { SnapshotQuotas } from '../../core/snapshots/quota.ts';
import { computeRdsSnapshotBudgets } from '../backup/snapshot-budget.ts';
import type { DeployCheck } from '../doctor/deploy/check.ts';
import { toFailFinding, toOkFinding, toWarnFinding } from './check.ts';

/** Checks that the account's quota of manual snapshots has room for all sets that retention keeps. */
export const createSnapshotQuotaCheck = (fetchQuotas: (region?: string) => Promise<SnapshotQuotas>): DeployCheck => ({
  id: 'snapshot-quota',
  title: 'quota of snapshots',
  run: async ({ config }) => {
    if (computeRdsSnapshotBudgets(config).length === 0) return [];
    const { instance, cluster } = await fetchQuotas(config.aws?.region);
    const budgets = computeRdsSnapshotBudgets(config, { instance: instance.max, cluster: cluster.max });
    return budgets.map((budget) => {
      if (budget.overrun === undefined) return toOkFinding(describeSnapshotBudget(budget));
      const { text, remedy } = budget.overrun;
      return budget.failsOnDay === 1 ? toFailFinding(text, remedy) : toWarnFinding(text, remedy);
    });
  },
});

/** The check of the RDS snapshot quota. It imports the AWS SDK only if the config has a database in RDS. */
export const snapshotQuotaCheck = createSnapshotQuotaCheck(async (region) => {
  const [{ createRdsClient }, { fetchSnapshotQuotas }] = await Promise.all([
    import('../../aws/snapshots/client.ts'),
    import('../../aws/snapshots/quotas.ts'),
  ]);
  return fetchSnapshotQuotas(createRdsClient(region));
});
