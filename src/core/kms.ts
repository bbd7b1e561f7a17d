import { defineError } from './errors.ts';

/** KMS did not answer, or cannot answer now: throttling, 5xx, the network. */
export const KmsUnavailable = defineError(
  'KmsUnavailable',
  'external',
  (keyId: string, why: string, options?: ErrorOptions) => [
    `KMS did not answer for the key ${keyId}: ${why}`,
    'Try again.',
    options,
  ],
);

/** What KMS says of a key that a set needs. `unseen`: nothing, so that the key may be sound. */
export interface KeySight {
  readonly fault?: string | undefined;
  readonly unseen?: string;
}
