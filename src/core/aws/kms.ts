import { defineError } from '../errors.ts';

/** KMS did not answer, or cannot answer now: throttling, 5xx, the network. */
export const KmsUnavailable = defineError(
  'KmsUnavailable',
  { kind: 'external', means: 'unread' },
  (keyId: string, why: string, options?: ErrorOptions) => [
    `KMS did not answer for the key ${keyId}: ${why}`,
    'Try again.',
    options,
  ],
);

/** The status of a KMS key that a set needs. `unseen`: why KMS gave no status; the key may still be usable. */
export interface KmsKeyStatus {
  readonly fault?: string | undefined;
  readonly unseen?: string;
}
