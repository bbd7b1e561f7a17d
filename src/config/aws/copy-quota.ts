import { describeKeptBackups, type SnapshotBudget, SUGGESTED_POLICIES } from '#core/retention/snapshot-budget.ts';
import { formatRetention, type RetentionPolicy } from '#core/sets/retention-policy.ts';
import { formatQuotaRequest, getQuotaWithRoom } from '#core/snapshots/quota.ts';
import type { Config } from '../schema.ts';
import { computeCopyBudgets, getCopyLimits } from './snapshots.ts';

/** Advised together with a higher quota, if no policy fits. */
const ONE_WEEK: RetentionPolicy = { keepLast: 6, daily: 7 };

/** Describes each kind of snapshot whose copies will fill the quota of the second vault's account. */
export const describeCopyQuotaOverruns = (config: Config) =>
  computeCopyBudgets(config)
    .filter(({ failsOnDay }) => failsOnDay !== undefined)
    .map((budget) => {
      const { kind, most, limit, failsOnDay } = budget;
      return {
        id: `${kind}-copy-quota`,
        message: `from day ${failsOnDay} on no snapshot reaches the second vault: it needs ${most ?? 'ever more'} copies of snapshots of ${kind}s, and the quota there has room for ${limit}`,
        remedy: most === null ? advisePolicy(config) : `${adviseQuota(config, budget)} Or lower its \`retention\`.`,
      };
    });

function adviseQuota(config: Config, { kind, most, limit }: SnapshotBudget): string {
  const quota = getQuotaWithRoom(getCopyLimits(config)[kind] + (most ?? 0) - limit);
  const command = formatQuotaRequest(kind, quota, config.secondVault?.s3?.region);
  return `Run \`${command}\` in the second account. Once it is granted, add \`snapshotQuota: ${quota}\` to the prop or config key \`secondVault\`.`;
}

function advisePolicy(config: Config): string {
  const listOverruns = (keep: RetentionPolicy) =>
    computeCopyBudgets(config, keep).filter(({ failsOnDay }) => failsOnDay !== undefined);

  // Props and config keys write a duration differently.
  const ofFirstVault = { ...config.retention, within: undefined, history: undefined };
  // With `keepLast` alone, whoever controls the first account could push out every copy.
  const candidates = [ofFirstVault, ...SUGGESTED_POLICIES].filter(
    ({ daily, weekly }) => (daily ?? weekly) !== undefined,
  );
  const policy = candidates.find((keep) => listOverruns(keep).length === 0) ?? ONE_WEEK;

  return [
    `Add \`retention: { ${formatRetention(policy)} }\` to the prop or config key \`secondVault\`, and deploy its stack.`,
    `Of each node’s later copies, that deletes all except ${describeKeptBackups(policy)}. It deletes dumps too, once the first vault no longer has them.`,
    'Earlier copies stay, and count against the quota until you delete them.',
    ...listOverruns(policy).map((budget) => `The policy also needs a higher quota. ${adviseQuota(config, budget)}`),
  ].join(' ');
}
