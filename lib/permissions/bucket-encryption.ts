import { Stack, Token } from 'aws-cdk-lib';
import type { IKey } from 'aws-cdk-lib/aws-kms';
import type { Construct } from 'constructs';
import { getSecondVaultKeyAlias } from '#core/aws/deployed-names.ts';
import { formatEncryption, getKmsKey, type ServerSideEncryption } from '#core/storage/server-side-encryption.ts';
import { PropsInvalid } from '../props-invalid.ts';

type BucketKey = Pick<IKey, 'keyArn'>;

const encryptionByBucket = new WeakMap<object, ServerSideEncryption>();
const uploadKeysByBucketKey = new WeakMap<BucketKey, readonly string[]>();

/** Makes every writer of a vault's bucket send the encryption header. Call it before any role gets access. */
export function setUploadEncryption(bucket: object, key: BucketKey, setting: ServerSideEncryption | undefined): void {
  if (setting === undefined) return;
  encryptionByBucket.set(bucket, setting === 'aws:kms' ? { kmsKey: key.keyArn } : setting);

  const uploadKey = getKmsKey(setting);
  if (uploadKey !== undefined) uploadKeysByBucketKey.set(key, [...(uploadKeysByBucketKey.get(key) ?? []), uploadKey]);
}

/** S3 rejects every upload that names a key of another Region. A stack without `env` cannot be checked. */
export function assertUploadKeyInRegion(scope: Construct, setting: ServerSideEncryption | undefined): void {
  const { region } = Stack.of(scope);
  const key = getKmsKey(setting);
  if (key === undefined || Token.isUnresolved(key) || Token.isUnresolved(region)) return;

  if (!key.includes(`:kms:${region}:`))
    throw new PropsInvalid(
      `\`serverSideEncryption\` names ${key}, which S3 cannot use in ${region}`,
      `Name a key in ${region}, or write aws:kms for the bucket’s own key.`,
    );
}

export const getUploadEncryption = (bucket: object): ServerSideEncryption | undefined => encryptionByBucket.get(bucket);

/** The bucket's own key, which older objects have, and the key that uploads name. */
export const listBucketKeyArns = (key: BucketKey): string[] => [key.keyArn, ...(uploadKeysByBucketKey.get(key) ?? [])];

export function getEncryptionEnvironment(bucket: object): { VAULT_SSE?: string } {
  const setting = getUploadEncryption(bucket);
  return setting === undefined ? {} : { VAULT_SSE: formatEncryption(setting) };
}

interface FirstVault extends Construct {
  readonly network: string;
  readonly namedRegion: string | undefined;
}

interface SecondBucket {
  readonly account: string;
  readonly region: string;
  readonly serverSideEncryption?: ServerSideEncryption | undefined;
}

/** The first account cannot know the id of the second bucket's key, so it names the key's alias. */
export function getSecondEncryptionEnvironment(first: FirstVault, second: SecondBucket): { SECOND_SSE?: string } {
  const { account, region, serverSideEncryption: setting } = second;
  if (setting === undefined) return {};
  if (setting !== 'aws:kms') return { SECOND_SSE: formatEncryption(setting) };

  const alias = getSecondVaultKeyAlias(first.network, first.namedRegion);
  return { SECOND_SSE: `arn:${Stack.of(first).partition}:kms:${region}:${account}:${alias}` };
}
