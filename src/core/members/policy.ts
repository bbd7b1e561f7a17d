import { getDeliveryRoleName } from '../aws/deployed-names.ts';
import { buildViaServicePattern } from '../aws/partitions.ts';
import { buildRoleArn } from '../aws/role-path.ts';
import { getMemberPrefix } from '../names.ts';
import {
  buildHttpsOnlyStatement,
  buildWriteOnceStatement,
  type PolicyDocument,
  type PolicyStatement,
} from './bucket-policy.ts';

/** Who may deliver to a member, and where. Texts may have placeholders for a template, such as `${AWS::Region}`. */
export interface MemberAccess {
  readonly network: string;
  readonly member: string;
  /** The account of the network's operator: 12 digits. */
  readonly operatorAccount: string;
  /** The operator's Region, if the delivery role's name includes it. */
  readonly operatorRegion?: string | undefined;
  /** The path of the delivery role. Default: `/`. */
  readonly operatorRolePath?: string | undefined;
  readonly bucket: string;
  /** Full ARN of the member's own KMS key for the bucket. Undefined: S3-managed keys (SSE-S3). */
  readonly keyArn?: string | undefined;
  /** Whether we may read delivered files back, to verify that they have not changed. */
  readonly reads?: boolean | undefined;
  /** The AWS partition of both operator and member, since roles cannot cross partitions. Default: `aws`. */
  readonly partition?: string | undefined;
}

export const buildBucketArn = ({ bucket, partition = 'aws' }: Pick<MemberAccess, 'bucket' | 'partition'>): string =>
  `arn:${partition}:s3:::${bucket}`;

export const buildDeliveryRoleArn = ({
  network,
  operatorAccount,
  operatorRegion,
  operatorRolePath,
  partition = 'aws',
}: Pick<MemberAccess, 'network' | 'operatorAccount' | 'operatorRegion' | 'operatorRolePath' | 'partition'>): string =>
  buildRoleArn(partition, operatorAccount, getDeliveryRoleName(network, operatorRegion), operatorRolePath);

const buildAccountPrincipal = (account: string, partition = 'aws') => ({
  AWS: `arn:${partition}:iam::${account}:root`,
});

const buildPolicyDocument = (Statement: readonly PolicyStatement[]): PolicyDocument => ({
  Version: '2012-10-17',
  Statement,
});

/**
 * The policy of a member's bucket. Our delivery role may only add objects under the member's prefix. Everything else is
 * denied explicitly, so that no other statement can allow it.
 */
export function buildMemberBucketPolicy(access: MemberAccess): PolicyDocument {
  const bucket = buildBucketArn(access);
  const objects = `${bucket}/${getMemberPrefix(access.network, access.member)}*`;
  const writeActions = ['s3:PutObject', 's3:AbortMultipartUpload'];
  const readActions = access.reads === true ? ['s3:GetObject'] : [];
  const allowedActions = [...writeActions, ...readActions];
  const role = buildDeliveryRolePrincipal(access);
  const buildRoleStatement = (
    Sid: string,
    Effect: PolicyStatement['Effect'],
    actionAndResourceFields: Partial<PolicyStatement>,
  ): PolicyStatement => ({
    Sid,
    Effect,
    Principal: role.Principal,
    ...actionAndResourceFields,
    Condition: role.Condition,
  });
  return buildPolicyDocument([
    buildHttpsOnlyStatement(bucket),
    buildRoleStatement('DeliveryAdds', 'Allow', { Action: writeActions, Resource: objects }),
    ...readActions.map((Action) => buildRoleStatement('DeliveryReadsBack', 'Allow', { Action, Resource: objects })),
    buildRoleStatement('DeliveryDoesNothingElse', 'Deny', {
      NotAction: allowedActions,
      Resource: [bucket, `${bucket}/*`],
    }),
    buildRoleStatement('DeliveryGoesNowhereElse', 'Deny', { Action: allowedActions, NotResource: objects }),
    buildWriteOnceStatement(objects),
    ...buildDenyOtherEncryptionStatements(objects, access.keyArn),
  ]);
}

/**
 * The policy for the user that delivers to an S3 server other than AWS. Such servers have neither AWS roles nor AWS
 * conditions. It cannot prevent overwriting, so the bucket needs versioning.
 */
