import * as z from 'zod';
import { REGION } from '../aws/partitions.ts';

const AWS_REGION_NAME = new RegExp(`^${REGION}$`);

const Bucket = z.strictObject({
  kind: z.literal('bucket'),
  bucket: z.string().min(3).max(63),
  /** Servers other than AWS have their own names: `auto`, `fr-par`, `garage`. */
  region: z.string().regex(/^[\w-]{1,63}$/, 'a region has letters, digits and hyphens'),
  /** The account that owns the bucket. Sent with every call, so that S3 refuses another owner's bucket. */
  account: z.string().regex(/^\d{12}$/, 'an account has 12 digits'),
  /** ARN of the member's own KMS key for the bucket. Absent: SSE-S3. */
  kmsKey: z.string().optional(),
  /** Address of an S3 server other than AWS. Only operators can set it. */
  endpoint: z.string().optional(),
});
export const BucketDestination = Bucket.refine(
  ({ region, endpoint }) => endpoint !== undefined || AWS_REGION_NAME.test(region),
  { error: 'write a Region as in eu-central-1', path: ['region'] },
);
export type BucketDestination = z.infer<typeof BucketDestination>;

/** Where a member's files go. */
export const MemberDestination = z.discriminatedUnion('kind', [
  BucketDestination,
  z.strictObject({ kind: z.literal('folder'), path: z.string().startsWith('/') }),
  /** A bucket at Google or Azure, by its address as a vault. Only operators can set it. */
  z.strictObject({ kind: z.literal('store'), address: z.string() }),
]);
export type MemberDestination = z.infer<typeof MemberDestination>;

/** The URL of a member's files in a store. */
export const getStoreUrl = (address: string, memberPrefix: string): string =>
  decodeURIComponent(address.replace(/\/?(\?.*)?$/, '/')) + memberPrefix;

/** Whether a delivery on AWS can reach the destination. The machine with the config delivers to all others. */
export const isAwsBucketDestination = (destination: MemberDestination | null): destination is BucketDestination =>
  destination?.kind === 'bucket' && destination.endpoint === undefined;
