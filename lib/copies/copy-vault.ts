import { Duration, Stack } from 'aws-cdk-lib';
import type { Role } from 'aws-cdk-lib/aws-iam';
import type { Construct } from 'constructs';
import { getSecondVaultRoleName } from '#core/aws/deployed-names.ts';
import { buildViaServicePattern } from '#core/aws/partitions.ts';
import { copyVault } from '#lambdas/copy-vault/contract.ts';
import { getSecondEncryptionEnvironment } from '../permissions/bucket-encryption.ts';
import { addRolePermission, type Grant } from '../permissions/grants.ts';
import { StepLambda } from '../steps/step-lambda.ts';
import type { SecondPlace } from '../storage/second-vault-location.ts';
import type { Storage } from '../storage/storage.ts';

/** Copies the vault to the second vault. Only this role may read artifacts. In the first vault, it only records its progress. */
export class CopyVault extends StepLambda<typeof copyVault> {
  constructor(scope: Construct, storage: Storage, location: SecondPlace) {
    super(scope, 'CopyVault', {
      step: copyVault,
      roleName: getSecondVaultRoleName(storage.network, storage.namedRegion),
      namedAs: storage,
      timeout: Duration.minutes(14),
      // One full CPU, because this step hashes all that it copies. The memory also holds the digests of every set.
      memoryMiB: 1769,
      environment: getCopyEnvironment(storage, location),
      grant: (role) => {
        storage.grant(role, { read: ['*'], writeOnce: ['evidence/*.copied/*'] });
        addRolePermission(role, {
          because: 'It finds the copy of a very large file that an earlier call has begun.',
          actions: ['s3:ListBucketMultipartUploads'],
          resources: [`arn:${Stack.of(role).partition}:s3:::${location.bucket}`],
          conditions: { StringEquals: { 's3:ResourceAccount': location.account } },
        });
        allowSecondVaultAccess(
          role,
          location,
          'write',
          {
            because:
              'It adds objects to the second vault, and compares existing ones. The bucket refuses to overwrite.',
            actions: ['s3:GetObject', 's3:PutObject', 's3:AbortMultipartUpload', 's3:ListMultipartUploadParts'],
            keys: ['*'],
          },
          {
            because: 'It locks each copy against deletion. It cannot remove or shorten a lock.',
            actions: ['s3:PutObjectRetention'],
            keys: ['*'],
          },
        );
      },
    });
  }
}

export const getCopyEnvironment = (
  storage: Storage,
  { bucket, prefix, account, region, serverSideEncryption }: SecondPlace,
) => ({
  ...storage.lockingEnvironment,
  SECOND_BUCKET: bucket,
  SECOND_PREFIX: prefix,
  SECOND_ACCOUNT: account,
  SECOND_REGION: region,
  ...getSecondEncryptionEnvironment(storage, { account, region, serverSideEncryption }),
});

const ACCESS = {
  read: {
    listReason: 'It lists the second vault, to compare the sizes of the copies.',
    keyUse: {
      because: 'S3 decrypts objects of that bucket with a key of the other account, whose id is not known here.',
      actions: ['kms:Decrypt'],
    },
  },
  write: {
    listReason: 'It lists the second vault to find what is missing.',
    keyUse: {
      because:
        'S3 encrypts and decrypts objects of that bucket with a key of the other account, whose id is not known here.',
      actions: ['kms:Decrypt', 'kms:GenerateDataKey'],
    },
  },
};

/** Permissions on the second vault's objects that match the patterns `keys`. */
type ObjectGrant = Pick<Grant, 'because' | 'actions'> & { readonly keys: readonly string[] };

/**
 * Allows a role to list the second vault and use its key, plus the given `grants` on its objects. The other account must
 * allow the same, which `SecondVaultStack` does.
 */
export function allowSecondVaultAccess(
  role: Role,
  { bucket, prefix, account, region }: SecondPlace,
  access: keyof typeof ACCESS,
  ...grants: readonly ObjectGrant[]
): void {
  const { listReason, keyUse } = ACCESS[access];
  const { partition } = Stack.of(role);
  const arn = `arn:${partition}:s3:::${bucket}`;
  // Pin the owner account: if the bucket is deleted, someone else could create one with the same name.
  const conditions = { StringEquals: { 's3:ResourceAccount': account } };
  addRolePermission(role, {
    because: listReason,
    actions: ['s3:ListBucket'],
    resources: [arn],
    conditions,
  });
  for (const { because, actions, keys } of grants) {
    addRolePermission(role, { because, actions, resources: keys.map((key) => `${arn}/${prefix}${key}`), conditions });
  }
  addRolePermission(role, {
    ...keyUse,
    resources: [`arn:${partition}:kms:${region}:${account}:key/*`],
    conditions: {
      StringLike: {
        'kms:ViaService': buildViaServicePattern('s3', region),
        'kms:EncryptionContext:aws:s3:arn': [arn, `${arn}/*`],
      },
    },
  });
}
