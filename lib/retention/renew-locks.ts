import { Duration, Stack } from 'aws-cdk-lib';
import type { Role } from 'aws-cdk-lib/aws-iam';
import { Construct } from 'constructs';
import type { NetworkName } from '#core/names.ts';
import type { LockPolicy } from '#core/storage/object-lock.ts';
import { renewLocks } from '#lambdas/renew-locks/contract.ts';
import { Alarms } from '../alarms/alarms.ts';
import type { AlarmTopics } from '../alarms/topics.ts';
import { getEncryptionEnvironment } from '../permissions/bucket-encryption.ts';
import { addRolePermission, allowKeyUseViaS3 } from '../permissions/grants.ts';
import { scheduleHourlyCall } from '../steps/schedule-starts.ts';
import { StepLambda } from '../steps/step-lambda.ts';
import type { OwnVault } from '../storage/own-vault.ts';

export interface RenewLocksProps extends OwnVault {
  readonly network: NetworkName;
  readonly lock: LockPolicy;
  readonly topics: AlarmTopics;
  /** Name segments that distinguish the second vault's alarm. */
  readonly part?: readonly string[];
}

/** Extends the locks of what a vault of this stack's account still keeps, and notifies if that fails. */
export class RenewLocks extends Construct {
  constructor(scope: Construct, props: RenewLocksProps) {
    super(scope, 'RenewLocks');
    const { network, bucket, prefix, lock, topics, part = [] } = props;
    const { lambda } = new StepLambda(this, 'Renew', {
      step: renewLocks,
      timeout: Duration.minutes(15),
      // One full CPU, because a first renewal signs a request for every file.
      memoryMiB: 1769,
      environment: {
        VAULT_BUCKET: bucket.bucketName,
        VAULT_PREFIX: prefix,
        VAULT_ACCOUNT: Stack.of(this).account,
        VAULT_LOCK: JSON.stringify(lock),
        ...getEncryptionEnvironment(bucket),
      },
      grant: (role) => allowRenewals(role, props),
    });
    scheduleHourlyCall(this, 'lambda:InvokeFunction', lambda.functionArn, {
      description: `Ledgerhold: renews the locks of ${network}`,
      because: 'The schedule starts the renewal of locks.',
    });
    new Alarms(this, 'Alarms', { network, topics, nodes: [], renewLocks: lambda, part });
  }
}

function allowRenewals(role: Role, { bucket, key, prefix, lock }: RenewLocksProps): void {
  const objects = bucket.arnForObjects(`${prefix}*`);
  addRolePermission(role, {
    because: 'It lists the versions in the vault, and reads their locks. It cannot read files.',
    actions: ['s3:ListBucket', 's3:ListBucketVersions', 's3:GetObjectRetention'],
    resources: [bucket.bucketArn, objects],
  });
  addRolePermission(role, {
    because: 'It extends locks, by at most the configured period. It cannot remove or shorten a lock.',
    actions: ['s3:PutObjectRetention'],
    resources: [objects],
    conditions: {
      NumericLessThanEquals: {
        // One more day, in case S3 rounds up.
        's3:object-lock-remaining-retention-days': Math.max(lock.recordDays, lock.artifactDays) + 1,
      },
    },
  });
  addRolePermission(role, {
    because: 'It notes when it has renewed the locks.',
    actions: ['s3:PutObject'],
    resources: [bucket.arnForObjects(`${prefix}renewals/*`)],
  });
  const because = 'S3 uses the bucket’s key with the rights of the caller: for that note, and possibly for a lock.';
  allowKeyUseViaS3(role, key, ['kms:GenerateDataKey', 'kms:Decrypt'], because);
}
