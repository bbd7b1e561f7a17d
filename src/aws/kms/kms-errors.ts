import { KMSServiceException } from '@aws-sdk/client-kms';
import { KmsUnavailable } from '../../core/aws/kms.ts';
import { LedgerholdError } from '../../core/errors.ts';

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
export async function callKms<Output>(keyId: string, call: () => Promise<Output>): Promise<Output> {
  try {
    return await call();
  } catch (error) {
    if (!(error instanceof Error)) throw error;
    if (PERMANENT_ERRORS.includes(error.name)) throw new KmsKeyUnusable(keyId, error.name, { cause: error });
    // Any other error may be transient.
    const status = error instanceof KMSServiceException ? error.$metadata.httpStatusCode : undefined;
    throw new KmsUnavailable(keyId, status === undefined ? error.name : `${error.name}, ${status}`, { cause: error });
  }
}

export class KmsKeyUnusable extends LedgerholdError {
  override readonly name = 'KmsKeyUnusable';
  readonly kind = 'usage';
  /** The name of the KMS error, or our own reason. */
  readonly reason: string;
  constructor(keyId: string, reason: string, options?: ErrorOptions) {
    super(
      `the KMS key ${keyId} cannot be used: ${reason}`,
      'Check that the key exists in this account and Region, is enabled, and that its policy allows this role.',
      options,
    );
    this.reason = reason;
  }
}
