import { createS3Destination, type S3DestinationOptions } from '#aws/members/s3-destination.ts';
import { createMemberS3Client } from '#aws/s3/client.ts';
import { getMemberPrefix } from '#core/names.ts';
import { startFaultyS3 } from '../../fakes/aws/faulty-s3.ts';
import { OWNER, type S3Memory, type S3Request } from '../../fakes/aws/s3-memory.ts';
import { withSameRealmErrors } from '../same-realm-errors.ts';

export const PREFIX = getMemberPrefix('acme', 'bank-a');
export const SOURCE = 'acme/';
export const NOW = new Date('2026-11-24T12:00:00.000Z');

const ADDS: readonly string[] = ['PutObject', 'CopyObject', 'CreateMultipartUpload', 'UploadPart', 'UploadPartCopy'];
const ENDS: readonly string[] = ['CompleteMultipartUpload', 'AbortMultipartUpload'];
const CONDITIONAL_OPERATIONS: readonly string[] = ['PutObject', 'CopyObject', 'CompleteMultipartUpload'];

/** The bucket policies: conditional writes under the member's prefix, and HeadObject in our own vault. */
export function isAllowedAddOnly({ operation, key, headers }: S3Request): boolean {
  if (key.startsWith(SOURCE)) return operation === 'HeadObject';
  if (!key.startsWith(PREFIX) || ![...ADDS, ...ENDS].includes(operation)) return false;
  return !CONDITIONAL_OPERATIONS.includes(operation) || headers['if-none-match'] === '*';
}

/** The policy with `--grant-reads`. A missing object is denied too, as S3 does without the right to list. */
export const createAddAndReadPolicy =
  ({ objects }: S3Memory) =>
  (request: S3Request): boolean =>
    isAllowedAddOnly(request) ||
    (['GetObject', 'HeadObject'].includes(request.operation) &&
      request.key.startsWith(PREFIX) &&
      objects.has(request.key));

/** Starts a fake S3 with a member's bucket and policy, and our vault to copy from. Waits are recorded and skipped. */
export async function startMemberBucketFixture(more: Partial<S3DestinationOptions> = {}) {
  const fake = await startFaultyS3();
  fake.memory.allows = isAllowedAddOnly;
  Object.assign(fake.memory.bucket, { demandsCondition: true, copiesRangesAbove: 5e6 });
  const credentials = { accessKeyId: 'a', secretAccessKey: 'b' };
  const client = withSameRealmErrors(
    createMemberS3Client({ region: 'eu-central-1', endpoint: fake.endpoint, credentials }),
  );
  const waits: number[] = [];
  const wait = async (milliseconds: number) => void waits.push(milliseconds);
  const options: S3DestinationOptions = {
    client,
    bucket: 'bank-a',
    account: OWNER,
    region: 'eu-central-1',
    prefix: PREFIX,
    pace: { wait, random: () => 1 },
    ...more,
  };
  const source = { client, bucket: 'vault', prefix: SOURCE, account: OWNER };
  const clock = { now: () => NOW };
  const lay = (key: string, body: Uint8Array, extra: { sha256?: string; claims?: number } = {}) =>
    void fake.memory.objects.set(key, { body: Buffer.from(body), metadata: {}, modified: NOW, ...extra });
  return {
    fake,
    options,
    source,
    clock,
    waits,
    lay,
    streaming: createS3Destination(options, clock),
    copying: createS3Destination({ ...options, source }, clock),
    held: (key: string): Buffer | undefined => fake.memory.objects.get(PREFIX + key)?.body,
    seen: (operation: string) => fake.log.filter((request) => request.operation === operation),
    stop: async () => {
      client.destroy();
      await fake.stop();
    },
  };
}
export type MemberBucketFixture = Awaited<ReturnType<typeof startMemberBucketFixture>>;
