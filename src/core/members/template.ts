import * as z from 'zod';
import { KEY_ARN, REGION } from '../aws/partitions.ts';
import { RolePath } from '../aws/role-path.ts';
import { NetworkName } from '../names.ts';
import type { PolicyDocument } from './bucket-policy.ts';
import {
  buildDeliveryAlarmRule,
  buildDeliveryMetrics,
  DELIVERY_ALARM_WARM_UP,
  DeliveryAlarm,
  notifiesByEmail,
} from './delivery-alarm.ts';
import { buildMemberBucketPolicy, buildMemberKeyPolicy, type MemberAccess } from './policy.ts';

/** Unfinished uploads cost money, and no listing shows them. */
export const ABORT_UPLOADS_AFTER_DAYS = 7;

/** `<prefix>-<account>-<region>-an`: only that account can have a bucket with this name. */
const ACCOUNT_REGIONAL = new RegExp(`^([a-z0-9][a-z0-9-]*)-(\\d{12})-(${REGION})-an$`);

/** Describes a member's bucket. The construct and all printed templates are made from this. */
export const MemberBucketSpec = z.strictObject({
  network: NetworkName,
  member: NetworkName,
  operatorAccount: z.string().regex(/^\d{12}$/, { error: 'an account has 12 digits' }),
  /** The operator's Region, if the delivery role's name includes it (`aws.regionInNames` in the operator's config). */
  operatorRegion: z
    .string()
    .regex(new RegExp(`^${REGION}$`), { error: 'write a Region, such as eu-central-1' })
    .optional(),
  /** The IAM path of the operator's roles (`aws.rolePath` in the operator's config). Default: `/`. */
  operatorRolePath: RolePath.optional(),
  /** Default: an account-regional name with the network and the member. */
  bucket: z
    .string()
    .regex(/^[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]$/, { error: 'this is not a valid bucket name' })
    .optional(),
  /** The member's own KMS key: `new`, or the full ARN of an existing one. Default: keys of S3. */
  key: z
    .union([z.literal('new'), z.string().regex(KEY_ARN, { error: 'write the full ARN of a key, arn:aws:kms:…:key/…' })])
    .optional(),
  /** Object Lock mode and period for delivered files. Default: no lock. */
  lock: z
    .strictObject({
      mode: z.enum(['GOVERNANCE', 'COMPLIANCE']),
      days: z.int({ error: 'write whole days' }).min(1).max(36_500),
    })
    .optional(),
  /** Whether we may read delivered files back. */
  reads: z.boolean().optional(),
  /** Tells the member when deliveries stop. Default: no alarm. */
  alarm: DeliveryAlarm.optional(),
});
export type MemberBucketSpec = z.infer<typeof MemberBucketSpec>;

/** Account and Region of a deployment. */
export interface AwsLocation {
  readonly account: string;
  readonly region: string;
}

/** Account, Region and partition, or template placeholders for them. */
export interface TemplateLocation extends AwsLocation {
  readonly partition: string;
}

/** Account and Region in a bucket's name; undefined if the name has none. */
export function parseAccountRegionalName(bucket: string): (AwsLocation & { readonly prefix: string }) | undefined {
  const [, prefix, account, region] = ACCOUNT_REGIONAL.exec(bucket) ?? [];
  return prefix === undefined || account === undefined || region === undefined
    ? undefined
    : { prefix, account, region };
}

export function parseKeyLocation(arn: string): AwsLocation | undefined {
  const { region, account } = KEY_ARN.exec(arn)?.groups ?? {};
  return account === undefined || region === undefined ? undefined : { account, region };
}

/**
 * Returns the prefix of an account-regional bucket name; undefined for other kinds of name. Of 63 characters, the
 * account and the longest Region take 31. A long prefix is truncated: it need only be unique in the member's account.
 */
export function getAccountRegionalPrefix(spec: MemberBucketSpec): string | undefined {
  const { bucket, network, member, operatorRegion } = spec;
  if (bucket !== undefined) return parseAccountRegionalName(bucket)?.prefix;
  const parts = ['ledgerhold', ...(operatorRegion === undefined ? [] : [operatorRegion]), network, member];
  return parts
    .join('-')
    .slice(0, 63 - 31)
    .replace(/-+$/, '');
}

export const getMemberBucketName = (spec: MemberBucketSpec, { account, region }: AwsLocation): string =>
  spec.bucket ?? `${getAccountRegionalPrefix(spec)}-${account}-${region}-an`;

/** Converts a bucket spec to the input of its policies. The placeholder stands for a key that the template creates. */
export const toMemberAccess = (
  spec: MemberBucketSpec,
  location: TemplateLocation,
  newKeyArnPlaceholder: string,
): MemberAccess => ({
  ...spec,
  bucket: getMemberBucketName(spec, location),
  keyArn: spec.key === 'new' ? newKeyArnPlaceholder : spec.key,

  partition: location.partition,
});

export const buildKmsKeyDescription = ({ network, member }: MemberBucketSpec): string =>
  `Files of ${network} that Ledgerhold delivers to ${member}`;

/** Placeholders for values that only CloudFormation knows. */
const PSEUDO_PARAMETERS: TemplateLocation = {
  partition: '${AWS::Partition}',
  account: '${AWS::AccountId}',
  region: '${AWS::Region}',
};
const NEW_KEY = '${Key.Arn}';
const RETAIN_POLICIES = { DeletionPolicy: 'RetainExceptOnCreate', UpdateReplacePolicy: 'Retain' };

/**
 * The CloudFormation template as JSON. Deleting its stack removes our permissions, but keeps bucket and key. With
 * `onlyIn`, CloudFormation refuses it anywhere else.
 */
