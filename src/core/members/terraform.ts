import { buildDeliveryAlarmRule, buildDeliveryMetrics, type DeliveryAlarm, notifiesByEmail } from './delivery-alarm.ts';
import { formatBlock, type HclBody, toExpression, toJsonencodeCall } from './hcl.ts';
import { buildMemberBucketPolicy, buildMemberKeyPolicy } from './policy.ts';
import {
  ABORT_UPLOADS_AFTER_DAYS,
  type AwsLocation,
  buildKmsKeyDescription,
  getAccountRegionalPrefix,
  getMemberBucketName,
  type MemberBucketSpec,
  toMemberAccess,
} from './template.ts';

/** Expressions for values that only Terraform knows. */
const CURRENT_LOCATION = {
  partition: '${data.aws_partition.current.partition}',
  account: '${data.aws_caller_identity.current.account_id}',
  region: '${data.aws_region.current.region}',
};
const NEW_KEY = '${aws_kms_key.ledgerhold.arn}';
const BUCKET_NAME = '${local.bucket}';

/** The first version of the provider with account-regional names. */
const PROVIDER = { source: 'hashicorp/aws', version: '>= 6.37.0' };
const PREVENT_DESTROY = { prevent_destroy: true };

/** The lines of a Terraform module for the member. With `onlyIn`, it has a provider that refuses any other account. */
export function formatTerraformModule(spec: MemberBucketSpec, onlyIn?: AwsLocation): string[] {
  const access = { ...toMemberAccess(spec, CURRENT_LOCATION, NEW_KEY), bucket: BUCKET_NAME };
  const resources = {
    ...(spec.key === 'new' && {
      aws_kms_key: {
        description: buildKmsKeyDescription(spec),
        enable_key_rotation: true,
        policy: toJsonencodeCall(buildMemberKeyPolicy(access, CURRENT_LOCATION)),
        lifecycle: PREVENT_DESTROY,
      },
    }),
    ...buildBucketResources(spec, access.keyArn),
    aws_s3_bucket_policy: addBucketIdAttribute({
      policy: toJsonencodeCall(buildMemberBucketPolicy(access)),
      depends_on: toExpression('[aws_s3_bucket_public_access_block.ledgerhold]'),
    }),
    ...(spec.alarm && buildAlarmResources(spec, spec.alarm)),
  } satisfies Record<string, HclBody>;
  const blocks = [
    formatBlock(['terraform'], { required_providers: { aws: toExpression(formatHclObject(PROVIDER)) } }),
    ...(onlyIn === undefined ? [] : [formatProvider(onlyIn)]),
    formatBlock(['data', 'aws_caller_identity', 'current'], {}),
    formatBlock(['data', 'aws_partition', 'current'], {}),
    formatBlock(['data', 'aws_region', 'current'], {}),
    formatBlock(['locals'], { bucket: getMemberBucketName(spec, CURRENT_LOCATION) }),
    ...Object.entries(resources).map(([type, body]) => formatBlock(['resource', type, 'ledgerhold'], body)),
    formatBlock(['output', 'bucket_name'], { value: toExpression('aws_s3_bucket.ledgerhold.id') }),
    ...(access.keyArn === undefined ? [] : [formatBlock(['output', 'key_arn'], { value: access.keyArn })]),
  ];
  const title = `# Ledgerhold: the bucket of ${spec.member} for the files of ${spec.network}. A module of its own.`;
  return [title, ...blocks.flatMap((lines) => ['', ...lines])];
}

const formatProvider = ({ account, region }: AwsLocation): string[] =>
  formatBlock(['provider', 'aws'], { region, allowed_account_ids: toExpression(`["${account}"]`) });

const formatHclObject = (values: Readonly<Record<string, string>>): string => {
  const width = Math.max(...Object.keys(values).map((name) => name.length));
  const lines = Object.entries(values).map(([name, value]) => `  ${name.padEnd(width)} = ${JSON.stringify(value)}`);
  return ['{', ...lines, '}'].join('\n');
};

const addBucketIdAttribute = (body: HclBody): HclBody => ({
  bucket: toExpression('aws_s3_bucket.ledgerhold.id'),
  ...body,
});

function buildBucketResources(spec: MemberBucketSpec, keyArn: string | undefined): Readonly<Record<string, HclBody>> {
  const { lock } = spec;
  const blockPublicAccess = {
    block_public_acls: true,
    block_public_policy: true,
    ignore_public_acls: true,
    restrict_public_buckets: true,
  };
  const kms = { sse_algorithm: 'aws:kms', kms_master_key_id: keyArn };
  const abort = { abort_incomplete_multipart_upload: { days_after_initiation: ABORT_UPLOADS_AFTER_DAYS } };
  return {
    aws_s3_bucket: {
      bucket: toExpression('local.bucket'),
      bucket_namespace: getAccountRegionalPrefix(spec) === undefined ? undefined : 'account-regional',
      object_lock_enabled: lock && true,
      lifecycle: PREVENT_DESTROY,
    },
    aws_s3_bucket_public_access_block: addBucketIdAttribute(blockPublicAccess),
    aws_s3_bucket_ownership_controls: addBucketIdAttribute({ rule: { object_ownership: 'BucketOwnerEnforced' } }),
    aws_s3_bucket_versioning: addBucketIdAttribute({ versioning_configuration: { status: 'Enabled' } }),
    aws_s3_bucket_server_side_encryption_configuration: addBucketIdAttribute({
      rule: {
        bucket_key_enabled: keyArn === undefined ? undefined : true,
        apply_server_side_encryption_by_default: keyArn === undefined ? { sse_algorithm: 'AES256' } : kms,
      },
    }),
    aws_s3_bucket_lifecycle_configuration: addBucketIdAttribute({
      rule: { id: 'abort-unfinished-uploads', status: 'Enabled', filter: {}, ...abort },
    }),
    ...(lock && {
      aws_s3_bucket_object_lock_configuration: addBucketIdAttribute({
        rule: { default_retention: { mode: lock.mode, days: lock.days } },
        depends_on: toExpression('[aws_s3_bucket_versioning.ledgerhold]'),
      }),
    }),
  };
}

function buildAlarmResources(spec: MemberBucketSpec, alarm: DeliveryAlarm): Readonly<Record<string, HclBody>> {
  const { id, prefix } = buildDeliveryMetrics(spec);
  const topic = notifiesByEmail(alarm) ? 'aws_sns_topic.ledgerhold.arn' : JSON.stringify(alarm.notify);
  const rule = Object.entries(buildDeliveryAlarmRule(spec, alarm));
  return {
    aws_s3_bucket_metric: addBucketIdAttribute({ name: id, filter: { prefix } }),
    ...(notifiesByEmail(alarm) && {
      aws_sns_topic: { name_prefix: 'ledgerhold-' },
      aws_sns_topic_subscription: { topic_arn: toExpression(topic), protocol: 'email', endpoint: alarm.notify },
    }),
    aws_cloudwatch_metric_alarm: {
      alarm_name: `${BUCKET_NAME}-deliveries`,
      ...Object.fromEntries(rule.map(([name, value]) => [name.replaceAll(/[A-Z]/g, '_$&').toLowerCase(), value])),
      dimensions: toExpression(`{ BucketName = local.bucket, FilterId = "${id}" }`),
      alarm_actions: toExpression(`[${topic}]`),
      ok_actions: toExpression(`[${topic}]`),
    },
  };
}
