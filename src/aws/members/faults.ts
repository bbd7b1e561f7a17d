import { EMPTIED } from '../../core/members/check-reports.ts';
import type { MemberFault } from '../../core/members/members.ts';

/** The bucket details that appear in fault messages. */
export interface BucketInfo {
  readonly url: string;
  readonly bucket: string;
  readonly account: string;
  readonly region: string;
  readonly prefix: string;
  readonly kmsKey?: string;
  readonly otherServer?: boolean;
}

const createFault = (name: string, message: string, remedy: string): MemberFault => ({ name, message, remedy });

/** S3 returns the same error for a wrong bucket owner and for a missing permission. */
export const createAccessDeniedFault = ({ url, bucket, account, prefix }: BucketInfo, detail: string): MemberFault =>
  createFault(
    'ACCESS_DENIED',
    `${url} does not let us add files: ${detail}`,
    `Give ${bucket} the policy that \`ledgerhold members policy\` prints for ${prefix}*, and see that account ` +
      `${account} owns the bucket: if another one does now, register your new bucket.`,
  );

export const createNoSuchBucketFault = ({ bucket }: BucketInfo): MemberFault =>
  createFault(
    'NO_SUCH_BUCKET',
    `there is no bucket ${bucket}`,
    'Create it in your account, and have the check run again. Where files were delivered to it before, or where it is ' +
      'another one now, register it again: everything is delivered anew.',
  );

export const createBucketEmptiedFault = ({ url }: BucketInfo): MemberFault =>
  createFault(
    EMPTIED,
    `the files of our first check in ${url} are gone: the bucket was emptied or created again`,
    'Register it again: everything is delivered anew, and what is still there stays as it is.',
  );

export const createWrongRegionFault = ({ bucket, region }: BucketInfo, detail: string): MemberFault =>
  createFault(
    'ANOTHER_REGION',
    `${bucket} is not in ${region}: ${detail}`,
    'Register the Region that the bucket is in.',
  );

export const createUnreachableFault = ({ url, region }: BucketInfo, detail: string): MemberFault =>
  createFault(
    'NOT_REACHED',
    `${url} in ${region} cannot be found: ${detail}`,
    'Check that this Region exists, and register the one that the bucket is in; or have the check run again.',
  );

export const createKeyUnusableFault = ({ url, kmsKey }: BucketInfo, detail: string): MemberFault =>
  createFault(
    'KEY_UNUSABLE',
    `${url} cannot encrypt with ${kmsKey ?? 'its key'}: ${detail}`,
    'Enable the key, and allow our delivery role kms:GenerateDataKey and kms:Decrypt through S3 in its policy.',
  );

/** `encryption` is the encryption that S3 reported, if any. */
export const createWrongEncryptionKeyFault = (
  { url, kmsKey }: BucketInfo,
  encryption: string | undefined,
): MemberFault =>
  createFault(
    'ANOTHER_KEY',
    `${url} encrypts with ${encryption ?? 'nothing that it names'} and not with ${kmsKey ?? 'SSE-S3'}`,
    'Let the bucket encrypt with SSE-S3, or register the full ARN of your own key that it encrypts with.',
  );

export const createRefusedFault = ({ url }: BucketInfo, detail: string): MemberFault =>
  createFault(
    'REFUSED',
    `${url} refuses what we send: ${detail}`,
    'Compare the bucket with what `ledgerhold members policy` prints (policy, encryption, ownership, Object Lock), undo ' +
      'what differs, and have the check run again; if nothing differs, send this message to the operator.',
  );

/** The bucket allows an operation that it must deny. `detail` is S3's error, if there was one other than 403. */
export const createExcessPermissionFault = (
  target: BucketInfo,
  name: keyof typeof EXCESS_PERMISSIONS,
  detail: string,
): MemberFault =>
  createFault(
    name,
    `${target.url} ${EXCESS_PERMISSIONS[name]}${detail === '' ? '' : ` (it says ${detail}, and not 403)`}`,
    name === 'OVERWRITABLE' && target.otherServer === true
      ? `Turn on versions in ${target.bucket}: policies of other servers than AWS's cannot refuse it, and with versions what ` +
          'was there stays beneath. `ledgerhold members policy --for json` prints the policy that works there.'
      : `Replace the policy of ${target.bucket} by the one that \`ledgerhold members policy\` prints, and take back every other ` +
          'right that you gave our account.',
  );

const EXCESS_PERMISSIONS = {
  OVERWRITABLE: 'allows us to overwrite files',
  DELETABLE: 'allows us to delete files',
  WIDE_OPEN: 'allows us to add files outside of our prefix',
} as const;
