import { Annotations } from 'aws-cdk-lib';
import type { Construct } from 'constructs';
import type { AwsProblem } from '#config/aws/problems.ts';
import { toSnapshotLimits } from '#config/aws/snapshots.ts';
import type { Config } from '#config/schema.ts';
import {
  computeSnapshotBudgets,
  describeBudgetOverrun,
  describeQuotaRequest,
  describeSnapshotBudget,
  findQuotaRequest,
  type SnapshotNode,
} from '#core/retention/snapshot-budget.ts';
import { formatRetention, type RetentionPolicy } from '#core/sets/retention-policy.ts';
import { refuseAtSynthesis } from '../refusals.ts';

/** A note, warning or refusal that `cdk` prints. With `--strict`, a warning fails the synthesis. */
export interface Remark {
  /** The id with which an app can acknowledge the remark. */
  readonly id: string;
  readonly text: string;
  readonly warns: boolean;
  /** Makes a warning an error, except during a recovery. */
  readonly refuses?: boolean;
}

export function addRemarks(scope: Construct, remarks: readonly Remark[]): void {
  for (const { id, text, warns, refuses } of remarks) {
    if (refuses === true) refuseAtSynthesis(scope, id, () => text);
    else Annotations.of(scope)[warns ? 'addWarningV2' : 'addInfoV2'](id, text);
  }
}

export const toRemark = ({
  id,
  message,
  remedy,
  isRefused = false,
}: Omit<AwsProblem, 'subject' | 'severity'>): Remark => ({
  id: `ledgerhold:${id}`,
  text: `${message}. ${remedy}`,
  warns: true,
  refuses: isRefused,
});

/** A warning if parts of the config need the account and Region in `aws`, and are not deployed without them. */
export function listMissingAwsSectionWarnings({ aws, secondVault, members = [] }: Config): Remark[] {
  if (aws !== undefined) return [];
  const { account, endpoint } = secondVault?.s3 ?? {};
  const skipped = [
    ...(account === undefined || endpoint !== undefined ? [] : ['second vault']),
    ...(members.some((member) => 'account' in member) ? ['API of members'] : []),
  ];
  if (skipped.length === 0) return [];
  const text = `the config has no \`aws\`, so this makes no ${skipped.join(' and no ')}: write \`aws: { account, region }\``;
  return [{ id: 'ledgerhold:without-aws', text, warns: true }];
}

/** Reports the expected number of snapshots, and refuses a number that exceeds the account's quota. */
export function listSnapshotQuotaRemarks(
  { retention, aws }: Pick<Config, 'retention' | 'aws'>,
  nodes: readonly SnapshotNode[],
  effectiveRetention: RetentionPolicy | undefined,
): Remark[] {
  const limits = toSnapshotLimits(aws?.snapshotQuota);
  const usesDefault = retention === undefined && effectiveRetention !== undefined;
  const by = usesDefault
    ? `. The config has no \`retention\`, so it is { ${formatRetention(effectiveRetention)} }`
    : '';

  return computeSnapshotBudgets(nodes, effectiveRetention, limits).map((budget) => {
    if (budget.failsOnDay !== undefined) {
      const { text, remedy } = describeBudgetOverrun(budget, nodes, limits, aws?.region);
      const untested = nodes.map((node) => ({ ...node, testEveryDays: undefined }));
      const fitsUntested = computeSnapshotBudgets(untested, effectiveRetention, limits).every(
        ({ failsOnDay }) => failsOnDay === undefined,
      );
      const other = fitsUntested
        ? ' They would fit without restore tests, which keep the tested backup: `testRestoreEvery: false` turns those off.'
        : '';
      return toRemark({
        id: `${budget.kind}-snapshot-quota`,
        message: `${text}${by}`,
        remedy: `${remedy}${other}`,
        isRefused: true,
      });
    }

    const request = findQuotaRequest(budget, aws?.region);
    const advice = request === undefined ? '' : `. ${describeQuotaRequest(request)}`;
    return {
      id: `ledgerhold:${budget.kind}-snapshots`,
      text: `${describeSnapshotBudget(budget)}${by}${advice}`,
      warns: false,
    };
  });
}
