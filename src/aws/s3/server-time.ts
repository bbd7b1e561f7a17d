import { ListObjectsV2Command } from '@aws-sdk/client-s3';
import { createS3BucketContext, getListPrefix, type S3VaultOptions } from './bucket.ts';

/** Implements `Store.readDateHeader`. A refusal has the header too, so this needs no permission. */
export async function readDateHeader(options: S3VaultOptions): Promise<string | undefined> {
  const bucket = createS3BucketContext(options);
  const command = new ListObjectsV2Command({ ...bucket.at, Prefix: getListPrefix(bucket, ''), MaxKeys: 1 });
  let date: string | undefined;
  command.middlewareStack.add(
    (next) => async (args) => {
      const result = await next(args);
      ({ date } = (result.response as { headers: Record<string, string | undefined> }).headers);
      return result;
    },
    // Runs before an error's response is thrown.
    { step: 'deserialize', priority: 'low' },
  );

  // The check of the vault reports a bucket that does not answer.
  await bucket.client.send(command).catch(() => undefined);
  return date;
}
