import { ListObjectsV2Command } from '@aws-sdk/client-s3';
import { getListPrefix, type S3Bucket } from './bucket.ts';
import { awaitS3AndTranslateErrors } from './errors.ts';

/** Implements `Vault.guessFolders`. Some servers ignore the delimiter, and others also name empty folders. */
export async function guessFolders(bucket: S3Bucket, prefix: string): Promise<string[]> {
  const parent = getListPrefix(bucket, prefix);
  const response = bucket.client.send(new ListObjectsV2Command({ ...bucket.at, Prefix: parent, Delimiter: '/' }));
  const { CommonPrefixes = [] } = await awaitS3AndTranslateErrors(bucket, response);

  return CommonPrefixes.map(({ Prefix = '' }) => Prefix.slice(parent.length, -1));
}
