import { KMSClient } from '@aws-sdk/client-kms';
import { BackupKeyGone } from '#core/drills/ports.ts';
import type { ByteFilter } from '#core/ports.ts';
import { createAwsClient } from '../clients/create-client.ts';
import { createDeployedDecryption } from '../kms/kms-age.ts';
import { createKmsUnwrapper } from '../kms/kms-envelope.ts';
import { KmsKeyUnusable } from '../kms/kms-errors.ts';

/** KMS errors for a key that nobody can decrypt with: it is disabled, pending deletion or deleted. */
const KEY_GONE_ERRORS = ['DisabledException', 'KMSInvalidStateException', 'NotFoundException'];

/** Decrypts files written by a backup on AWS. Rejects with `BackupKeyGone` if the key is disabled or deleted. */
export function createDrillKmsDecryption(client: KMSClient = createAwsClient(KMSClient)): ByteFilter {
  const unwrap = createKmsUnwrapper(client);
  return createDeployedDecryption((header) =>
    unwrap(header).catch((error: unknown) => {
      if (!(error instanceof KmsKeyUnusable) || !KEY_GONE_ERRORS.includes(error.reason)) throw error;
      throw new BackupKeyGone(header.key, error.reason, { cause: error });
    }),
  );
}
