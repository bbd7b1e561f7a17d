import { Duration, RemovalPolicy, Stack, Token } from 'aws-cdk-lib';
import { CfnAlarm } from 'aws-cdk-lib/aws-cloudwatch';
import { PolicyDocument, PolicyStatement } from 'aws-cdk-lib/aws-iam';
import { type IKey, Key } from 'aws-cdk-lib/aws-kms';
import {
  BlockPublicAccess,
  Bucket,
  BucketEncryption,
  type CfnBucket,
  ObjectLockRetention,
  ObjectOwnership,
} from 'aws-cdk-lib/aws-s3';
import { CfnTopic } from 'aws-cdk-lib/aws-sns';
import { Construct } from 'constructs';
import {
  buildDeliveryAlarmRule,
  buildDeliveryMetrics,
  DELIVERY_ALARM_WARM_UP,
  type DeliveryAlarm,
  notifiesByEmail,
} from '#core/members/delivery-alarm.ts';
import { buildMemberBucketPolicy, buildMemberKeyPolicy, buildMemberKeyStatement } from '#core/members/policy.ts';
import {
  ABORT_UPLOADS_AFTER_DAYS,
  buildKmsKeyDescription,
  getAccountRegionalPrefix,
  getMemberBucketName,
  MemberBucketSpec,
} from '#core/members/template.ts';
import { acknowledge } from '../permissions/acknowledge.ts';
import { PropsInvalid } from '../props-invalid.ts';
import { requireRetention } from '../storage/require-retention.ts';
import type { MemberBucketProps } from './bucket-props.ts';

/**
 * A member's own bucket, in the member's account. The operator's delivery role may add files under the member's prefix,
 * each once, and nothing else. Bucket and key outlive the stack. Throws if a property is invalid.
 */
export class MemberBucket extends Construct {
  readonly bucket: Bucket;
  /** The member's own key, if the bucket has one. */
  readonly key: IKey | undefined;
  /** The statement to add to the policy of an existing KMS key. A newly created key already has it. */
  readonly keyStatement: PolicyStatement;

  constructor(scope: Construct, id: string, props: MemberBucketProps) {
    super(scope, id);
    const spec = parseProps(props);
    const stack = Stack.of(this);
    const access = { ...spec, bucket: getMemberBucketName(spec, stack), partition: stack.partition };
    this.keyStatement = PolicyStatement.fromJson(buildMemberKeyStatement(access, stack.region));
    this.key = this.#createOrImportKey(spec);
    const prefix = getAccountRegionalPrefix(spec);
    this.bucket = new Bucket(this, 'Bucket', {
      ...(prefix === undefined && spec.bucket !== undefined && { bucketName: spec.bucket }),
      ...getObjectLockProps(spec),
      blockPublicAccess: BlockPublicAccess.BLOCK_ALL,
      objectOwnership: ObjectOwnership.BUCKET_OWNER_ENFORCED,
      versioned: true,
      ...(this.key === undefined
        ? { encryption: BucketEncryption.S3_MANAGED }
        : { encryption: BucketEncryption.KMS, encryptionKey: this.key, bucketKeyEnabled: true }),
      lifecycleRules: [{ abortIncompleteMultipartUploadAfter: Duration.days(ABORT_UPLOADS_AFTER_DAYS) }],
      removalPolicy: RemovalPolicy.RETAIN_ON_UPDATE_OR_DELETE,
    });
    if (prefix !== undefined) useAccountRegionalName(this.bucket, prefix);
    requireRetention(this.bucket);
    const { Statement } = buildMemberBucketPolicy({
      ...access,
      bucket: this.bucket.bucketName,
      keyArn: this.key?.keyArn,
    });
    for (const statement of Statement) this.bucket.addToResourcePolicy(PolicyStatement.fromJson(statement));
    const reason = 'The member decides how access is logged, as for its other buckets.';
    acknowledge(this.bucket, 'AwsSolutions-S1', reason);
    if (props.alarm !== undefined) this.#addAlarm(spec, props.alarm);
  }

  #addAlarm(spec: MemberBucketSpec, alarm: DeliveryAlarm): void {
    const metrics = buildDeliveryMetrics(spec);
    this.bucket.addMetric(metrics);
    const subscription = [{ protocol: 'email', endpoint: alarm.notify }];
    const actions = [notifiesByEmail(alarm) ? new CfnTopic(this, 'Topic', { subscription }).ref : alarm.notify];
    const dimensions = [
      { name: 'BucketName', value: this.bucket.bucketName },
      { name: 'FilterId', value: metrics.id },
    ];
    const rule = buildDeliveryAlarmRule(spec, alarm);
    const resource = new CfnAlarm(this, 'Alarm', { ...rule, dimensions, alarmActions: actions, okActions: actions });
    resource.addPropertyOverride('WarmUpConfiguration', DELIVERY_ALARM_WARM_UP);
    const reason = 'Only CloudWatch publishes to the topic, and only that deliveries have stopped.';
    acknowledge(this, 'AwsSolutions-SNS3', reason);
  }

  #createOrImportKey(spec: MemberBucketSpec): IKey | undefined {
    if (spec.key === undefined) return undefined;
    if (spec.key !== 'new') return Key.fromKeyArn(this, 'Key', spec.key);
    const stack = Stack.of(this);
    // The key policy uses the bucket's name, because a reference to the bucket would be circular.
    const access = { ...spec, bucket: getMemberBucketName(spec, stack), partition: stack.partition };
    const policy = buildMemberKeyPolicy(access, stack);
    const key = new Key(this, 'Key', {
      description: buildKmsKeyDescription(spec),
      enableKeyRotation: true,
      removalPolicy: RemovalPolicy.RETAIN_ON_UPDATE_OR_DELETE,
      policy: PolicyDocument.fromJson(policy),
    });
    requireRetention(key);
    return key;
  }
}

/** The type of `props` has the compiler check that they have each field of the spec. */
function parseProps(props: Pick<MemberBucketProps, keyof MemberBucketSpec>): MemberBucketSpec {
  // The ARN of a topic of the same app is a token, so a valid one stands in for it.
  const alarm = { ...props?.alarm, notify: 'arn:aws:sns:region:000000000000:token' };
  const parsed = MemberBucketSpec.safeParse(Token.isUnresolved(props?.alarm?.notify) ? { ...props, alarm } : props);
  if (parsed.success) return parsed.data;
  const problems = parsed.error.issues.map(({ path, message }) => [path.join('.') || 'props', message].join(': '));
  const remedy = 'Correct them. Only the topic in `alarm.notify` may be a token.';
  throw new PropsInvalid(`the props of MemberBucket are invalid: ${problems.join('; ')}`, remedy);
}

/** An older CDK has no props for this. */
function useAccountRegionalName({ node }: Bucket, prefix: string): void {
  const bucket = node.defaultChild as CfnBucket;
  bucket.addPropertyOverride('BucketNamePrefix', prefix);
  bucket.addPropertyOverride('BucketNamespace', 'account-regional');
}

function getObjectLockProps({ lock }: MemberBucketSpec) {
  if (lock === undefined) return {};
  const forDays = Duration.days(lock.days);
  const { mode } = lock;
  const objectLockDefaultRetention =
    mode === 'GOVERNANCE' ? ObjectLockRetention.governance(forDays) : ObjectLockRetention.compliance(forDays);
  return { objectLockEnabled: true, objectLockDefaultRetention };
}
