import { KMSClient } from '@aws-sdk/client-kms';
import type { ByteFilter } from '../../core/ports.ts';
import { kmsUnwrap, openKmsEnvelope } from '../kms-envelope.ts';
import { requestHandler } from '../request-handler.ts';

/** Decrypts what a backup on AWS has stored, with this caller's rights to the key. Makes no call until bytes are read. */
export const kmsDecryption = (): ByteFilter =>
  openKmsEnvelope(kmsUnwrap(new KMSClient({ requestHandler: requestHandler({}) })));
