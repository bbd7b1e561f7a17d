import { ArnFormat, Duration, Stack } from 'aws-cdk-lib';
import type { Role } from 'aws-cdk-lib/aws-iam';
import type { Construct } from 'constructs';
import { copySnapshots } from '../../lambdas/copy-snapshots/contract.ts';
import {
  secondSnapshotsRoleName,
  secondVaultKeyAlias,
  snapshotKeeperRoleName,
  snapshotPrefix,
} from '../../src/core/deployed-names.ts';
import { TAG } from '../../src/core/snapshots/snapshots.ts';
import { allow } from '../grants.ts';
import { StepLambda } from '../step-lambda.ts';
import type { Storage } from '../storage.ts';
import { allowSecondVault } from './copy-vault.ts';
import type { SecondPlace } from './second-vault-place.ts';

/**
 * Copies snapshots to the second vault. Only this role may share snapshots. It can neither take nor delete any, and in
 * the second account it uses that account's own role.
 */
export class CopySnapshots extends StepLambda<typeof copySnapshots> {
  constructor(scope: Construct, storage: Storage, place: SecondPlace) {
    const { network, namedRegion } = storage;
    const { partition } = Stack.of(scope);
    const { bucket, prefix, account, region } = place;
    const keeper = `arn:${partition}:iam::${account}:role/${snapshotKeeperRoleName(network, namedRegion)}`;
    super(scope, 'CopySnapshots', {
      step: copySnapshots,
      roleName: secondSnapshotsRoleName(network, namedRegion),
      // At most a hundred snapshots, one after the other.
      timeout: Duration.minutes(5),
      environment: {
        ...storage.lockingEnvironment,
        SECOND_BUCKET: bucket,
        SECOND_PREFIX: prefix,
        SECOND_ACCOUNT: account,
        SECOND_REGION: region,
        SECOND_ROLE: keeper,
        SECOND_KEY: `arn:${partition}:kms:${region}:${account}:${secondVaultKeyAlias(network, namedRegion)}`,
      },
      grant: (role) => {
        storage.grant(role, {
          read: ['sets/*/manifests/*', 'sets/*/tombstones/*', 'sets/*/runs/*.snapshot.json', 'leases/*/seen/*'],
          writeOnce: ['leases/*/seen/*'],
        });
        allowSharing(role, network);
        allow(role, {
          because: 'It copies snapshots with a role of the second account, which cannot delete any.',
          actions: ['sts:AssumeRole'],
          resources: [keeper],
        });
        allowSecondVault(role, place, {
          because: 'It writes into the second vault where the copy of a snapshot is, and nothing else.',
          actions: ['s3:GetObject', 's3:PutObject', 's3:PutObjectRetention'],
          keys: COPIES,
        });
      },
    });
  }
}

function allowSharing(role: Role, network: string): void {
  const named = (resourceName: string) => (resource: string) =>
    Stack.of(role).formatArn({ service: 'rds', resource, resourceName, arnFormat: ArnFormat.COLON_RESOURCE_NAME });
  const [ours, anyOf] = [named(`${snapshotPrefix(network)}*`), named('*')];
  // The tag too, because others in this account could use the same names.
  const tagged = { StringEquals: { [`aws:ResourceTag/${TAG.network}`]: network } };
  const looks = 'It checks whether a snapshot is still the sealed one. Names end in slot and attempt.';
  const shares = 'It shares a snapshot with the second account, and ends that when the copy is complete.';
  allow(role, {
    because: looks,
    actions: ['rds:DescribeDBSnapshots'],
    resources: [anyOf('db'), ours('snapshot')],
  });
  allow(role, {
    because: looks,
    actions: ['rds:DescribeDBClusterSnapshots'],
    resources: [anyOf('cluster'), ours('cluster-snapshot')],
  });
  allow(role, {
    because: shares,
    actions: ['rds:ModifyDBSnapshotAttribute'],
    resources: [ours('snapshot')],
    conditions: tagged,
  });
  allow(role, {
    because: shares,
    actions: ['rds:ModifyDBClusterSnapshotAttribute'],
    resources: [ours('cluster-snapshot')],
    conditions: tagged,
  });
}

/** Files in the second vault that say where the copies are (`copyKey`). */
export const COPIES = 'sets/*/runs/*/copies/*';
