import { Duration, Stack } from 'aws-cdk-lib';
import { ComparisonOperator, MathExpression, TreatMissingData } from 'aws-cdk-lib/aws-cloudwatch';
import type { Role } from 'aws-cdk-lib/aws-iam';
import { Construct } from 'constructs';
import type { DrillTaskPlan, TaskNode } from '#config/aws/drill-tasks.ts';
import { ALARMS, getRunbookPath } from '#core/alarms/alarms.ts';
import { buildSnapshotCopyId, getAlarmName } from '#core/aws/deployed-names.ts';
import { COPY_DRILLS_PREFIX } from '#core/drills/copies.ts';
import { NetworkName } from '#core/names.ts';
import type { RdsLocation } from '#core/restore/other-region.ts';
import { TaskNetwork } from '../drills/isolated-network.ts';
import {
  allowDeletingCopies,
  allowFindingGroups,
  allowPreparingCopies,
  allowRestoringSnapshots,
} from '../drills/permissions.ts';
import { createTaskWorkflow, listFilePatterns } from '../drills/task-workflow.ts';
import { getUploadEncryption } from '../permissions/bucket-encryption.ts';
import { addRolePermission, allowReadingSecrets, allowWritingWithBucketKey } from '../permissions/grants.ts';
import type { OwnVault } from '../storage/own-vault.ts';
import { DOCUMENTS } from '../storage/vault-documents.ts';
import type { WatchCopies, WatchCopiesProps } from './watch-copies.ts';

export interface CopyDrillsProps extends DrillTaskPlan, Pick<WatchCopiesProps, 'topics' | 'part'> {
  readonly copiesOf: RdsLocation;
  readonly watch: WatchCopies;
  readonly identitySecret: string | undefined;
}

/** The second account's restore tests. They need nothing of the first account. */
export class CopyDrills extends Construct {
  constructor(scope: Construct, vault: OwnVault, { topics, part, copiesOf, identitySecret, ...plan }: CopyDrillsProps) {
    super(scope, 'CopyDrills');
    const network = NetworkName.parse(vault.network);
    const { account, region } = Stack.of(this);
    const zones = plan.nodes.some((each) => each.hasClusters) ? 3 : 2;
    const { reader, databases } = new TaskNetwork(this, 'Network', zones, plan.testVpc);
    const getSecret = ({ hasEncryptedFiles }: TaskNode) => (hasEncryptedFiles ? identitySecret : undefined);
    const machine = createTaskWorkflow(this, {
      ...plan,
      network,
      isSecondAccount: true,
      vault: {
        bucket: vault.bucket.bucketName,
        prefix: vault.prefix,
        account,
        region,
        serverSideEncryption: getUploadEncryption(vault.bucket),
      },
      getAccount: (node) => ({ copiesOf, identitySecret: getSecret(node), drillNetwork: databases }),
      ownVpc: reader,
      grant: (role, node) => {
        allowTestingFiles(role, vault, node, getSecret(node));
        if (node.hasSnapshots !== true) return;
        allowRestoringSnapshots(role, network, databases, buildSnapshotCopyId(network, ''));
        allowPreparingCopies(role, network);
        allowDeletingCopies(role, network);
        allowFindingGroups(role);
      },
    });
    topics.explainer.addWorkflow(machine);
    // No watchdog reads the records here. Each node has an execution a day, which fails until its test has passed.
    const period = Duration.days(1);
    // A day without the hourly check was before the deployment, or has raised SECOND_VAULT_BEHIND.
    const started = new MathExpression({
      expression: `IF(FILL(checks, 0) > 0, FILL(starts, 0), ${plan.nodes.length})`,
      usingMetrics: {
        checks: plan.watch.lambda.metricInvocations({ period }),
        starts: machine.metricStarted({ period }),
      },
      period,
    });
    for (const name of ['DRILL_FAILED', 'DRILL_OVERDUE'] as const) {
      const isFailure = name === 'DRILL_FAILED';
      const alarm = (isFailure ? machine.metricFailed({ period }) : started).createAlarm(this, name, {
        alarmName: getAlarmName(network, ...part, name),
        alarmDescription: `In the second vault, ${ALARMS[name].means}. Runbook: ${getRunbookPath(name)}`,
        comparisonOperator: ComparisonOperator[isFailure ? 'GREATER_THAN_THRESHOLD' : 'LESS_THAN_THRESHOLD'],
        threshold: isFailure ? 0 : plan.nodes.length,
        evaluationPeriods: isFailure ? 1 : 2,
        treatMissingData: TreatMissingData.NOT_BREACHING,
      });
      alarm.addAlarmAction(topics.tell);
      alarm.addOkAction(topics.tell);
    }
  }
}

function allowTestingFiles(role: Role, { bucket, key, prefix }: OwnVault, node: TaskNode, secret?: string): void {
  const toArn = (pattern: string) => bucket.arnForObjects(`${prefix}${pattern}`);
  addRolePermission(role, {
    because: 'It lists the second vault, and reads its documents and the files of its own node.',
    actions: ['s3:ListBucket', 's3:GetObject'],
    resources: [bucket.bucketArn, ...[...DOCUMENTS, ...listFilePatterns(node)].map(toArn)],
  });
  addRolePermission(role, {
    because: 'It records its result under the next number.',
    actions: ['s3:PutObject'],
    resources: [toArn(`${COPY_DRILLS_PREFIX}${node.node}/*`)],
  });
  allowWritingWithBucketKey(role, key);
  const because = 'It reads the age key that opens dumps and identities without the first account.';
  allowReadingSecrets(role, secret === undefined ? [] : [secret], because);
}
