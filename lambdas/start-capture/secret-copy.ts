import type { SecretsManagerClient } from '@aws-sdk/client-secrets-manager';
import type { LambdaSource } from '../../src/aws/sets/lambda-captures.ts';
import { storeCandidateSecretVersion } from '../../src/aws/sets/secrets-store.ts';
import type { CaptureOrder } from '../../src/core/ports.ts';
import {
  buildSecretNotes,
  SecretBeingDeleted,
  SecretKeyUnusable,
  SecretUnusable,
  type StoredSecret,
} from '../../src/core/sets/identities-secret.ts';

type Take = LambdaSource['take'];

/**
 * Runs a capture and also stores its bytes as a candidate version of a secret. The receipt names the version, and
 * `promote-identities` promotes only that one.
 */
export const withSecretCopy =
  (secrets: SecretsManagerClient, getSecretId: (order: CaptureOrder) => string, take: Take): Take =>
  async (store, order) => {
    const secretId = getSecretId(order);
    let stored: StoredSecret | undefined;
    const captured = await take(async (bytes, form) => {
      const artifact = await store(bytes, form);
      stored = await storeCandidateSecretVersion(secrets, secretId, order, bytes, artifact).catch(
        ignorePermanentSecretError,
      );
      return artifact;
    }, order);
    return stored === undefined ? captured : { ...captured, notes: { ...captured.notes, ...buildSecretNotes(stored) } };
  };

/**
 * The backup continues without the copy in Secrets Manager, because the vault has the bytes. The alarm
 * IDENTITY_UNREADABLE reports the problem.
 */
function ignorePermanentSecretError(error: unknown): undefined {
  const isPermanent = [SecretBeingDeleted, SecretKeyUnusable, SecretUnusable].some((kind) => error instanceof kind);
  if (!isPermanent) throw error;
}
