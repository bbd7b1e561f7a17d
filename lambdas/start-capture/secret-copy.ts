import type { SecretsManagerClient } from '@aws-sdk/client-secrets-manager';
import type { StoreBytes } from '../../src/aws/sets/lambda-captures.ts';
import { storeCandidateSecretVersion } from '../../src/aws/sets/secrets-store.ts';
import type { CaptureOrder } from '../../src/core/ports.ts';
import {
  buildSecretNotes,
  SecretBeingDeleted,
  SecretKeyUnusable,
  SecretUnusable,
  type StoredSecret,
} from '../../src/core/sets/identities-secret.ts';
import type { Captured } from '../../src/core/sets/receipts.ts';

/**
 * Runs a capture and also stores its bytes as a candidate version of this secret. The receipt names the version, and
 * `promote-identities` promotes only that one.
 */
export async function captureWithSecretsManagerCopy(
  secretId: string,
  order: CaptureOrder,
  secrets: SecretsManagerClient,
  store: StoreBytes,
  capture: (store: StoreBytes) => Promise<Captured>,
): Promise<Captured> {
  let stored: StoredSecret | undefined;
  const captured = await capture(async (bytes, form) => {
    const artifact = await store(bytes, form);
    stored = await storeCandidateSecretVersion(secrets, secretId, order, bytes, artifact).catch(
      ignorePermanentSecretError,
    );
    return artifact;
  });
  return stored === undefined ? captured : { ...captured, notes: { ...captured.notes, ...buildSecretNotes(stored) } };
}

/**
 * The backup continues without the copy in Secrets Manager, because the vault has the bytes. The alarm
 * IDENTITY_UNREADABLE reports the problem.
 */
function ignorePermanentSecretError(error: unknown): undefined {
  const isPermanent = [SecretBeingDeleted, SecretKeyUnusable, SecretUnusable].some((kind) => error instanceof kind);
  if (!isPermanent) throw error;
}
