import { KmsUnavailable } from '#core/aws/kms.ts';
import { LedgerholdError } from '#core/errors.ts';
import { callAws } from '../clients/translate-error.ts';

/** Errors that a retry cannot fix: the key or the permissions must change first. */
const PERMANENT_ERRORS = [
  'AccessDeniedException',
  'DisabledException',
  'IncorrectKeyException',
  'InvalidArnException',
  'InvalidCiphertextException',
  'InvalidKeyUsageException',
  'KMSInvalidStateException',
  'NotFoundException',
  'UnsupportedOperationException',
];

/** Calls KMS, and throws `KmsKeyUnusable` or `KmsUnavailable` if that fails. */
export const callKms = <Output>(keyId: string, call: () => Promise<Output>): Promise<Output> =>
  callAws(
    {
      // The error about a response that cannot be parsed quotes it, and so may quote a data key.
      mayQuoteSecrets: true,
      // A refusal without a code of KMS, such as a proxy's, says nothing about the key.
      toError: ({ code, reason }) =>
        PERMANENT_ERRORS.includes(code) ? new KmsKeyUnusable(keyId, code, reason) : new KmsUnavailable(keyId, reason),
    },
    call,
  );

export class KmsKeyUnusable extends LedgerholdError {
  override readonly name = 'KmsKeyUnusable';
  readonly kind = 'usage';
  /** The name of the KMS error, or our own reason. */
  readonly reason: string;
  constructor(keyId: string, reason: string, explanation: string = reason) {
    super(
      `the KMS key ${keyId} cannot be used: ${explanation}`,
      'Check that the key exists in this account and Region, is enabled, and that its policy allows this role.',
    );
    this.reason = reason;
  }
}
