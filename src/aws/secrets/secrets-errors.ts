import {
  SecretBeingDeleted,
  SecretKeyUnusable,
  SecretsUnavailable,
  SecretUnusable,
} from '../../core/sets/identities-secret.ts';

/** Errors that a retry cannot fix, each mapped to the error class with the right remedy. */
const PERMANENT_ERRORS: Readonly<Record<string, new (secretId: string, why: string) => Error>> = {
  AccessDeniedException: SecretUnusable,
  InvalidParameterException: SecretUnusable,
  LimitExceededException: SecretUnusable,
  PreconditionNotMetException: SecretUnusable,
  ResourceExistsException: SecretUnusable,
  ResourceNotFoundException: SecretUnusable,
  ValidationException: SecretUnusable,
  // For our calls this means that the secret is scheduled for deletion.
  InvalidRequestException: SecretBeingDeleted,
  DecryptionFailure: SecretKeyUnusable,
  EncryptionFailure: SecretKeyUnusable,
};

/**
 * Calls Secrets Manager, and translates its errors. Resolves to undefined for `ignoredErrorName`. The new error has
 * no cause, because an error of the service may contain the secret.
 */
export async function callSecretsManager<Output>(
  secretId: string,
  call: () => Promise<Output>,
  ignoredErrorName?: 'ResourceExistsException' | 'InvalidParameterException' | 'ResourceNotFoundException',
): Promise<Output | undefined> {
  try {
    return await call();
  } catch (error) {
    if (!(error instanceof Error)) throw error;
    if (error.name === ignoredErrorName) return undefined;
    const ErrorClass = PERMANENT_ERRORS[error.name] ?? SecretsUnavailable;
    throw new ErrorClass(secretId, error.name);
  }
}
