import { Duration } from 'aws-cdk-lib';
import { CfnSchedule } from 'aws-cdk-lib/aws-scheduler';
import { Construct } from 'constructs';
import { getReportPolicy } from '#config/reports/report-policy.ts';
import type { Config } from '#config/schema.ts';
import { getReportRoleName } from '#core/aws/deployed-names.ts';
import type { PeriodUnit } from '#core/reports/period.ts';
import { type ReportSettings, writeReport } from '#lambdas/write-report/contract.ts';
import { Alarms } from '../alarms/alarms.ts';
import type { Watch } from '../alarms/watch.ts';
import { type AwsTarget, applyAwsTarget, getAwsTarget } from '../app/aws-target.ts';
import { markPartAdded } from '../app/own-app.ts';
import { allowReadingSecondVault, REPORT_READER } from '../copies/readers.ts';
import { addRolePermission } from '../permissions/grants.ts';
import { allowListingSnapshots } from '../permissions/rds-permissions.ts';
import { createSchedulesLast } from '../steps/first-deployment.ts';
import { createScheduleRole } from '../steps/schedule-starts.ts';
import { StepLambda } from '../steps/step-lambda.ts';
import { getSecondVaultLocation } from '../storage/second-vault-location.ts';
import { getSigningEnvironment, type Storage } from '../storage/storage.ts';
import { DOCUMENTS } from '../storage/vault-documents.ts';
import { allowReadingDeletedHolds } from '../storage/version-grants.ts';

export interface ReportsProps extends ReportSettings {
  readonly storage: Storage;
  /** That of the first backup. Without it, no alarm reports a failure. */
  readonly watch?: Watch | undefined;
  readonly every: PeriodUnit;
  /** Account, Region and tags of the config. Default: those of the stack. */
  readonly aws?: AwsTarget | undefined;
}

/** At 07:00 after each period, when the copies and deliveries of its last backups are overdue if they are missing. */
const SCHEDULES: Readonly<Record<PeriodUnit, string>> = {
  day: 'cron(0 7 * * ? *)',
  week: 'cron(0 7 ? * MON *)',
  month: 'cron(0 7 1 * ? *)',
  quarter: 'cron(0 7 1 1,4,7,10 ? *)',
};

/** Stores a signed report in the vault after each period. */
export class Reports extends Construct {
  readonly step: StepLambda<typeof writeReport>;

  constructor(scope: Construct, id: string, { storage, watch, every, policy, second, aws }: ReportsProps) {
    super(scope, id);
    createSchedulesLast(this);
    applyAwsTarget(this, aws);
    markPartAdded(storage, 'reports');
    this.step = new StepLambda(this, 'WriteReport', {
      step: writeReport,
      roleName: getReportRoleName(storage.network, storage.namedRegion),
      namedAs: second && storage,
      timeout: Duration.minutes(15),
      // One full CPU, for the signatures of all documents.
      memoryMiB: 1769,
      environment: getSigningEnvironment(storage),
      settings: { policy, second },
      grant: (role) => {
        storage.grant(role, { read: [...DOCUMENTS, 'reports/*'], writeOnce: ['reports/*'] });
        allowReadingDeletedHolds(role, storage);
        storage.grantSigning(role, 'It signs reports, and verifies the vault with the public key from KMS.');
        addRolePermission(role, {
          because: 'It asks until when the files of backups are locked.',
          actions: ['s3:GetObjectRetention'],
          resources: policy.locks ? [storage.bucket.arnForObjects(`${storage.network}/*`)] : [],
        });
        allowListingSnapshots(
          role,
          'It checks that the kept snapshots exist. RDS cannot filter its listing by tag or prefix.',
        );
        if (second !== undefined) allowReadingSecondVault(role, second, REPORT_READER);
      },
    });
    const arn = this.step.lambda.functionArn;
    const role = createScheduleRole(this, {
      because: 'The schedule has a report written.',
      actions: ['lambda:InvokeFunction'],
      resources: [arn],
    });
    new CfnSchedule(this, 'Schedule', {
      description: `Writes the report of ${storage.network} for the last ${every}`,
      scheduleExpression: SCHEDULES[every],
      scheduleExpressionTimezone: policy.timeZone,
      flexibleTimeWindow: { mode: 'OFF' },
      target: {
        arn,
        roleArn: role.roleArn,
        input: JSON.stringify({ last: every }),
        retryPolicy: { maximumRetryAttempts: 3, maximumEventAgeInSeconds: 3600 },
      },
    });
    if (watch !== undefined)
      new Alarms(this, 'Alarms', {
        network: storage.network,
        topics: watch.topics,
        nodes: [],
        writeReport: this.step.lambda,
      });
  }
}

/** Undefined unless the config has `aws.reports`. */
export function buildReportsProps(config: Config): Omit<ReportsProps, 'storage'> | undefined {
  const every = config.aws?.reports?.every;
  if (every === undefined) return undefined;
  return { every, policy: getReportPolicy(config), second: getSecondVaultLocation(config), aws: getAwsTarget(config) };
}
