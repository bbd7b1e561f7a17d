import { EMPTIED } from '../../core/members/check-reports.ts';
import type { MemberFault } from '../../core/members/members.ts';

/** What a fault says about the bucket. */
export interface Told {
  readonly url: string;
  readonly bucket: string;
  readonly account: string;
  readonly region: string;
  readonly prefix: string;
  readonly kmsKey?: string;
  readonly otherServer?: boolean;
}

const fault = (name: string, message: string, remedy: string): MemberFault => ({ name, message, remedy });

/** S3 answers the same for a wrong owner and for a missing right. */
export const accessDenied = ({ url, bucket, account, prefix }: Told, said: string): MemberFault =>
  fault(
    'ACCESS_DENIED',
    `${url} does not let us add files: ${said}`,
    `Give ${bucket} the policy that \`ledgerhold members policy\` prints for ${prefix}*, and see that account ` +
      `${account} owns the bucket: if another one does now, register your new bucket.`,
  );

export const noSuchBucket = ({ bucket }: Told): MemberFault =>
  fault(
    'NO_SUCH_BUCKET',
    `there is no bucket ${bucket}`,
    'Create it in your account, and have the check run again. Where files were delivered to it before, or where it is ' +
      'another one now, register it again: everything is delivered anew.',
  );

export const emptied = ({ url }: Told): MemberFault =>
  fault(
    EMPTIED,
    `the files of our first check in ${url} are gone: the bucket was emptied or created again`,
    'Register it again: everything is delivered anew, and what is still there stays as it is.',
  );

export const anotherRegion = ({ bucket, region }: Told, said: string): MemberFault =>
  fault('ANOTHER_REGION', `${bucket} is not in ${region}: ${said}`, 'Register the Region that the bucket is in.');

export const notReached = ({ url, region }: Told, said: string): MemberFault =>
  fault(
    'NOT_REACHED',
    `${url} in ${region} cannot be found: ${said}`,
    'Check that this Region exists, and register the one that the bucket is in; or have the check run again.',
  );

export const keyUnusable = ({ url, kmsKey }: Told, said: string): MemberFault =>
  fault(
    'KEY_UNUSABLE',
    `${url} cannot encrypt with ${kmsKey ?? 'its key'}: ${said}`,
    'Enable the key, and allow our delivery role kms:GenerateDataKey and kms:Decrypt through S3 in its policy.',
  );

/** `encryption`: what S3 answered, if anything. */
export const keyNotUsed = ({ url, kmsKey }: Told, encryption: string | undefined): MemberFault =>
  fault(
    'ANOTHER_KEY',
    `${url} encrypts with ${encryption ?? 'nothing that it names'} and not with ${kmsKey ?? 'SSE-S3'}`,
    'Let the bucket encrypt with SSE-S3, or register the full ARN of your own key that it encrypts with.',
  );

export const otherwiseRefused = ({ url }: Told, said: string): MemberFault =>
  fault(
    'REFUSED',
    `${url} refuses what we send: ${said}`,
    'Compare the bucket with what `ledgerhold members policy` prints (policy, encryption, ownership, Object Lock), undo ' +
      'what differs, and have the check run again; if nothing differs, send this message to the operator.',
  );

/** The bucket allows something that it must refuse. `said`: its answer, if that was an error other than 403. */
export const allowsTooMuch = (to: Told, name: keyof typeof TOO_MUCH, said: string): MemberFault =>
  fault(
    name,
    `${to.url} ${TOO_MUCH[name]}${said === '' ? '' : ` (it says ${said}, and not 403)`}`,
    name === 'OVERWRITABLE' && to.otherServer === true
      ? `Turn on versions in ${to.bucket}: policies of other servers than AWS's cannot refuse it, and with versions what ` +
          'was there stays beneath. `ledgerhold members policy --for json` prints the policy that works there.'
      : `Replace the policy of ${to.bucket} by the one that \`ledgerhold members policy\` prints, and take back every other ` +
          'right that you gave our account.',
  );

const TOO_MUCH = {
  OVERWRITABLE: 'allows us to overwrite files',
  DELETABLE: 'allows us to delete files',
  WIDE_OPEN: 'allows us to add files outside of our prefix',
} as const;
