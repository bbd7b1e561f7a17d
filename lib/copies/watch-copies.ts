import { Duration } from 'aws-cdk-lib';
import { ComparisonOperator, TreatMissingData } from 'aws-cdk-lib/aws-cloudwatch';
import type { Construct } from 'constructs';
import { getRunbookPath } from '#core/alarms/alarms.ts';
import { AUDITS_PREFIX } from '#core/audit/audit.ts';
import { getAlarmName } from '#core/aws/deployed-names.ts';
import { COPY_DRILLS_PREFIX } from '#core/drills/copies.ts';
import type { InputOf } from '#core/step.ts';
import { SEEN_COPIES, watchCopies } from '#lambdas/watch-copies/contract.ts';
import type { AlarmTopics } from '../alarms/topics.ts';
import { addRolePermission } from '../permissions/grants.ts';
import { addWarmUp, createSchedulesLast } from '../steps/first-deployment.ts';
import { scheduleHourlyCall } from '../steps/schedule-starts.ts';
import { StepLambda } from '../steps/step-lambda.ts';
import {
  allowListingCopies,
  allowReadingDocuments,
  allowRecording,
  getOwnVaultEnvironment,
  type OwnVault,
} from '../storage/own-vault.ts';

export interface WatchCopiesProps extends InputOf<typeof watchCopies> {
  readonly topics: AlarmTopics;
  /** Name segments that distinguish this stack's alarms. */
  readonly part: readonly string[];
}

/** Checks every hour that backups arrive in the second vault, audits it daily, and raises that account's own alarm. */
export class WatchCopies extends StepLambda<typeof watchCopies> {
  constructor(scope: Construct, vault: OwnVault, { topics, part, ...input }: WatchCopiesProps) {
    super(scope, 'WatchCopies', {
      step: watchCopies,
      timeout: Duration.minutes(5),
      environment: getOwnVaultEnvironment(vault),
      grant: (role) => {
        allowReadingDocuments(role, vault);
        addRolePermission(role, {
          because: 'After a loss, it says when a lifecycle rule deletes the earlier versions.',
          actions: ['s3:GetLifecycleConfiguration'],
          resources: [vault.bucket.bucketArn],
        });
        allowListingCopies(role);
        allowRecording(role, vault, `${AUDITS_PREFIX}own/*`, 'It records its audits.');
        addRolePermission(role, {
          because: 'It records the snapshot copies that it has seen, to notice when one is deleted.',
          actions: ['s3:PutObject'],
          resources: [vault.bucket.arnForObjects(`${vault.prefix}${COPY_DRILLS_PREFIX}${SEEN_COPIES}/*`)],
        });
      },
    });
    scheduleHourlyCall(this, 'lambda:InvokeFunction', this.lambda.functionArn, {
      description: `Ledgerhold: check of the second vault of ${vault.network}`,
      because: 'The schedule starts the check of the copies.',
      input: JSON.stringify(input),
    });
    // Each call reports 0 or 1 errors. The minimum is 0 if a retry has succeeded, and missing if nothing has run.
    const errors = this.lambda.metricErrors({ period: Duration.hours(1), statistic: 'Minimum' });
    const alarm = errors.createAlarm(this, 'Alarm', {
      alarmName: getAlarmName(vault.network, ...part, 'SECOND_VAULT_BEHIND'),
      alarmDescription: `Backups no longer arrive in the second vault, or it has lost some. Runbook: ${getRunbookPath('SECOND_VAULT_BEHIND')}`,
      comparisonOperator: ComparisonOperator.GREATER_THAN_THRESHOLD,
      threshold: 0,
      evaluationPeriods: 2,
      treatMissingData: TreatMissingData.BREACHING,
    });
    addWarmUp(alarm);
    topics.explainer.addLogs('SECOND_VAULT_BEHIND', this.lambda);
    createSchedulesLast(scope);
    // It pages, because it is the only alarm that outlives the first account.
    alarm.addAlarmAction(topics.tell, topics.wake);
    alarm.addOkAction(topics.tell, topics.wake);
  }
}
