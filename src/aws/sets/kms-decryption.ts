import { KMSClient } from '@aws-sdk/client-kms';
import type { ByteFilter } from '../../core/ports.ts';
import { kmsUnwrap, openKmsEnvelope } from '../kms-envelope.ts';
import { requestHandler } from '../request-handler.ts';

/** Decrypts files written by a backup on AWS, with the caller's KMS permissions. Calls KMS only once bytes are read. */
export const kmsDecryption = (): ByteFilter =>
  openKmsEnvelope(kmsUnwrap(new KMSClient({ requestHandler: requestHandler({}) })));
