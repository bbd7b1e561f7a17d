import { getRegionIfUsedInNames } from '#config/aws/named-region.ts';
import type { Config } from '#config/schema.ts';
import type { TemplateKind } from '#core/members/format-template.ts';
import type { MemberAccess } from '#core/members/policy.ts';
import {
  type AwsLocation,
  MemberBucketSpec,
  parseAccountRegionalName,
  parseKeyLocation,
} from '#core/members/template.ts';
import { UsageError } from '../../shared/usage-error.ts';
import { getOperatorAwsAccount } from '../open-destination.ts';

export interface BucketOptions {
  readonly bucket?: string;
  /** The ARN of the member's KMS key, or true for a new key. */
  readonly kms?: string | true;
  readonly objectLockDays?: number | undefined;
  readonly grantReads?: boolean;
  /** An email address or a topic's ARN. */
  readonly alarm?: string;
  readonly alarmHours?: number;
}

/** Throws `UsageError` if an option is invalid, or if the config has no AWS account. */
export function buildBucketSpec(
  config: Config,
  member: string,
  bucket: string | undefined,
  options: BucketOptions,
): MemberBucketSpec {
  const operatorAccount = getOperatorAwsAccount(config);
  if (operatorAccount === undefined) {
    const remedy = 'Write it as `account` under `aws`, or under `vault.s3` if the vault is a bucket on AWS.';
    throw new UsageError('the config does not name your AWS account, which the member’s policy must admit', remedy);
  }
  const parties = { network: config.network, member, operatorAccount, operatorRegion: getRegionIfUsedInNames(config) };
  return parseBucketSpec({ ...parties, operatorRolePath: config.aws?.rolePath }, bucket, options);
}

/** `bucket` applies if the options name none. Throws `UsageError` if an option is invalid. */
export function parseBucketSpec(
  parties: Pick<MemberAccess, 'network' | 'member' | 'operatorAccount' | 'operatorRegion' | 'operatorRolePath'>,
  bucket: string | undefined,
  options: BucketOptions,
): MemberBucketSpec {
  const { objectLockDays: days, alarm: notify, alarmHours: hours } = options;
  const parsed = MemberBucketSpec.safeParse({
    ...parties,
    bucket: options.bucket ?? bucket,
    key: options.kms === true ? 'new' : options.kms,
    lock: days === undefined ? undefined : { mode: 'GOVERNANCE', days },
    reads: options.grantReads,
    alarm: hours === undefined ? notify && { notify } : { notify, hours },
  });
  if (parsed.success) return parsed.data;
  const [issue] = parsed.error.issues;
  throw new UsageError(
    `${OPTION_BY_FIELD[String(issue?.path.at(-1))] ?? 'the member'}: ${issue?.message}`,
    'Correct the option, and run again.',
  );
}

const OPTION_BY_FIELD: Readonly<Record<string, string>> = {
  member: '--member',
  bucket: '--bucket',
  key: '--kms',
  days: '--object-lock-days',
  alarm: '--alarm',
  notify: '--alarm',
  hours: '--alarm-hours',
};

/** Throws `UsageError` for a template that would fail at the member, or grant permissions to a wrong account. */
export function assertSpecValid(
  { bucket, key, lock, alarm }: MemberBucketSpec,
  location: AwsLocation | undefined,
  kind: TemplateKind,
): void {
  const keyLocation = key === undefined ? undefined : parseKeyLocation(key);
  const bucketLocation = bucket === undefined ? undefined : parseAccountRegionalName(bucket);
  const locations = [location, bucketLocation, keyLocation].filter((each) => each !== undefined);
  for (const { account, region } of locations) {
    const [first] = locations;
    if (first === undefined || (first.account === account && first.region === region)) continue;
    const remedy =
      'Bucket and key must be in the member’s account and in one Region. Check the config, the key’s ARN, and the bucket’s name if it ends in -an.';
    throw new UsageError(
      `the member is in ${first.account} in ${first.region}, not in ${account} in ${region}`,
      remedy,
    );
  }
  if (kind !== 'json') return;
  const remedy = '--for json prints only a policy, for an existing bucket and key. The other templates create them.';
  if (bucket === undefined) throw new UsageError('the bucket’s name is unknown: give --bucket', remedy);
  if (key === 'new') throw new UsageError('the key’s ARN is unknown: give --kms ARN', remedy);
  if (alarm !== undefined) throw new UsageError('--alarm is no part of a policy', remedy);
  if (lock !== undefined) throw new UsageError('--object-lock-days belongs to the bucket, not to its policy', remedy);
}
