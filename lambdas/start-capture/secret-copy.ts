import type { SecretsManagerClient } from '@aws-sdk/client-secrets-manager';
import type { Store } from '../../src/aws/sets/lambda-captures.ts';
import { storeCandidate } from '../../src/aws/sets/secrets-store.ts';
import type { CaptureOrder } from '../../src/core/ports.ts';
import {
  notesOfSecret,
  SecretBeingDeleted,
  SecretKeyUnusable,
  SecretUnusable,
  type StoredSecret,
} from '../../src/core/sets/identities-secret.ts';
import type { Captured } from '../../src/core/sets/receipts.ts';

/**
 * Also stores what `take` captures in this secret, as a candidate. The receipt names the version, and
 * `promote-identities` uses only that.
 */
export async function withSecretCopy(
  secretId: string,
  order: CaptureOrder,
  secrets: SecretsManagerClient,
  store: Store,
  take: (store: Store) => Promise<Captured>,
): Promise<Captured> {
  let stored: StoredSecret | undefined;
  const captured = await take(async (bytes, form) => {
    const artifact = await store(bytes, form);
    stored = await storeCandidate(secrets, secretId, order, bytes, artifact).catch(withoutCopy);
    return artifact;
  });
  return stored === undefined ? captured : { ...captured, notes: { ...captured.notes, ...notesOfSecret(stored) } };
}

/**
 * A missing copy does not stop the backup, because the vault has the bytes. The alarm IDENTITY_UNREADABLE reports it.
 */
function withoutCopy(error: unknown): undefined {
  const lasting = [SecretBeingDeleted, SecretKeyUnusable, SecretUnusable].some((kind) => error instanceof kind);
  if (!lasting) throw error;
}
