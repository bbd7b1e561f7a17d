import { Stack } from 'aws-cdk-lib';
import { Grant, type IGrantable } from 'aws-cdk-lib/aws-iam';
import { getSnapshotPrefix } from '../../src/core/deployed-names.ts';
import { buildViaServicePattern } from '../../src/core/partitions.ts';
import type { Storage } from '../storage.ts';

type Conditions = Record<string, Record<string, unknown>>;
type Permission = readonly [actions: string[], resources: string[], conditions?: Conditions];

/** What a person or a program needs for the command line. Each level has the ones before it. None deletes. */
const LEVELS = ['read', 'backup', 'restore'] as const;

export function grantOperator(grantee: IGrantable, storage: Storage, level: (typeof LEVELS)[number]): Grant {
  const permissions = listPermissions(storage);
  return LEVELS.slice(0, LEVELS.indexOf(level) + 1)
    .flatMap((each) => permissions[each])
    .map(([actions, resourceArns, conditions]) =>
      Grant.addToPrincipal({ grantee, actions, resourceArns, ...(conditions && { conditions }) }),
    )
    .reduce((all, each) => all.combine(each));
}

function listPermissions(storage: Storage): Record<(typeof LEVELS)[number], Permission[]> {
  const { network, bucket, bucketKey, envelopeKey, signingKey } = storage;
  const { partition, region, account, stackId } = Stack.of(storage);
  const arn = (service: string, resource: string) => `arn:${partition}:${service}:${region}:${account}:${resource}`;
  const via = (service: string) => ({ StringLike: { 'kms:ViaService': buildViaServicePattern(service, region) } });
  const objects = bucket.arnForObjects(`${network}/*`);
  const machines = arn('states', `stateMachine:ledgerhold-${network}_*`);
  const databases = [arn('rds', 'db:*'), arn('rds', 'cluster:*')];
  const snapshots = ['snapshot', 'cluster-snapshot'].map((kind) =>
    arn('rds', `${kind}:${getSnapshotPrefix(network)}*`),
  );
  const groups = ['subgrp', 'pg', 'cluster-pg', 'og', 'auto-backup', 'cluster-auto-backup'];
  return {
    read: [
      [['cloudformation:DescribeStacks'], [stackId]],
      [['s3:ListBucket', 's3:GetBucketVersioning', 's3:GetBucketObjectLockConfiguration'], [bucket.bucketArn]],
      [['s3:GetLifecycleConfiguration'], [bucket.bucketArn]],
      [['s3:GetObject'], [objects]],
      [['kms:Decrypt'], [bucketKey.keyArn], via('s3')],
      [['kms:GetPublicKey'], [signingKey.keyArn]],
      [['kms:DescribeKey'], [arn('kms', 'key/*')]],
      [['states:ListExecutions'], [machines]],
      [
        ['states:DescribeExecution', 'states:GetExecutionHistory'],
        [arn('states', `execution:ledgerhold-${network}_*`)],
      ],
      [['secretsmanager:DescribeSecret'], [arn('secretsmanager', 'secret:*')]],
      // RDS lists all of a kind or nothing.
      [['rds:Describe*'], ['*']],
    ],
    backup: [[['states:StartExecution'], [machines]]],
    restore: [
      [['kms:Decrypt'], [envelopeKey.keyArn]],
      // A restore leaves signed records.
      [['kms:Sign'], [signingKey.keyArn]],
      [['s3:PutObject', 's3:PutObjectRetention'], [objects]],
      [['kms:GenerateDataKey'], [bucketKey.keyArn], via('s3')],
      [
        [
          'rds:RestoreDBInstanceFromDBSnapshot',
          'rds:RestoreDBClusterFromSnapshot',
          'rds:RestoreDBInstanceToPointInTime',
          'rds:RestoreDBClusterToPointInTime',
          'rds:CreateDBInstance',
          'rds:ModifyDBInstance',
          'rds:AddTagsToResource',
        ],
        [...databases, ...snapshots, ...groups.map((kind) => arn('rds', `${kind}:*`))],
      ],
      [['kms:Decrypt', 'kms:GenerateDataKeyWithoutPlaintext', 'kms:CreateGrant'], [arn('kms', 'key/*')], via('rds')],
    ],
  };
}
