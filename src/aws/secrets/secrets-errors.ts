import type { LedgerholdError } from '#core/errors.ts';
import {
  SecretBeingDeleted,
  SecretKeyUnusable,
  SecretsUnavailable,
  SecretUnusable,
} from '#core/sets/identities-secret.ts';
import { callAwsIgnoringError, type ErrorRules } from '../clients/translate-error.ts';

/** Errors that a retry cannot fix, each mapped to the error class with the right remedy. */
const PERMANENT_ERRORS: Readonly<Record<string, new (secretId: string, why: string) => LedgerholdError>> = {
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

/** Calls Secrets Manager. Resolves to undefined for `ignoredErrorName`. */
export function callSecretsManager<Output>(
  secretId: string,
  call: () => Promise<Output>,
  ignoredErrorName?: 'ResourceExistsException' | 'InvalidParameterException' | 'ResourceNotFoundException',
): Promise<Output | undefined> {
  const rules: ErrorRules = {
    mayQuoteSecrets: true,
    toError: ({ code, reason }) => new (PERMANENT_ERRORS[code] ?? SecretsUnavailable)(secretId, reason),
  };
  return callAwsIgnoringError(rules, ignoredErrorName, call);
}