export function buildNonAwsUserPolicy(access: Pick<MemberAccess, 'network' | 'member' | 'bucket' | 'reads'>) {
  const Action = ['s3:PutObject', 's3:AbortMultipartUpload', ...(access.reads === true ? ['s3:GetObject'] : [])];
  const Resource = [`${buildBucketArn(access)}/${getMemberPrefix(access.network, access.member)}*`];
  return { Version: '2012-10-17', Statement: [{ Effect: 'Allow', Action, Resource }] };
}

/**
 * Names the account, and the role only in a condition. S3 replaces a role in `Principal` with the role's id, which
 * changes if the role is created again. The condition also matches the role's sessions.
 */
const buildDeliveryRolePrincipal = (access: MemberAccess) => ({
  Principal: buildAccountPrincipal(access.operatorAccount, access.partition),
  Condition: { ArnEquals: { 'aws:PrincipalArn': buildDeliveryRoleArn(access) } },
});

/** Condition keys for the encryption headers. A write without them gets the bucket's default, as intended. */
const SSE_HEADER = 's3:x-amz-server-side-encryption';
const SSE_KMS_KEY_HEADER = 's3:x-amz-server-side-encryption-aws-kms-key-id';
const SSE_CUSTOMER_HEADER = 's3:x-amz-server-side-encryption-customer-algorithm';

/**
 * Refuses other encryption. `aws:kms` without a key's ARN uses a key of the *writer's* account, so the member could
 * lose access to its files. `StringNotEquals` also matches a missing header, so `Null` excludes such writes.
 */
function buildDenyOtherEncryptionStatements(objectArnPattern: string, keyArn: string | undefined): PolicyStatement[] {
  const buildHeaderPresentCondition = (header: string) => ({ Null: { [header]: 'false' } });
  const expectedEncryption = keyArn === undefined ? { [SSE_HEADER]: 'AES256' } : { [SSE_KMS_KEY_HEADER]: keyArn };
  const buildDenyPutStatement = (
    Sid: string,
    Condition: NonNullable<PolicyStatement['Condition']>,
  ): PolicyStatement => ({
    Sid,
    Effect: 'Deny',
    Principal: '*',
    Action: 's3:PutObject',
    Resource: objectArnPattern,
    Condition,
  });
  return [
    buildDenyPutStatement('NoOtherEncryption', {
      ...buildHeaderPresentCondition(SSE_HEADER),
      StringNotEquals: expectedEncryption,
    }),
    buildDenyPutStatement('NoOtherKey', {
      ...buildHeaderPresentCondition(SSE_KMS_KEY_HEADER),
      ...(keyArn && { StringNotEquals: { [SSE_KMS_KEY_HEADER]: keyArn } }),
    }),
    buildDenyPutStatement('NoKeyOfTheWriter', buildHeaderPresentCondition(SSE_CUSTOMER_HEADER)),
  ];
}

/**
 * The statement that a member's KMS key needs: we may use it only through S3, in its Region and for this bucket. The
 * encryption context is the bucket's ARN if it has an S3 Bucket Key, as in our templates, or else the object's.
 */
export function buildMemberKeyStatement(access: MemberAccess, region: string): PolicyStatement {
  const bucket = buildBucketArn(access);
  const { Principal, Condition } = buildDeliveryRolePrincipal(access);
  return {
    Sid: 'DeliveryThroughS3',
    Effect: 'Allow',
    Principal,
    Action: ['kms:GenerateDataKey', 'kms:Decrypt'],
    Resource: '*',
    Condition: {
      ...Condition,
      StringLike: {
        'kms:ViaService': buildViaServicePattern('s3', region),
        'kms:EncryptionContext:aws:s3:arn': [bucket, `${bucket}/${getMemberPrefix(access.network, access.member)}*`],
      },
    },
  };
}

/** Builds the policy of a bucket's new key: the member controls it, and we get only `buildMemberKeyStatement`. */
export const buildMemberKeyPolicy = (
  access: MemberAccess,
  location: { readonly account: string; readonly region: string },
) =>
  buildPolicyDocument([
    {
      Sid: 'MemberRules',
      Effect: 'Allow',
      Principal: buildAccountPrincipal(location.account, access.partition),
      Action: 'kms:*',
      Resource: '*',
    },
    buildMemberKeyStatement(access, location.region),
  ]);
