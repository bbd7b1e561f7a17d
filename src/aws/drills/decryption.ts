import { KMSClient } from '@aws-sdk/client-kms';
import { BackupKeyGone } from '../../core/drills/ports.ts';
import type { ByteFilter } from '../../core/ports.ts';
import { kmsUnwrap, openKmsEnvelope } from '../kms-envelope.ts';
import { KmsKeyUnusable } from '../kms-errors.ts';

/** What KMS says of a key with which nobody can decrypt now: disabled, to be deleted, or deleted. */
const GONE = ['DisabledException', 'KMSInvalidStateException', 'NotFoundException'];

/** Decrypts what a backup on AWS has stored. Rejects with `BackupKeyGone` if nobody could do that. */
export function drillDecryption(client: KMSClient = new KMSClient()): ByteFilter {
  const unwrap = kmsUnwrap(client);
  return openKmsEnvelope((header) =>
    unwrap(header).catch((error: unknown) => {
      if (!(error instanceof KmsKeyUnusable) || !GONE.includes(error.reason)) throw error;
      throw new BackupKeyGone(header.key, error.reason, { cause: error });
    }),
  );
}
