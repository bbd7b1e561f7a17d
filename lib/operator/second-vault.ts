import { Stack, Tags } from 'aws-cdk-lib';
import { AccountPrincipal, type IGrantable, PolicyStatement, Role, User } from 'aws-cdk-lib/aws-iam';
import { buildViaServicePattern } from '#core/aws/partitions.ts';
import type { SecondVaultStack } from '../copies/second-vault-stack.ts';
import type { SecondPlace } from '../storage/second-vault-location.ts';
import type { Storage } from '../storage/storage.ts';
import type { Permission } from './restore-grants.ts';

/** The second account cannot know a generated name, so it admits the identities with this tag. Its value is the network. */
export const RESTORER_TAG = 'ledgerhold:restores';

/** Makes a temporary readable copy of an archived object, which stays as it is. */
export const THAW_ACTION = 's3:RestoreObject';

/** After an attack, only earlier versions may be left. */
const LISTING = ['s3:ListBucket', 's3:ListBucketVersions'];
const READING = ['s3:GetObject', 's3:GetObjectVersion', THAW_ACTION];

/** The first account's half of the permission to read the second vault. */
export function listSecondVaultPermissions(storage: Storage, second: SecondPlace | undefined): Permission[] {
  if (second === undefined) return [];
  const { bucket, prefix, account, region } = second;
  const { partition } = Stack.of(storage);
  const arn = `arn:${partition}:s3:::${bucket}`;
  const viaS3 = { StringLike: { 'kms:ViaService': buildViaServicePattern('s3', region) } };
  return [
    [[...LISTING, ...READING], [arn, `${arn}/${prefix}*`], { StringEquals: { 's3:ResourceAccount': account } }],
    [['kms:Decrypt'], [`arn:${partition}:kms:${region}:${account}:key/*`], viaS3],
  ];
}

const admitting = new WeakSet<SecondVaultStack>();

/** The second account's half. The owner of an imported role must add the tag. */
export function admitRestorer(
  { grantPrincipal }: IGrantable,
  storage: Storage,
  stack: SecondVaultStack,
  { prefix }: SecondPlace,
): void {
  if (grantPrincipal instanceof Role || grantPrincipal instanceof User)
    Tags.of(grantPrincipal).add(RESTORER_TAG, storage.network);
  if (admitting.has(stack)) return;
  admitting.add(stack);
  const allow = (sid: string, actions: string[], resources: string[]) =>
    new PolicyStatement({
      sid: `Restorer${sid}`,
      principals: [new AccountPrincipal(Stack.of(storage).account)],
      conditions: { StringEquals: { [`aws:PrincipalTag/${RESTORER_TAG}`]: storage.network } },
      actions,
      resources,
    });
  const { bucket, key } = stack;
  bucket.addToResourcePolicy(allow('Lists', LISTING, [bucket.bucketArn]));
  bucket.addToResourcePolicy(allow('Reads', READING, [bucket.arnForObjects(`${prefix}*`)]));
  key.addToResourcePolicy(allow('Decrypts', ['kms:Decrypt'], ['*']));
}
