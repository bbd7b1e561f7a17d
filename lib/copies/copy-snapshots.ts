import { Duration, Stack } from 'aws-cdk-lib';
import type { Role } from 'aws-cdk-lib/aws-iam';
import type { Construct } from 'constructs';
import {
  getSecondAccountCopyRoleName,
  getSecondVaultKeyAlias,
  getSnapshotPrefix,
  getSnapshotSharingRoleName,
} from '#core/aws/deployed-names.ts';
import type { SnapshotNeeds } from '#core/snapshots/quota.ts';
import { TAG } from '#core/snapshots/snapshots.ts';
import { copySnapshots } from '#lambdas/copy-snapshots/contract.ts';
import { addRolePermission, formatArn } from '../permissions/grants.ts';
import { RDS_KINDS } from '../permissions/rds-permissions.ts';
import { formatRoleArn } from '../permissions/roles.ts';
import { StepLambda } from '../steps/step-lambda.ts';
import type { SecondPlace } from '../storage/second-vault-location.ts';
import type { Storage } from '../storage/storage.ts';
import { allowSecondVaultAccess, getCopyEnvironment } from './copy-vault.ts';
import { allowIntermediateCopies, createIntermediateKey } from './intermediate-copies.ts';

/**
 * Copies snapshots to the second vault. Only this role may share snapshots. It can neither take nor delete those of
 * backups, and in the second account it uses that account's own role.
 */
export class CopySnapshots extends StepLambda<typeof copySnapshots> {
  constructor(scope: Construct, storage: Storage, location: SecondPlace, reserved: SnapshotNeeds) {
    const { network, namedRegion, rolePath } = storage;
    const stack = Stack.of(scope);
    const { account, region } = location;
    const keeper = formatRoleArn(scope, account, getSecondAccountCopyRoleName(network, namedRegion), rolePath);
    const key = location.intermediateCopies === true ? createIntermediateKey(scope, storage, account) : undefined;
    const sharesQuota = account === stack.account && region === stack.region;

    super(scope, 'CopySnapshots', {
      step: copySnapshots,
      roleName: getSnapshotSharingRoleName(network, namedRegion),
      namedAs: storage,
      // Enough for one call to poll all snapshot copies of a run, one after the other.
      timeout: Duration.minutes(5),
      environment: {
        ...getCopyEnvironment(storage, location),
        SECOND_ROLE: keeper,
        SECOND_KEY: `arn:${stack.partition}:kms:${region}:${account}:${getSecondVaultKeyAlias(network, namedRegion)}`,
        NETWORK: network,
        INTERMEDIATE_KEY: key?.keyArn ?? '',
        RESERVED_SNAPSHOTS: JSON.stringify(reserved),
        SHARES_QUOTA: sharesQuota ? 'yes' : 'no',
      },
      grant: (role) => {
        storage.grant(role, {
          read: ['sets/*/manifests/*', 'sets/*/tombstones/*', 'sets/*/runs/*.snapshot.json', 'leases/*/seen/*'],
          writeOnce: ['leases/*/seen/*'],
        });
        allowSnapshotSharing(role, network);
        if (key !== undefined) allowIntermediateCopies(role, network, key);
        if (key !== undefined || region === stack.region)
          addRolePermission(role, {
            because: 'It begins no copy within the Region during the backup window. A recovery renames instances.',
            actions: ['rds:DescribeDBInstances'],
            resources: [formatArn(role, 'rds', 'db:*')],
          });
        addRolePermission(role, {
          because: 'It copies snapshots with a role of the second account, which cannot delete any.',
          actions: ['sts:AssumeRole'],
          resources: [keeper],
        });
        allowSecondVaultAccess(role, location, 'write', {
          because: 'It writes into the second vault where the copy of a snapshot is, and nothing else.',
          actions: ['s3:GetObject', 's3:PutObject', 's3:PutObjectRetention'],
          keys: [COPY_RECORDS_PATTERN],
        });
      },
    });
  }
}

function allowSnapshotSharing(role: Role, network: string): void {
  const buildNetworkSnapshotArn = (kind: string) => formatArn(role, 'rds', `${kind}:${getSnapshotPrefix(network)}*`);
  // Require the tag too, because others in this account could use the same snapshot names.
  const tagged = { StringEquals: { [`aws:ResourceTag/${TAG.network}`]: network } };
  for (const { api, database, snapshot } of Object.values(RDS_KINDS))
    addRolePermission(role, {
      because: 'It checks whether a snapshot is still the sealed one. Names end in slot and attempt.',
      actions: [`rds:Describe${api}Snapshots`],
      resources: [formatArn(role, 'rds', `${database}:*`), buildNetworkSnapshotArn(snapshot)],
    });
  for (const { api, snapshot } of Object.values(RDS_KINDS))
    addRolePermission(role, {
      because: 'It shares a snapshot with the second account, and ends that when the copy is complete.',
      actions: [`rds:Modify${api}SnapshotAttribute`],
      resources: [buildNetworkSnapshotArn(snapshot)],
      conditions: tagged,
    });
}

/** Matches the files in the second vault that record where each snapshot copy is (`getSnapshotCopyKey`). */
export const COPY_RECORDS_PATTERN = 'sets/*/runs/*/copies/*';
