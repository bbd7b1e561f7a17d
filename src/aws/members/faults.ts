import { EMPTIED } from '#core/members/check-reports.ts';
import type { MemberFault } from '#core/members/members.ts';

/** A member's folder in its bucket. */
export interface BucketInfo {
  readonly url: string;
  readonly bucket: string;
  /** The 12 digits of the account that must own the bucket; sent with every call. */
  readonly account: string;
  readonly region: string;
  /** From `getMemberPrefix`. Ends in `/`. */
  readonly prefix: string;
  /** Full ARN of the member's key. Default: SSE-S3. */
  readonly kmsKey?: string;
  /** True for an S3-compatible server other than AWS. Such a server need not report its encryption. */
  readonly otherServer?: boolean;
}

const POLICY = 'the one from `ledgerhold member template --for json` (operator: `ledgerhold members policy`)';

/** S3 returns the same error for a wrong bucket owner and for a missing permission. */
export const createAccessDeniedFault = ({ url, account, prefix }: BucketInfo, detail: string): MemberFault => ({
  name: 'ACCESS_DENIED',
  message: `${url} does not let the operator add files: ${detail}`,
  remedy: `Check that account ${account} owns the bucket, and that its policy for ${prefix}* is ${POLICY}.`,
});

export const createNoSuchBucketFault = ({ bucket }: BucketInfo): MemberFault => ({
  name: 'NO_SUCH_BUCKET',
  message: `there is no bucket ${bucket}`,
  remedy: 'Create it in your account, and have the check run again. If it had files before, register it with --again.',
});

export const createBucketEmptiedFault = ({ url }: BucketInfo): MemberFault => ({
  name: EMPTIED,
  message: `Ledgerhold’s test files in ${url} are gone: the bucket was emptied or created again`,
  remedy: 'Register it again with --again: all missing files are delivered, and existing ones stay.',
});

export const createWrongRegionFault = ({ bucket, region }: BucketInfo, detail: string): MemberFault => ({
  name: 'ANOTHER_REGION',
  message: `the bucket ${bucket} is not in ${region}: ${detail}`,
  remedy: 'Register it with its actual Region.',
});

export const createUnreachableFault = ({ url, region }: BucketInfo, detail: string): MemberFault => ({
  name: 'NOT_REACHED',
  message: `${url} in ${region} cannot be found: ${detail}`,
  remedy: 'Check that this Region exists, and register the one that the bucket is in; or have the check run again.',
});

export const createKeyUnusableFault = ({ url, kmsKey }: BucketInfo, detail: string): MemberFault => ({
  name: 'KEY_UNUSABLE',
  message: `${url} cannot encrypt with ${kmsKey ?? 'its key'}: ${detail}`,
  remedy:
    'Enable the key, and allow the operator’s delivery role kms:GenerateDataKey and kms:Decrypt through S3 in its policy.',
});

/** `encryption` is the encryption that S3 reported, if any. */
export const createWrongEncryptionKeyFault = (
  { url, kmsKey }: BucketInfo,
  encryption: string | undefined,
): MemberFault => ({
  name: 'ANOTHER_KEY',
  message: `${url} encrypts with ${encryption ?? 'an unknown method'}, not with the registered ${kmsKey ?? 'SSE-S3'}`,
  remedy: 'Set the bucket’s default encryption to SSE-S3, or register it with its key: --kms-key ARN.',
});

export const createRefusedFault = ({ url }: BucketInfo, detail: string): MemberFault => ({
  name: 'REFUSED',
  message: `${url} refuses the operator’s uploads: ${detail}`,
  remedy:
    'Make the bucket’s policy, encryption, ownership and Object Lock match `ledgerhold member template` (operator: ' +
    '`ledgerhold members policy`). If they match already, send this message to the operator.',
});

/** The bucket allows an operation that it must deny. `detail` is S3's error, if there was one other than 403. */
export const createExcessPermissionFault = (
  target: BucketInfo,
  name: keyof typeof EXCESS_PERMISSIONS,
  detail: string,
): MemberFault => ({
  name,
  message: `${target.url} ${EXCESS_PERMISSIONS[name]}${detail === '' ? '' : ` (S3 answered ${detail} instead of 403)`}`,
  remedy:
    name === 'OVERWRITABLE' && target.otherServer === true
      ? `Turn on versioning in ${target.bucket}, so that overwritten files are kept: outside AWS, no policy prevents ` +
        'overwriting. `ledgerhold members policy --for json` prints the policy that works there.'
      : `Replace the policy of ${target.bucket} with ${POLICY}, and remove the operator’s other permissions.`,
});

const EXCESS_PERMISSIONS = {
  OVERWRITABLE: 'allows the operator to overwrite files',
  DELETABLE: 'allows the operator to delete files',
  WIDE_OPEN: 'allows the operator to add files outside the delivery folder',
} as const;
