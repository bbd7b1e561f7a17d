import { deliveryRoleName } from '../deployed-names.ts';
import { memberPrefix } from '../names.ts';
import { viaService } from '../partitions.ts';
import { onlyHttps, onlyWriteOnce, type PolicyDocument, type Statement } from './bucket-policy.ts';

/** Who may deliver to a member, and where. Texts may have placeholders for a template, such as `${AWS::Region}`. */
export interface MemberAccess {
  readonly network: string;
  readonly member: string;
  /** The account of the network's operator: 12 digits. */
  readonly operatorAccount: string;
  /** The operator's Region, if the name of its role has it. */
  readonly operatorRegion?: string | undefined;
  readonly bucket: string;
  /** Full ARN of the member's own KMS key for the bucket. Undefined: keys of S3 (SSE-S3). */
  readonly keyArn?: string | undefined;
  /** Whether we may read delivered files back, to prove that they have not changed. */
  readonly reads?: boolean | undefined;
  /** Of the operator and the member, since no role reaches another one. Default: `aws`. */
  readonly partition?: string | undefined;
}

export const bucketArn = ({ bucket, partition = 'aws' }: Pick<MemberAccess, 'bucket' | 'partition'>): string =>
  `arn:${partition}:s3:::${bucket}`;

export const deliveryRoleArn = ({
  network,
  operatorAccount,
  operatorRegion,
  partition = 'aws',
}: Pick<MemberAccess, 'network' | 'operatorAccount' | 'operatorRegion' | 'partition'>): string =>
  `arn:${partition}:iam::${operatorAccount}:role/${deliveryRoleName(network, operatorRegion)}`;

const wholeAccount = (account: string, partition = 'aws') => ({ AWS: `arn:${partition}:iam::${account}:root` });

const document = (Statement: readonly Statement[]): PolicyDocument => ({ Version: '2012-10-17', Statement });

/**
 * The policy of a member's bucket. Our delivery role may only add objects under the member's prefix. Everything else is
 * denied explicitly, so that no other statement can allow it.
 */
export function memberPolicy(access: MemberAccess): PolicyDocument {
  const bucket = bucketArn(access);
  const objects = `${bucket}/${memberPrefix(access.network, access.member)}*`;
  const adds = ['s3:PutObject', 's3:AbortMultipartUpload'];
  const readsBack = access.reads === true ? ['s3:GetObject'] : [];
  const may = [...adds, ...readsBack];
  const role = theRole(access);
  const statement = (Sid: string, Effect: Statement['Effect'], what: Partial<Statement>): Statement => ({
    Sid,
    Effect,
    Principal: role.Principal,
    ...what,
    Condition: role.Condition,
  });
  return document([
    onlyHttps(bucket),
    statement('DeliveryAdds', 'Allow', { Action: adds, Resource: objects }),
    ...readsBack.map((Action) => statement('DeliveryReadsBack', 'Allow', { Action, Resource: objects })),
    statement('DeliveryDoesNothingElse', 'Deny', { NotAction: may, Resource: [bucket, `${bucket}/*`] }),
    statement('DeliveryGoesNowhereElse', 'Deny', { Action: may, NotResource: objects }),
    onlyWriteOnce(objects),
    ...onlyOwnEncryption(objects, access.keyArn),
  ]);
}

/**
 * The policy for the user that delivers to an S3 server other than AWS. Such servers have neither AWS roles nor AWS
 * conditions. It cannot prevent overwriting, so the bucket needs versioning.
 */
export function otherServersPolicy(access: Pick<MemberAccess, 'network' | 'member' | 'bucket' | 'reads'>) {
  const Action = ['s3:PutObject', 's3:AbortMultipartUpload', ...(access.reads === true ? ['s3:GetObject'] : [])];
  const Resource = [`${bucketArn(access)}/${memberPrefix(access.network, access.member)}*`];
  return { Version: '2012-10-17', Statement: [{ Effect: 'Allow', Action, Resource }] };
}

/**
 * Names the account, and the role only in a condition. S3 replaces a role in `Principal` with the role's id, which
 * changes if the role is created again. The condition also matches the role's sessions.
 */
const theRole = (access: MemberAccess) => ({
  Principal: wholeAccount(access.operatorAccount, access.partition),
  Condition: { ArnEquals: { 'aws:PrincipalArn': deliveryRoleArn(access) } },
});

/** Headers of a write. A write without them gets the bucket's own encryption, which is right. */
const NAMED = 's3:x-amz-server-side-encryption';
const NAMED_KEY = 's3:x-amz-server-side-encryption-aws-kms-key-id';
const WRITERS_KEY = 's3:x-amz-server-side-encryption-customer-algorithm';

/**
 * Refuses other encryption. `aws:kms` without a key's ARN uses a key of the *writer's* account, so the member could
 * lose access to its files. `StringNotEquals` also matches a missing header, so `Null` excludes such writes.
 */
function onlyOwnEncryption(objects: string, keyArn: string | undefined): Statement[] {
  const sent = (header: string) => ({ Null: { [header]: 'false' } });
  const own = keyArn === undefined ? { [NAMED]: 'AES256' } : { [NAMED_KEY]: keyArn };
  const deny = (Sid: string, Condition: NonNullable<Statement['Condition']>): Statement => ({
    Sid,
    Effect: 'Deny',
    Principal: '*',
    Action: 's3:PutObject',
    Resource: objects,
    Condition,
  });
  return [
    deny('NoOtherEncryption', { ...sent(NAMED), StringNotEquals: own }),
    deny('NoOtherKey', { ...sent(NAMED_KEY), ...(keyArn && { StringNotEquals: { [NAMED_KEY]: keyArn } }) }),
    deny('NoKeyOfTheWriter', sent(WRITERS_KEY)),
  ];
}

/**
 * The statement that a member's KMS key needs: we may use it only through S3, in its Region and for this bucket. The
 * encryption context is the bucket's ARN if it has an S3 Bucket Key, as in our templates, or else the object's.
 */
export function memberKeyStatement(access: MemberAccess, region: string): Statement {
  const bucket = bucketArn(access);
  const { Principal, Condition } = theRole(access);
  return {
    Sid: 'DeliveryThroughS3',
    Effect: 'Allow',
    Principal,
    Action: ['kms:GenerateDataKey', 'kms:Decrypt'],
    Resource: '*',
    Condition: {
      ...Condition,
      StringLike: {
        'kms:ViaService': viaService('s3', region),
        'kms:EncryptionContext:aws:s3:arn': [bucket, `${bucket}/${memberPrefix(access.network, access.member)}*`],
      },
    },
  };
}

/**
 * The complete policy of a key made for the bucket: the member's account controls it, and we have only the right above.
 */
export const memberKeyPolicy = (access: MemberAccess, place: { readonly account: string; readonly region: string }) =>
  document([
    {
      Sid: 'MemberRules',
      Effect: 'Allow',
      Principal: wholeAccount(place.account, access.partition),
      Action: 'kms:*',
      Resource: '*',
    },
    memberKeyStatement(access, place.region),
  ]);
