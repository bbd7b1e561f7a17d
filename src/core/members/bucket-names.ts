import type * as z from 'zod';
import { getRegionPartition, KEY_ARN, REGION } from '../aws/partitions.ts';
import type { BucketDestination } from './destination.ts';
import type { MemberFault } from './members.ts';

/** The bucket details that a member submits, before validation. */
type SubmittedBucket = Pick<z.infer<typeof BucketDestination>, 'bucket' | 'region' | 'account' | 'kmsKey'> & {
  /** True for an S3 server other than AWS, which may use any region names. */
  readonly otherServer?: boolean;
  /** The partition of our delivery role. Default: `aws`. */
  readonly partition?: string;
};

/** A valid bucket name. S3 also allows dots, but its TLS certificate covers only one label before `.s3.<region>`. */
const NAME = /^[a-z0-9][a-z0-9-]{1,61}[a-z0-9]$/;
/** Names reserved by S3: https://docs.aws.amazon.com/AmazonS3/latest/userguide/bucketnamingrules.html */
const RESERVED = /^(xn--|sthree-|amzn-s3-demo-)|(-s3alias|--ol-s3|--x-s3|--table-s3)$/;
/** Names that belong to one account in one Region. */
const ACCOUNT_REGIONAL_NAME = new RegExp(`-(?<account>\\d{12})-(?<region>${REGION})-an$`);

/** Validates the bucket details that a member submits, without a network call. */
export function validateSubmittedBucket(submitted: SubmittedBucket): readonly MemberFault[] {
  return [validateBucketName(submitted), validateRegionPartition(submitted), validateKeyLocation(submitted)].filter(
    (fault) => fault !== undefined,
  );
}

function validateBucketName({ bucket, account, region }: SubmittedBucket): MemberFault | undefined {
  if (!NAME.test(bucket) || RESERVED.test(bucket)) {
    return {
      name: 'BAD_NAME',
      message: `${JSON.stringify(bucket)} is not a bucket name that deliveries can use`,
      remedy: 'Give only the name of a general purpose bucket: 3 to 63 lower-case letters, digits and hyphens.',
    };
  }
  const nameParts = ACCOUNT_REGIONAL_NAME.exec(bucket)?.groups;
  if (nameParts === undefined && !bucket.endsWith('-an')) return undefined;
  if (nameParts?.['account'] === account && nameParts['region'] === region) return undefined;
  return {
    name: 'NAME_LIES',
    message: `the name ${bucket} does not belong to a bucket of account ${account} in ${region}`,
    remedy: 'Register the account and the Region that are in the name of the bucket.',
  };
}

function validateRegionPartition({ region, otherServer, partition = 'aws' }: SubmittedBucket): MemberFault | undefined {
  if (otherServer === true || getRegionPartition(region) === partition) return undefined;
  return {
    name: 'OUT_OF_REACH',
    message: `${region} belongs to another partition of AWS, where nothing can be delivered`,
    remedy: `Register a bucket in a Region of the partition \`${partition}\`, where the operator is.`,
  };
}

function validateKeyLocation({ kmsKey, account, region }: SubmittedBucket): MemberFault | undefined {
  if (kmsKey === undefined) return undefined;
  const key = KEY_ARN.exec(kmsKey)?.groups;
  if (key?.['account'] === account && key['region'] === region) return undefined;
  return {
    name: 'ANOTHER_KEY',
    message: `${kmsKey} is not the ARN of a key of account ${account} in ${region}`,
    remedy: 'Register the full ARN (`…:key/…`) of a key of your own account and Region, or none for SSE-S3.',
  };
}