export function buildMemberCloudFormation(
  spec: MemberBucketSpec,
  onlyIn?: AwsLocation,
): Readonly<Record<string, unknown>> {
  const access = toMemberAccess(spec, PSEUDO_PARAMETERS, NEW_KEY);
  const outputs = {
    BucketName: { Value: { Ref: 'Bucket' } },
    ...(access.keyArn && { KeyArn: { Value: access.keyArn } }),
  };
  return wrapPlaceholdersInFnSub({
    AWSTemplateFormatVersion: '2010-09-09',
    Description: `Ledgerhold: the bucket of ${spec.member} for the files of ${spec.network}`,
    ...(onlyIn && { Rules: { Location: buildLocationRule(onlyIn) } }),
    Resources: {
      Bucket: { Type: 'AWS::S3::Bucket', ...RETAIN_POLICIES, Properties: buildBucketProperties(spec, access.keyArn) },
      Policy: buildPolicyResource(buildMemberBucketPolicy(access)),
      ...(spec.key === 'new' && { Key: buildKeyResource(spec, buildMemberKeyPolicy(access, PSEUDO_PARAMETERS)) }),
      ...(spec.alarm && buildAlarmResources(spec, spec.alarm)),
    },
    Outputs: outputs,
  }) as Readonly<Record<string, unknown>>;
}

const buildLocationRule = ({ account, region }: AwsLocation) => ({
  Assertions: Object.entries({ 'AWS::AccountId': account, 'AWS::Region': region }).map(([Ref, value]) => ({
    Assert: { 'Fn::Equals': [{ Ref }, value] },
    AssertDescription: `Deploy this template in the account ${account}, in ${region}`,
  })),
});

const buildPolicyResource = (PolicyDocument: PolicyDocument) => ({
  Type: 'AWS::S3::BucketPolicy',
  Properties: { Bucket: { Ref: 'Bucket' }, PolicyDocument },
});

const buildKeyResource = (spec: MemberBucketSpec, KeyPolicy: PolicyDocument) => ({
  Type: 'AWS::KMS::Key',
  ...RETAIN_POLICIES,
  Properties: { Description: buildKmsKeyDescription(spec), EnableKeyRotation: true, KeyPolicy },
});

const capitalizeKeys = (values: object): object =>
  Object.fromEntries(Object.entries(values).map(([key, each]) => [key.replace(/^./, (c) => c.toUpperCase()), each]));

function buildAlarmResources(spec: MemberBucketSpec, alarm: DeliveryAlarm) {
  const actions = [notifiesByEmail(alarm) ? { Ref: 'Topic' } : alarm.notify];
  const Dimensions = [
    { Name: 'BucketName', Value: { Ref: 'Bucket' } },
    { Name: 'FilterId', Value: buildDeliveryMetrics(spec).id },
  ];
  const rule = {
    ...capitalizeKeys(buildDeliveryAlarmRule(spec, alarm)),
    Dimensions,
    WarmUpConfiguration: DELIVERY_ALARM_WARM_UP,
  };
  const Subscription = [{ Protocol: 'email', Endpoint: alarm.notify }];
  return {
    Alarm: { Type: 'AWS::CloudWatch::Alarm', Properties: { ...rule, AlarmActions: actions, OKActions: actions } },
    ...(notifiesByEmail(alarm) && { Topic: { Type: 'AWS::SNS::Topic', Properties: { Subscription } } }),
  };
}

function buildBucketProperties(spec: MemberBucketSpec, keyArn: string | undefined) {
  const regional = getAccountRegionalPrefix(spec);
  const kms = {
    ServerSideEncryptionByDefault: { SSEAlgorithm: 'aws:kms', KMSMasterKeyID: keyArn },
    BucketKeyEnabled: true,
  };
  const s3 = { ServerSideEncryptionByDefault: { SSEAlgorithm: 'AES256' } };
  const abort = {
    AbortIncompleteMultipartUpload: { DaysAfterInitiation: ABORT_UPLOADS_AFTER_DAYS },
    Status: 'Enabled',
  };
  const closed = {
    BlockPublicAcls: true,
    BlockPublicPolicy: true,
    IgnorePublicAcls: true,
    RestrictPublicBuckets: true,
  };
  return {
    ...(regional === undefined
      ? { BucketName: spec.bucket }
      : { BucketNamePrefix: regional, BucketNamespace: 'account-regional' }),
    PublicAccessBlockConfiguration: closed,
    OwnershipControls: { Rules: [{ ObjectOwnership: 'BucketOwnerEnforced' }] },
    VersioningConfiguration: { Status: 'Enabled' },
    BucketEncryption: { ServerSideEncryptionConfiguration: [keyArn === undefined ? s3 : kms] },
    ...(spec.alarm && { MetricsConfigurations: [capitalizeKeys(buildDeliveryMetrics(spec))] }),
    LifecycleConfiguration: { Rules: [abort] },
    ...(spec.lock && {
      ObjectLockEnabled: true,
      ObjectLockConfiguration: {
        ObjectLockEnabled: 'Enabled',
        Rule: { DefaultRetention: { Mode: spec.lock.mode, Days: spec.lock.days } },
      },
    }),
  };
}

/** Wraps each text that has placeholders in `Fn::Sub`. */
function wrapPlaceholdersInFnSub(value: unknown): unknown {
  if (typeof value === 'string') return value.includes('${') ? { 'Fn::Sub': value } : value;
  if (Array.isArray(value)) return value.map(wrapPlaceholdersInFnSub);
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, wrapPlaceholdersInFnSub(each)]));
}
