import { Duration, Lazy } from 'aws-cdk-lib';
import { TreatMissingData } from 'aws-cdk-lib/aws-cloudwatch';
import { FilterPattern, MetricFilter } from 'aws-cdk-lib/aws-logs';
import type { Construct } from 'constructs';
import { ALARMS, getRunbookPath } from '#core/alarms/alarms.ts';
import { NAMESPACE } from '#core/alarms/gauges.ts';
import { getAlarmName, getSnapshotCopyPattern } from '#core/aws/deployed-names.ts';
import { COPY_DRILLS_PREFIX } from '#core/drills/copies.ts';
import { RELEASE_RECEIVED } from '#core/sets/hold.ts';
import { ALL_NODES, HISTORY_GAP_FOUND, POLICY_WAITS } from '#core/sets/retention-state.ts';
import { type CopyRetention, pruneCopies } from '#lambdas/prune-copies/contract.ts';
import type { AlarmTopics } from '../alarms/topics.ts';
import { addRolePermission } from '../permissions/grants.ts';
import { allowDeletingSnapshots } from '../permissions/rds-permissions.ts';
import { scheduleHourlyCall } from '../steps/schedule-starts.ts';
import { StepLambda } from '../steps/step-lambda.ts';
import {
  allowListingCopies,
  allowReadingDocuments,
  allowRecording,
  getOwnVaultEnvironment,
  type OwnVault,
} from '../storage/own-vault.ts';

/**
 * Deletes expired copies every hour. It belongs to the second vault's stack, so the first account can neither call it
 * nor change its policy. It spares what is older than its role, so the construct's id must never change.
 */
export class PruneCopies extends StepLambda<typeof pruneCopies> {
  readonly #keepsHistory: boolean;

  constructor(scope: Construct, vault: OwnVault, policy: CopyRetention) {
    const { network, bucket, prefix } = vault;
    super(scope, 'Retention', {
      step: pruneCopies,
      timeout: Duration.minutes(14),
      environment: {
        ...getOwnVaultEnvironment(vault),
        OWN_ROLE: Lazy.string({ produce: () => this.role.roleName }),
      },
      settings: policy,
      grant: (role) => {
        allowReadingDocuments(role, vault);
        allowRecording(
          role,
          vault,
          `${COPY_DRILLS_PREFIX}${ALL_NODES}.retention/*`,
          'It records the policy that it applies, in a folder that the first account cannot write.',
        );
        allowListingCopies(role);
        const because = 'It deletes expired copies, only those with our name and this network’s tag.';
        allowDeletingSnapshots(role, network, getSnapshotCopyPattern(network), because);
        addRolePermission(role, {
          because: 'It removes the artifacts of expired backups. The bucket refuses to delete receipts.',
          actions: ['s3:DeleteObject'],
          resources: [bucket.arnForObjects(`${prefix}sets/*/runs/*`)],
        });
        addRolePermission(role, {
          because: 'It removes all but two stored states of a chain.',
          actions: ['s3:DeleteObject'],
          resources: policy.hasStates ? [bucket.arnForObjects(`${prefix}states/*`)] : [],
        });
        addRolePermission(role, {
          because: 'It reads when its role was created, and deletes no earlier copy.',
          actions: ['iam:GetRole'],
          resources: [role.roleArn],
        });
      },
    });
    this.#keepsHistory = policy.keep.history !== undefined;
    scheduleHourlyCall(this, 'lambda:InvokeFunction', this.lambda.functionArn, {
      description: `Ledgerhold: retention in the second vault of ${network}`,
      because: 'The schedule starts the retention of copies.',
    });
  }

  /** Notifies the account's owner of a release or a shortened policy, while there is time to keep the copies, and of a gap. */
  notifyBeforeExpiry(network: string, part: readonly string[], topics: AlarmTopics): void {
    for (const { name, filterId, alarmId, words } of [...LOGGED_ALARMS, ...(this.#keepsHistory ? [GAP_ALARM] : [])]) {
      const filter = new MetricFilter(this, filterId, {
        logGroup: this.lambda.logGroup,
        filterPattern: FilterPattern.allTerms(words),
        metricNamespace: NAMESPACE,
        metricName: getAlarmName(network, ...part, filterId),
      });
      const alarm = filter.metric({ period: Duration.hours(1), statistic: 'Sum' }).createAlarm(this, alarmId, {
        alarmName: getAlarmName(network, ...part, name),
        alarmDescription: `${ALARMS[name].means}. The log of this stack's retention has the details after "${words}". Runbook: ${getRunbookPath(name)}`,
        threshold: 1,
        evaluationPeriods: 1,
        treatMissingData: TreatMissingData.NOT_BREACHING,
      });
      alarm.addAlarmAction(topics.tell);
      topics.explainer.addLogs(name, this.lambda);
    }
  }
}

const LOGGED_ALARMS = [
  { name: 'HOLD_RELEASED', filterId: 'Releases', alarmId: 'ReleaseAlarm', words: RELEASE_RECEIVED },
  { name: 'POLICY_SHORTENED', filterId: 'PolicyWaits', alarmId: 'PolicyAlarm', words: POLICY_WAITS },
] as const;

const GAP_ALARM = { name: 'HISTORY_GAP', filterId: 'Gaps', alarmId: 'GapAlarm', words: HISTORY_GAP_FOUND } as const;
