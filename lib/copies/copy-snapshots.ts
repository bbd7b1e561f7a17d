import { ArnFormat, Duration, Stack } from 'aws-cdk-lib';
import type { Role } from 'aws-cdk-lib/aws-iam';
import type { Construct } from 'constructs';
import { copySnapshots } from '../../lambdas/copy-snapshots/contract.ts';
import {
  getSecondSnapshotsRoleName,
  getSecondVaultKeyAlias,
  getSnapshotKeeperRoleName,
  getSnapshotPrefix,
} from '../../src/core/deployed-names.ts';
import { TAG } from '../../src/core/snapshots/snapshots.ts';
import { allow } from '../grants.ts';
import { StepLambda } from '../step-lambda.ts';
import type { Storage } from '../storage.ts';
import { allowSecondVault } from './copy-vault.ts';
import type { SecondPlace } from './second-vault-location.ts';

/**
 * Copies snapshots to the second vault. Only this role may share snapshots. It can neither take nor delete any, and in
 * the second account it uses that account's own role.
 */
export class CopySnapshots extends StepLambda<typeof copySnapshots> {
  constructor(scope: Construct, storage: Storage, location: SecondPlace) {
    const { network, namedRegion } = storage;
    const { partition } = Stack.of(scope);
    const { bucket, prefix, account, region } = location;
    const keeper = `arn:${partition}:iam::${account}:role/${getSnapshotKeeperRoleName(network, namedRegion)}`;
    super(scope, 'CopySnapshots', {
      step: copySnapshots,
      roleName: getSecondSnapshotsRoleName(network, namedRegion),
      // At most a hundred snapshots, one after the other.
      timeout: Duration.minutes(5),
      environment: {
        ...storage.lockingEnvironment,
        SECOND_BUCKET: bucket,
        SECOND_PREFIX: prefix,
        SECOND_ACCOUNT: account,
        SECOND_REGION: region,
        SECOND_ROLE: keeper,
        SECOND_KEY: `arn:${partition}:kms:${region}:${account}:${getSecondVaultKeyAlias(network, namedRegion)}`,
      },
      grant: (role) => {
        storage.grant(role, {
          read: ['sets/*/manifests/*', 'sets/*/tombstones/*', 'sets/*/runs/*.snapshot.json', 'leases/*/seen/*'],
          writeOnce: ['leases/*/seen/*'],
        });
        allowSnapshotSharing(role, network);
        allow(role, {
          because: 'It copies snapshots with a role of the second account, which cannot delete any.',
          actions: ['sts:AssumeRole'],
          resources: [keeper],
        });
        allowSecondVault(role, location, {
          because: 'It writes into the second vault where the copy of a snapshot is, and nothing else.',
          actions: ['s3:GetObject', 's3:PutObject', 's3:PutObjectRetention'],
          keys: COPY_RECORDS_PATTERN,
        });
      },
    });
  }
}

function allowSnapshotSharing(role: Role, network: string): void {
  const createArnBuilder = (resourceName: string) => (resource: string) =>
    Stack.of(role).formatArn({ service: 'rds', resource, resourceName, arnFormat: ArnFormat.COLON_RESOURCE_NAME });
  const buildOwnArn = createArnBuilder(`${getSnapshotPrefix(network)}*`);
  const buildWildcardArn = createArnBuilder('*');
  // Require the tag too, because others in this account could use the same snapshot names.
  const tagged = { StringEquals: { [`aws:ResourceTag/${TAG.network}`]: network } };
  const describeReason = 'It checks whether a snapshot is still the sealed one. Names end in slot and attempt.';
  const shareReason = 'It shares a snapshot with the second account, and ends that when the copy is complete.';
  allow(role, {
    because: describeReason,
    actions: ['rds:DescribeDBSnapshots'],
    resources: [buildWildcardArn('db'), buildOwnArn('snapshot')],
  });
  allow(role, {
    because: describeReason,
    actions: ['rds:DescribeDBClusterSnapshots'],
    resources: [buildWildcardArn('cluster'), buildOwnArn('cluster-snapshot')],
  });
  allow(role, {
    because: shareReason,
    actions: ['rds:ModifyDBSnapshotAttribute'],
    resources: [buildOwnArn('snapshot')],
    conditions: tagged,
  });
  allow(role, {
    because: shareReason,
    actions: ['rds:ModifyDBClusterSnapshotAttribute'],
    resources: [buildOwnArn('cluster-snapshot')],
    conditions: tagged,
  });
}

/** Matches the files in the second vault that record where each snapshot copy is (`getSnapshotCopyKey`). */
export const COPY_RECORDS_PATTERN = 'sets/*/runs/*/copies/*';
